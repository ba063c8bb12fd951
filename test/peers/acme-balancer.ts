/** A load balancer in front of the nodes. It passes each validation to a node that is not running the order. */
import { connect, createServer, type Socket } from 'node:net';
import type { TestContext } from 'node:test';
import type { ChallengeType } from '../../actors/operations/certificates/protocol.ts';
import type { ClusterNode } from '../../drill/harness/process-cluster-node.ts';
import type { ProcessCluster } from '../../drill/harness/process-cluster.ts';
import { steadyPort } from '../../drill/harness/process-ports.ts';
import { until } from '../../drill/harness/wait.ts';
import type { CertificateRow } from '../../runtime/node/certificates-port.ts';
import { atEnd } from '../support/process-place.ts';

const listenerOf = { 'http-01': 'acme', 'tls-alpn-01': 'https' } as const;

export class ChallengeBalancer {
  /** Connections for the other types are closed at once. */
  open: readonly ChallengeType[] = ['http-01', 'tls-alpn-01'];
  /** When set, the next validation is held until the ordering node has been killed. */
  killsOrderingNode = false;
  killed: { readonly node: ClusterNode; readonly name: string } | null = null;
  readonly #cluster: ProcessCluster;
  #choosing: Promise<ClusterNode> | null = null;

  constructor(cluster: ProcessCluster) {
    this.#cluster = cluster;
  }

  async listen(t: TestContext, type: ChallengeType): Promise<number> {
    const port = await steadyPort();
    const server = createServer({ pauseOnConnect: true }, (socket) => {
      socket.on('error', () => socket.destroy());
      if (!this.open.includes(type)) return void socket.destroy();
      this.#forward(socket, type).catch((error: unknown) => {
        t.diagnostic(`a validation was not forwarded: ${String(error)}`);
        socket.destroy();
      });
    });
    await new Promise<void>((resolve) => server.listen(port, '127.0.0.1', resolve));
    atEnd(t, () => void server.close());
    return port;
  }

  rows(): Promise<readonly CertificateRow[]> {
    const node = this.#cluster.nodes.find(({ isRunning }) => isRunning)!;
    return node.life.admin<CertificateRow[]>('certificate-list', {}, 30_000).then((rows) => rows ?? []);
  }

  async #forward(socket: Socket, type: ChallengeType): Promise<void> {
    // Pebble validates each challenge three times at once.
    this.#choosing ??= this.#choose().finally(() => (this.#choosing = null));
    const upstream = connect((await this.#choosing).portOf(listenerOf[type]), '127.0.0.1');
    upstream.on('error', () => socket.destroy());
    socket.on('close', () => upstream.destroy());
    socket.pipe(upstream).pipe(socket);
  }

  async #choose(): Promise<ClusterNode> {
    const row = (await this.rows()).find(({ orderingNode }) => orderingNode !== null);
    const other = this.#cluster.nodes.find(({ id, isRunning }) => isRunning && id !== row?.orderingNode)!;
    if (row !== undefined && this.killsOrderingNode) {
      this.killsOrderingNode = false;
      const node = this.#cluster.node(row.orderingNode!);
      await node.kill();
      this.killed = { node, name: row.name };
      await until('the actor has a leader', () => this.rows().then(Boolean, () => false), 30_000);
    }
    return other;
  }
}

/** Issues join tokens, registers those created while the node was stopped, and runs the endpoint that admits new nodes. */
import type { Clock } from '../../runtime/base/clock.ts';
import { OperationError } from '../../runtime/base/errors.ts';
import type { Random } from '../../runtime/base/random.ts';
import type { Logger } from '../../runtime/observe/logger.ts';
import { applicationOf, holdsRehearsal } from '../../runtime/store/data-directory.ts';
import { commitPendingTokens } from '../admin/pending-tokens.ts';
import { caHash } from '../identity/certificates.ts';
import type { Identity } from '../identity/identity-files.ts';
import { type JoinEndpointOptions, openJoinEndpoint } from '../identity/join-endpoint.ts';
import { formatToken, newSecret, secretHashOf } from '../identity/token.ts';
import type { LinkRefusal } from '../mesh/codes.ts';
import { feature, requireFeature } from '../membership/metadata/features.ts';
import { theCluster } from '../membership/metadata/protocol.ts';
import type { MetadataClient } from '../membership/metadata-client.ts';
import type { JoinTokenOrder, MadeToken } from '../admin/status/report.ts';

export interface JoinServiceOptions extends Pick<JoinEndpointOptions, 'planOf' | 'listeners'> {
  readonly clock: Clock;
  readonly random: Random;
  readonly log: Logger;
  readonly commands: MetadataClient;
  /** The data directory. */
  readonly directory: string;
  /** Where this node's mesh is reached; null: nowhere. */
  readonly address: () => string | null;
  /** Called when a used or expired token is presented, which may mean that it was stolen. */
  readonly staleToken: (refusal: LinkRefusal) => void;
  identity(): Pick<Identity, 'key' | 'caCertificate'>;
}

const againMs = 1_000;

export class JoinService {
  readonly #o: JoinServiceOptions;
  /** Answers a join request. */
  readonly endpoint: ReturnType<typeof openJoinEndpoint>;
  #cancel = (): void => undefined;

  constructor(options: JoinServiceOptions) {
    this.#o = options;
    const { commands, clock, log, identity, planOf, listeners, staleToken } = options;
    this.endpoint = openJoinEndpoint({
      commands,
      clock,
      application: applicationOf(options.directory) ?? undefined,
      isRehearsal: holdsRehearsal(options.directory),
      planOf,
      listeners,
      key: () => identity().key,
      told: ({ node, refusedWith }) => {
        const peer = node ?? 'an unauthenticated client';
        if (refusedWith === null) log.info({ peer }, `${peer} joined the cluster`);
        else log.warn({ peer, code: refusedWith.code }, `rejected a join request from ${peer}: ${refusedWith.text}`);
        if (refusedWith?.code === 'tokenUsed' || refusedWith?.code === 'tokenExpired') staleToken(refusedWith);
      },
    });
  }

  async create({ expiresInMs, uses = 1 }: JoinTokenOrder): Promise<MadeToken> {
    const { random, clock, commands, identity, address } = this.#o;
    const map = uses > 1 ? await commands.query(theCluster, { kind: 'map' }) : null;
    if (map !== null) requireFeature(map, feature.sharedJoinTokens);
    const secret = newSecret(random);
    // By this node's clock; that of the cluster may be another one.
    const expiresMs = clock.nowMs() + expiresInMs;
    const order = { secretHash: secretHashOf(secret), expiresMs, lifeMs: expiresInMs, uses };
    await commands.ask(theCluster, { kind: 'createToken', ...order });
    // The first one signed the certificate that this node's listener presents.
    return { token: formatToken({ caHash: caHash(identity().caCertificate), secret }), expiresMs, address: address() };
  }

  /** Those that were made while this node did not run; again and again until the cluster has them. */
  async takeOver(): Promise<void> {
    const { directory, clock, commands, log } = this.#o;
    try {
      const refusals = await commitPendingTokens(directory, clock, (token) =>
        commands.ask(theCluster, { kind: 'createToken', ...token, lifeMs: token.expiresMs - clock.nowMs() }),
      );
      for (const { data } of refusals) log.warn({ code: data.code }, `discarded a pending join token: ${data.text}`);
    } catch (err) {
      if (err instanceof OperationError && err.data.transient) {
        this.#cancel = clock.after(againMs, () => void this.takeOver());
      } else log.error({ err }, 'could not register the join tokens created while this node was stopped');
    }
  }

  stop(): void {
    this.#cancel();
  }
}

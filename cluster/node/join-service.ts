/**
 * How other nodes come in through this one: the tokens that it gives out, also those that were made while it did not run, and
 * the door where they are shown.
 *
 * Leaves to others: what a token is (`cluster/identity/token.ts`), whom it lets in (`metadata/`), the socket (`mesh/`).
 */
import type { Clock } from '../../runtime/base/clock.ts';
import { OperationError } from '../../runtime/base/errors.ts';
import type { Random } from '../../runtime/base/random.ts';
import type { Logger } from '../../runtime/observe/logger.ts';
import { commitPendingTokens } from '../admin/pending-tokens.ts';
import { caHash } from '../identity/certificates.ts';
import type { Identity } from '../identity/identity-files.ts';
import { type JoinDoorOptions, openJoinDoor } from '../identity/join-endpoint.ts';
import { formatToken, newSecret, secretHashOf } from '../identity/token.ts';
import type { LinkRefusal } from '../mesh/codes.ts';
import { theCluster } from '../membership/metadata/protocol.ts';
import type { MetadataClient } from '../membership/metadata-client.ts';
import type { JoinTokenOrder, MadeToken } from '../admin/status/report.ts';

export interface JoiningOptions extends Pick<JoinDoorOptions, 'planOf'> {
  readonly clock: Clock;
  readonly random: Random;
  readonly log: Logger;
  readonly commands: MetadataClient;
  /** The data directory. */
  readonly directory: string;
  /** Where this node's mesh is reached; null: nowhere. */
  readonly address: () => string | null;
  /** Somebody showed a token that was used or has expired: it may have gone astray. */
  readonly staleToken: (refusal: LinkRefusal) => void;
  identity(): Pick<Identity, 'key' | 'caCertificate'>;
}

const againMs = 1_000;

export class JoinService {
  readonly #o: JoiningOptions;
  /** Takes what a joiner posted. */
  readonly door: ReturnType<typeof openJoinDoor>;
  #cancel = (): void => undefined;

  constructor(options: JoiningOptions) {
    this.#o = options;
    const { commands, clock, log, identity, planOf, staleToken } = options;
    this.door = openJoinDoor({
      commands,
      clock,
      planOf,
      key: () => identity().key,
      told: ({ node, refusedWith }) => {
        const peer = node ?? 'a stranger';
        if (refusedWith === null) log.info({ peer }, `${peer} was let into the cluster`);
        else log.warn({ peer, code: refusedWith.code }, `${peer} was not let in: ${refusedWith.text}`);
        if (refusedWith?.code === 'tokenUsed' || refusedWith?.code === 'tokenExpired') staleToken(refusedWith);
      },
    });
  }

  async create({ expiresInMs }: JoinTokenOrder): Promise<MadeToken> {
    const { random, clock, commands, identity, address } = this.#o;
    const secret = newSecret(random);
    // By this node's clock; that of the cluster may be another one.
    const expiresMs = clock.nowMs() + expiresInMs;
    const order = { secretHash: secretHashOf(secret), expiresMs, lifeMs: expiresInMs };
    await commands.ask(theCluster, { kind: 'createToken', ...order });
    // The first is the one that this node's door shows a certificate of.
    return { token: formatToken({ caHash: caHash(identity().caCertificate), secret }), expiresMs, address: address() };
  }

  /** Those that were made while this node did not run; again and again until the cluster has them. */
  async takeOver(): Promise<void> {
    const { directory, clock, commands, log } = this.#o;
    try {
      const refusals = await commitPendingTokens(directory, clock, (token) =>
        commands.ask(theCluster, { kind: 'createToken', ...token, lifeMs: token.expiresMs - clock.nowMs() }),
      );
      for (const { data } of refusals)
        log.warn({ code: data.code }, `a token to join is not good any more: ${data.text}`);
    } catch (err) {
      if (err instanceof OperationError && err.data.transient) {
        this.#cancel = clock.after(againMs, () => void this.takeOver());
      } else log.error({ err }, 'tokens that were made while this node did not run could not be taken over');
    }
  }

  stop(): void {
    this.#cancel();
  }
}

/**
 * CPU per message by role: the edge receives a message over SMTP, the leader runs its mailbox, and each follower stores a replica.
 *
 * Under an even load every node has all roles in the same proportion, so they cannot be told apart. A placed round gives the
 * sessions to one third of the nodes and writes only to mailboxes that another third leads. A least-squares fit does the rest.
 */

/** The nodes that hold the mailbox of an address. */
export interface MailboxPlace {
  readonly address: string;
  readonly leader: string;
  /** The leader and its followers. */
  readonly replicas: readonly string[];
}

export interface Roles {
  readonly edge: number;
  readonly leader: number;
  readonly follower: number;
}

/** One node in one round: the share of the messages for which it had each role, and its CPU per message of the round. */
export interface RoleSample {
  readonly shares: Roles;
  readonly cpuUsPerMail: number;
  readonly coreUsPerMail: number;
}

export const roleNames = ['edge', 'leader', 'follower'] as const;

/** After this many rounds, every node has been in each third. A cluster needs as many nodes. */
export const rotations = 3;

export function placeRound(
  names: readonly string[],
  places: readonly MailboxPlace[],
  rotation: number,
): { readonly edges: readonly string[]; readonly recipients: readonly MailboxPlace[] } {
  const third = (offset: number): string[] =>
    names.filter((_, at) => at % rotations === (rotation + offset) % rotations);
  const leaders = third(1);
  return { edges: third(0), recipients: places.filter(({ leader }) => leaders.includes(leader)) };
}

/** The shares of `node` in `mails` messages that went to `recipients` in turn, of which it received `received`. */
export function sharesOf(node: string, received: number, recipients: readonly MailboxPlace[], mails: number): Roles {
  let [led, followed] = [0, 0];
  for (let turn = 0; turn < mails; turn++) {
    const { leader, replicas } = recipients[turn % recipients.length] as MailboxPlace;
    if (leader === node) led++;
    else if (replicas.includes(node)) followed++;
  }
  return { edge: received / mails, leader: led / mails, follower: followed / mails };
}

/** Solves the normal equations by Cramer's rule. The costs are NaN if the samples do not separate the roles. */
export function fitRoles(samples: readonly RoleSample[], cost: 'cpuUsPerMail' | 'coreUsPerMail'): Roles {
  const column = (of: (sample: RoleSample) => number): Roles => {
    const dot = (role: keyof Roles): number =>
      samples.reduce((sum, sample) => sum + sample.shares[role] * of(sample), 0);
    return { edge: dot('edge'), leader: dot('leader'), follower: dot('follower') };
  };
  const [e, l, f] = roleNames.map((role) => column(({ shares }) => shares[role])) as [Roles, Roles, Roles];
  const costs = column((sample) => sample[cost]);
  const all = determinant(e, l, f);
  const divisor = Math.abs(all) < 1e-9 ? Number.NaN : all;
  return {
    edge: determinant(costs, l, f) / divisor,
    leader: determinant(e, costs, f) / divisor,
    follower: determinant(e, l, costs) / divisor,
  };
}

function determinant(a: Roles, b: Roles, c: Roles): number {
  return (
    a.edge * (b.leader * c.follower - b.follower * c.leader) -
    a.leader * (b.edge * c.follower - b.follower * c.edge) +
    a.follower * (b.edge * c.leader - b.leader * c.edge)
  );
}

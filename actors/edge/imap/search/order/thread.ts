/**
 * The THREAD algorithms: ORDEREDSUBJECT and REFERENCES of RFC 5256 §3, and REFS. REFS uses references only, and
 * orders threads by their latest message.
 *
 * Nothing recurses: a thread may be as deep as the folder is large.
 */
import type { Uid } from '../../../../user-data/mailbox/protocol.ts';
import type { ThreadAlgorithm } from '../../syntax/sort-arguments.ts';
import type { ThreadFacts } from '../../../../user-data/search/engine/order.ts';
import { linkByReferences, ThreadNode } from './reference-links.ts';
import { sorted, type Steps, visitAll } from '../../../../user-data/search/engine/steps.ts';

interface Forest {
  readonly roots: readonly ThreadNode[];
  readonly children: ReadonlyMap<ThreadNode, readonly ThreadNode[]>;
}

/**
 * @param messages in UID order
 * @param numberOf gives the number that the response shows for a message
 * @returns the threads as the response lists them, e.g. `(2)(3 6 (4 23)(44 7 96))`
 */
export function* threadMessages(
  messages: readonly ThreadFacts[],
  algorithm: ThreadAlgorithm,
  numberOf: (uid: Uid) => number,
): Steps<string> {
  return yield* format(yield* algorithms[algorithm](messages), numberOf);
}

const algorithms: Readonly<Record<ThreadAlgorithm, (messages: readonly ThreadFacts[]) => Steps<Forest>>> = {
  *ORDEREDSUBJECT(messages) {
    const firstBySubject = new Map<string, ThreadNode>();
    const nodes: ThreadNode[] = [];
    yield* visitAll(yield* sorted(messages, (a, b) => a.date - b.date), (message) => {
      const node = new ThreadNode();
      node.message = message;
      node.parent = firstBySubject.get(message.subject) ?? null;
      if (node.parent === null) firstBySubject.set(message.subject, node);
      nodes.push(node);
    });
    return yield* forestOf(nodes);
  },

  *REFERENCES(messages) {
    const nodes = yield* linkedByDate(messages);
    yield* mergeBySubject(yield* forestOf(nodes));
    return yield* forestOf(nodes);
  },

  *REFS(messages) {
    const nodes = yield* linkedByDate(messages);
    const { roots, children } = yield* forestOf(nodes);
    const rootOf = new Map(roots.map((root) => [root, root]));
    // The map grows while it is visited.
    yield* visitAll(rootOf, ([node, root]) => {
      for (const child of children.get(node) ?? []) rootOf.set(child, root);
    });
    const latestFirst = new Set<ThreadNode>();
    yield* visitAll(nodes.toReversed(), (node) => latestFirst.add(rootOf.get(node)!));
    return { roots: [...latestFirst].reverse(), children };
  },
};

function* linkedByDate(messages: readonly ThreadFacts[]): Steps<readonly ThreadNode[]> {
  return yield* sorted(yield* linkByReferences(messages), (a, b) => a.message!.date - b.message!.date);
}

/** Siblings keep the order of `nodes`. A placeholder takes the position of its first child; an only child replaces it. */
function* forestOf(nodes: readonly ThreadNode[]): Steps<Forest> {
  const tops: ThreadNode[] = [];
  const children = new Map<ThreadNode, ThreadNode[]>();
  yield* visitAll(nodes, (node) => {
    const { parent } = node;
    if (parent === null) tops.push(node);
    else if (children.has(parent)) children.get(parent)!.push(node);
    else {
      children.set(parent, [node]);
      if (parent.message === null) tops.push(parent);
    }
  });
  const roots: ThreadNode[] = [];
  yield* visitAll(tops, (top) => {
    const root = top.message === null && children.get(top)!.length === 1 ? children.get(top)![0]! : top;
    root.parent = null;
    roots.push(root);
  });
  return { roots, children };
}

const firstMessage = (root: ThreadNode, children: Forest['children']): ThreadFacts =>
  root.message ?? children.get(root)![0]!.message!;

/** Step 5 of REFERENCES: joins threads that have the same base subject, by changing the parents of their nodes. */
function* mergeBySubject({ roots, children }: Forest): Steps<void> {
  const bySubject = new Map<string, ThreadNode>();
  // A placeholder is the best root for a subject, and a reply the worst.
  const rank = ({ message }: ThreadNode): number => (message === null ? 0 : message.isReply ? 2 : 1);
  yield* visitAll(roots, (root) => {
    const { subject } = firstMessage(root, children);
    const known = bySubject.get(subject);
    if (subject !== '' && (known === undefined || rank(root) < rank(known))) bySubject.set(subject, root);
  });
  yield* visitAll(roots, (root) => {
    const { subject } = firstMessage(root, children);
    const target = bySubject.get(subject);
    if (target === undefined || target === root) return;
    if (root.message === null) for (const child of children.get(root)!) child.parent = target;
    else if (rank(target) < rank(root)) root.parent = target;
    else {
      root.parent = target.parent = new ThreadNode();
      bySubject.set(subject, root.parent);
    }
  });
}

/** RFC 5256 §4: an only child follows its parent; several children are each in parentheses. */
function* format({ roots, children }: Forest, numberOf: (uid: Uid) => number): Steps<string> {
  const stack: (ThreadNode | string)[] = [];
  const pushEach = (nodes: readonly ThreadNode[]): void => {
    for (const node of nodes.toReversed()) stack.push(')', node, '(');
  };
  function* popAll(): Iterable<ThreadNode | string> {
    while (stack.length > 0) yield stack.pop()!;
  }
  pushEach(roots);
  const pieces: string[] = [];
  yield* visitAll(popAll(), (item) => {
    if (typeof item === 'string') {
      pieces.push(item);
      return;
    }
    const below = children.get(item) ?? [];
    if (item.message !== null) pieces.push(`${numberOf(item.message.uid)}${below.length > 0 ? ' ' : ''}`);
    if (below.length === 1) stack.push(below[0]!);
    else pushEach(below);
  });
  return pieces.join('');
}

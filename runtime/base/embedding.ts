/**
 * Whether the `ringpost` command starts the nodes, or a program that embeds the runtime and calls `startNode`.
 *
 * Only the wording of advice may depend on it. It holds for one thread: that of an embedded node, or of a command on its directory.
 */

let isEmbedded = false;

export function markEmbedded(): void {
  isEmbedded = true;
}

/** In a condition, put the text for the command first, because the reference of errors prints the first fix. */
export const isStandalone = (): boolean => !isEmbedded;

/** The counterpart of "ringpost join" for an embedded node. */
export const joinByOptions = 'pass seeds and token to startNode';

/** The rule for node names, the same as for `node.id` in the configuration. */

export const isNodeName = (text: string): boolean => /^[a-z0-9][a-z0-9-]{0,31}$/.test(text);

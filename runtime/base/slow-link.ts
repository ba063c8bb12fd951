/** Returns the transfer time at 2 Mbit/s. Timeouts between nodes allow for it, because a node may be on a home or office line. */
export const slowLinkMs = (bytes: number): number => Math.round(bytes / 250);

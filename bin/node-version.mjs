/** The oldest Node that runs the command and the library. Runs on Node 20 too. */
export const nodeMajorMin = 24;
/** Earlier releases of Node 24 ignore the zstd dictionary, so they cannot read compressed mail. */
export const nodeMinorMin = 6;

const [major, minor] = process.versions.node.split('.').map(Number);

export const isSupportedNode = major > nodeMajorMin || (major === nodeMajorMin && minor >= nodeMinorMin);

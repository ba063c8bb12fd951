/** The facts in which the two packages differ. `packaging/runtime-package.ts` replaces this file. */

/** The shell words that run the command of this package. */
export const program: string = 'ringpost';

/** The packages that tracing needs and that the user installs, with their tested versions. */
export const tracingPackages: Readonly<Record<string, string>> = {};

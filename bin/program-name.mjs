/** Finds the shell words that run this copy of Ringpost again, from the shell and the directory of the user. Runs on Node 20 too. */
import { realpathSync } from 'node:fs';
import { basename, delimiter, dirname, join } from 'node:path';

/**
 * @param {string} started the file that was executed: `ringpost.mjs`, the shell wrapper of the packages, or a link to one of them
 * @param {string} command the name of the command, which is also that of its package
 * @returns {string}
 */
export function programName(started, command = 'ringpost') {
  const real = realPathOf(started) ?? started;
  const isThisProgram = (...parts) => realPathOf(join(...parts)) === real;
  const { npm_command: npmCommand, npm_config_local_prefix: project, npm_lifecycle_event: script } = process.env;
  const directory = realPathOf(
    process.env.INIT_CWD !== undefined && npmCommand !== undefined ? process.env.INIT_CWD : '.',
  );

  // Outside a project that has Ringpost, "npx ringpost" would download another package.
  if (project !== undefined) {
    const isClone = isThisProgram(project, 'bin/ringpost.mjs');
    if (isClone && npmCommand !== 'exec' && (script === 'start' || script === 'ringpost')) {
      // npm runs a script in the root of the clone, which is where ./data is. Without -s it adds a banner to the output.
      if (directory !== realPathOf(project)) return `npm --prefix ${quoted(project)} run -s ringpost --`;
      return script === 'start' ? 'npx ringpost' : 'npm run -s ringpost --';
    }
    if (isNpmFolder(dirname(started)) && (isClone || isThisProgram(project, 'node_modules/.bin', command)))
      return `npx ${command}`;
  }

  // The user's shell does not have the folders that npm adds to the PATH.
  const folders = (process.env.PATH ?? '')
    .split(delimiter)
    .filter((folder) => folder !== '' && !(npmCommand && isNpmFolder(folder)));
  for (const name of [basename(started), command]) {
    const first = folders.find((folder) => realPathOf(join(folder, name)) !== null);
    if (first !== undefined && isThisProgram(first, name)) return quoted(name);
  }

  const path = started.startsWith(`${directory}/`) ? started.slice(directory.length + 1) : started;
  if (path.endsWith('.mjs')) return `${quoted(process.argv0)} ${quoted(path)}`;
  return quoted(path.includes('/') ? path : `./${path}`);
}

const isNpmFolder = (folder) => folder.endsWith('/node_modules/.bin');

const quoted = (word) => (/^[\w@%+:,./-]+$/.test(word) ? word : `'${word.replaceAll("'", "'\\''")}'`);

/** Returns null for a path that is missing or closed to this user. */
function realPathOf(path) {
  try {
    return realpathSync.native(path);
  } catch {
    return null;
  }
}

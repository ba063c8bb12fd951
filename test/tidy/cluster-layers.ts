/** The order of the top-level folders of cluster/. Imports go downwards only, type imports included, so there is no cycle. */
import { productFiles } from './repository.ts';
import type { Finding, Rule } from './rule.ts';
import { importsOf } from './syntax.ts';

/** Lowest first. Folders of one layer do not import each other. */
const layers: readonly (readonly string[])[] = [
  ['raft', 'mesh', 'discovery'],
  ['replication', 'membership'],
  ['identity', 'placement', 'rpc'],
  ['standby'],
  ['admin', 'cluster-options.ts'],
  ['cluster.ts'],
  ['node'],
];

const partOf = (path: string): string | null => (path.startsWith('cluster/') ? (path.split('/')[1] ?? null) : null);
const layerOf = (part: string): number => layers.findIndex((layer) => layer.includes(part));

export const clusterLayers: Rule = {
  claim: `a part of cluster/ imports only lower layers: ${layers.map((layer) => layer.join(', ')).join(' < ')}`,
  fix: 'move the shared type or module down, or pass it in as an option; list a new folder in test/tidy/cluster-layers.ts',
  find(repository) {
    return productFiles(repository).flatMap((file): Finding[] => {
      const from = partOf(file.path);
      if (from === null) return [];
      if (layerOf(from) < 0) return [{ path: file.path, line: 1, what: `${from} is in no layer` }];
      return importsOf(file).flatMap(({ target, line }): Finding[] => {
        const to = target === null ? null : partOf(target);
        if (to === null || to === from || layerOf(to) < layerOf(from)) return [];
        return [{ path: file.path, line, what: `${from} imports ${target}` }];
      });
    });
  },
};

/** The clusters of the region drill. */
export interface RegionSpec {
  readonly name: string;
  readonly nodes: number;
  readonly role: 'full' | 'witness' | 'standby';
}

/** The first region of every layout is the leader region. */
export type Layout = readonly [RegionSpec, RegionSpec, ...RegionSpec[]];

const full = (name: string, nodes: number): RegionSpec => ({ name, nodes, role: 'full' });

export const layouts = {
  witness: (nodes) => [full('east', nodes), full('west', nodes), { name: 'north', nodes: 1, role: 'witness' }],
  three: (nodes) => [full('east', nodes), full('west', nodes), full('north', nodes)],
} as const satisfies Record<string, (nodes: number) => Layout>;

/** The main region gets an odd number of nodes, so that it has a quorum of its own. */
export const standbyLayout = (nodes: number): Layout => [
  full('east', 2 * nodes - 1),
  { name: 'west', nodes, role: 'standby' },
];

export const hasWitness = (layout: Layout): boolean => layout.some(({ role }) => role === 'witness');

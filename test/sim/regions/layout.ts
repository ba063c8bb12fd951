/** The regions of a seed: where each machine is, how far apart the regions are, and the region settings. */
import type { RegionPolicy } from '../../../cluster/membership/metadata/protocol.ts';
import type { Dice } from '../../../library/simulator/random.ts';

/** `two`: two regions. `witness`: two regions and a witness in a third. `three`: three regions that store mail. */
export type Layout = 'two' | 'witness' | 'three';

export interface RegionPlan extends RegionPolicy {
  /** The region of each machine, by index. */
  readonly labels: readonly string[];
  /** Between machines of different regions. */
  readonly roundTripMs: number;
}

export const regionNodeCounts = [3, 3, 3, 4, 5, 5, 6];
/** The third machine, as in seeds without regions. */
export const witnessIndex = 2;

export function labelsOf(layout: Layout, nodes: number): string[] {
  const regions = layout === 'three' ? ['east', 'west', 'north'] : ['east', 'west'];
  const full = Array.from({ length: layout === 'witness' ? nodes - 1 : nodes }, (_, i) => regions[i % regions.length]!);
  return layout === 'witness' ? full.toSpliced(witnessIndex, 0, 'north') : full;
}

/** @param isLoss a region is destroyed and the other one promoted, which three regions never need */
export function drawRegions(
  dice: Dice,
  nodes: number,
  isLoss: boolean,
): { regions: RegionPlan; witness: number | null } {
  const layouts: readonly Layout[] = isLoss ? ['two', 'witness'] : ['two', 'witness', 'witness', 'three'];
  const layout = nodes < 3 ? 'two' : dice.pick(layouts);
  return {
    witness: layout === 'witness' ? witnessIndex : null,
    regions: {
      labels: labelsOf(layout, nodes),
      roundTripMs: dice.pick([10, 80, 80, 150]),
      leaderRegion: dice.pick(['', 'east', 'west']),
      durability: isLoss || dice.chance(0.75) ? 'regions' : 'majority',
    },
  };
}

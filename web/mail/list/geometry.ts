/**
 * Maps a list of any length onto an element that a browser can lay out.
 *
 * A list above `heightPxMax` gets a shorter element. Dragging the scrollbar then moves in proportion, and a wheel or a finger still moves
 * pixel by pixel. Both ends of the element are not scaled, so that the first and the last row can be reached.
 */

/** Firefox ends at 17 million pixels, and Chromium at 33 million device pixels. */
const heightPxMax = 8_000_000;
const endPx = 100_000;
/** A longer step comes from the scrollbar. */
const stepPxMax = 3_000;

export interface Geometry {
  readonly total: number;
  readonly rowPx: number;
  readonly viewportPx: number;
}

export interface Position {
  /** The distance from the first row to the top of the viewport. */
  readonly topPx: number;
  /** The element's `scrollTop`. */
  readonly scrollPx: number;
}

const clamp = (value: number, max: number): number => Math.max(0, Math.min(value, max));

export const heightOf = ({ total, rowPx }: Geometry): number => Math.min(total * rowPx, heightPxMax);

function ranges(geometry: Geometry): { top: number; scroll: number } {
  const { total, rowPx, viewportPx } = geometry;
  return { top: Math.max(0, total * rowPx - viewportPx), scroll: Math.max(0, heightOf(geometry) - viewportPx) };
}

function convert(px: number, from: number, to: number): number {
  if (from === to || px <= endPx) return px;
  if (px >= from - endPx) return to - (from - px);
  return Math.round(endPx + ((px - endPx) * (to - 2 * endPx)) / (from - 2 * endPx));
}

export function positionAt(geometry: Geometry, wantedPx: number): Position {
  const { top, scroll } = ranges(geometry);
  const topPx = clamp(wantedPx, top);
  return { topPx, scrollPx: convert(topPx, top, scroll) };
}

/** Follows a scroll event. If the result has another `scrollPx`, the element must be scrolled there. */
export function scrolled(geometry: Geometry, before: Position, scrollPx: number): Position {
  const { top, scroll } = ranges(geometry);
  const stepPx = scrollPx - before.scrollPx;
  if (top === scroll || Math.abs(stepPx) > stepPxMax) return { topPx: convert(scrollPx, scroll, top), scrollPx };
  const exact = positionAt(geometry, before.topPx + stepPx);
  const isNearEnd = Math.min(exact.topPx, top - exact.topPx) < endPx;
  return isNearEnd || Math.abs(exact.scrollPx - scrollPx) > endPx / 2 ? exact : { topPx: exact.topPx, scrollPx };
}

/** Returns the nearest position that shows all of a row. */
export function revealing(geometry: Geometry, position: Position, index: number): Position {
  const { rowPx, viewportPx } = geometry;
  const topPx = Math.min(index * rowPx, Math.max(position.topPx, (index + 1) * rowPx - viewportPx));
  return topPx === position.topPx ? position : positionAt(geometry, topPx);
}

/** Returns the first and the last index in the viewport, with `extra` rows on each side. */
export function visibleRange({ total, rowPx, viewportPx }: Geometry, topPx: number, extra = 0): [number, number] {
  return [
    clamp(Math.floor(topPx / rowPx) - extra, total - 1),
    Math.min(total, Math.ceil((topPx + viewportPx) / rowPx) + extra) - 1,
  ];
}

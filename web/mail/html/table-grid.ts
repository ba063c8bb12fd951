/** Finds the cell at each row and column of a table, which merged cells make more than counting. */

export type Grid = readonly (readonly (HTMLTableCellElement | undefined)[])[];

const placesPerCellMax = 50;

/** A merged cell is at each place that it covers. Returns null if the spans are out of all proportion to the cells. */
export function gridOf(table: HTMLTableElement): Grid | null {
  const rows = Array.from(table.rows, (row) => [...row.cells]);
  const grid = rows.map((): HTMLTableCellElement[] => []);
  const columnsMax = (rows.flat().length * placesPerCellMax) / rows.length;
  let placesLeft = columnsMax * rows.length;

  for (const [row, cells] of rows.entries()) {
    let column = 0;
    for (const cell of cells) {
      while (grid[row]![column] !== undefined) column++;
      const covered = grid.slice(row, row + (cell.rowSpan || rows.length));
      const end = column + cell.colSpan;
      placesLeft -= covered.length * cell.colSpan;
      if (placesLeft < 0 || end > columnsMax) return null;

      for (; column < end; column++) for (const places of covered) places[column] = cell;
    }
  }
  return grid;
}

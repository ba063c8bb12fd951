/**
 * Reads the pictures of a copied document from its RTF version. Its HTML version names them by paths on the user's disk.
 *
 * One pass reads at most 100 million characters, which hold 50 MB of pictures.
 */

const charactersMax = 100_000_000;
/** Groups that the HTML does not show, and second versions of a picture. */
const skippedGroup = /^(?:header[lrf]?|footer[lrf]?|nonshppict|listtable|listpicture|annotation|background)$/;
/** The data is the original. It would reveal what the user has cropped away, or stand the wrong way round. */
const altered = /\\piccrop[lrtb][1-9]|\\sn (?:cropFrom\w{3,6}|rotation|fFlip[HV])\}\s*\{\\sv -?[1-9]/;

function dataUrlOf(group: string): string | null {
  const format = /\\(png|jpeg)blip/.exec(group);
  if (format === null || group.includes('\\shpgrp') || altered.test(group)) return null;

  const rest = group.slice(format.index).replace(/[\r\n]/g, '');
  const start = rest.search(format[1] === 'png' ? /89504e47/i : /ffd8ff/i);
  const hex = rest.slice(start, rest.indexOf('}', start));
  if (start < 0 || /[^\da-f]/i.test(hex)) return null;

  const bytes = new Uint8Array(hex.length >> 1).map((_, at) => Number.parseInt(hex.slice(2 * at, 2 * at + 2), 16));
  let binary = '';
  for (let at = 0; at < bytes.length; at += 8192) binary += String.fromCharCode(...bytes.subarray(at, at + 8192));
  return `data:image/${format[1]};base64,${btoa(binary)}`;
}

/** Returns a data: URL for each picture in order, or null for one that cannot be used, such as a drawing. */
export function picturesOfRtf(rtf: string): (string | null)[] {
  const pictures: (string | null)[] = [];
  let depth = 0;
  let group: { readonly start: number; readonly depth: number; readonly isPicture: boolean } | null = null;

  for (const { 0: token, 1: name = '', index } of rtf
    .slice(0, charactersMax)
    .matchAll(/\\[\\{}]|\{\s*(?:\\\*\s*)?(?:\\([a-z]+))?|\}/g)) {
    if (token.startsWith('{')) {
      const isPicture = /^(?:pict|shp|shpgrp)$/.test(name);
      if (isPicture || skippedGroup.test(name)) group ??= { start: index, depth, isPicture };
      depth++;
    } else if (token === '}' && --depth === group?.depth) {
      if (group.isPicture) pictures.push(dataUrlOf(rtf.slice(group.start, index + 1)));
      group = null;
    }
  }
  return pictures;
}

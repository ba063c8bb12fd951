/** Builds the parts of sample messages, and draws their pictures. */
import { crc32, deflateSync } from 'node:zlib';

const base64 = (content: string | Buffer): string => Buffer.from(content).toString('base64').replace(/.{76}/g, '$&\n');

/** RFC 2047. */
export const encodedWord = (text: string): string =>
  /^[ -~]*$/.test(text) ? text : text.replace(/.{1,12}/gu, (some) => ` =?utf-8?B?${base64(some)}?=`).trim();

export const textPart = (type: string, text: string): string =>
  `Content-Type: text/${type}; charset=utf-8\nContent-Transfer-Encoding: base64\n\n${base64(text.replaceAll('\n', '\r\n'))}`;

/** With `cid` the part is inline. */
export const filePart = (type: string, name: string, content: string | Buffer, cid?: string): string =>
  [
    `Content-Type: ${type}; name="${name}"`,
    `Content-Disposition: ${cid === undefined ? 'attachment' : 'inline'}; filename="${name}"`,
    ...(cid === undefined ? [] : [`Content-ID: <${cid}>`]),
    `Content-Transfer-Encoding: base64\n\n${base64(content)}`,
  ].join('\n');

export function multipart(subtype: string, parts: readonly string[]): string {
  const boundary = `=_${subtype}_${crc32(parts.join(''))}`;
  const body = parts.map((part) => `--${boundary}\n${part}\n`).join('');
  return `Content-Type: multipart/${subtype}; boundary="${boundary}"\n\n${body}--${boundary}--`;
}

/** @param colourAt returns 0xRRGGBB for coordinates from 0 to 1 */
function png(width: number, height: number, colourAt: (x: number, y: number) => number): Buffer {
  const stride = 1 + 3 * width;
  const pixels = Buffer.alloc(stride * height);
  for (let y = 0; y < height; y++)
    for (let x = 0; x < width; x++) pixels.writeUIntBE(colourAt(x / width, y / height), y * stride + 1 + 3 * x, 3);
  const word = (value: number): Buffer => Buffer.from(value.toString(16).padStart(8, '0'), 'hex');
  const chunk = (type: string, ...data: Buffer[]): Buffer => {
    const body = Buffer.concat([Buffer.from(type), ...data]);
    return Buffer.concat([word(body.length - 4), body, word(crc32(body))]);
  };
  return Buffer.concat([
    Buffer.from('89504e470d0a1a0a', 'hex'),
    chunk('IHDR', word(width), word(height), Buffer.from([8, 2, 0, 0, 0])),
    chunk('IDAT', deflateSync(pixels, { level: 1 })),
    chunk('IEND'),
  ]);
}

function mix(from: number, to: number, share: number): number {
  const part = Math.min(1, Math.max(0, share));
  const channel = (shift: number): number =>
    Math.round(((from >> shift) & 255) * (1 - part) + ((to >> shift) & 255) * part) << shift;
  return channel(16) | channel(8) | channel(0);
}

/** Hills in haze, under a low sun. */
export function landscape(sky: number, horizon: number, land: number, phase: number): Buffer {
  return png(480, 320, (x, y) => {
    let colour = mix(sky, horizon, y * 1.7);
    colour = mix(colour, 0xfff7e0, (0.09 - Math.hypot((x - 0.3 - phase / 12) * 1.5, y - 0.36)) * 320);
    for (let ridge = 1; ridge <= 4; ridge++) {
      const wave = Math.sin(x * (8 - ridge) + ridge * phase) * 0.06 + Math.sin(x * 17 + ridge * 2) * 0.012;
      const below = y - 0.36 - ridge * 0.12 - wave;
      if (below > 0) colour = mix(colour, mix(horizon, land, ridge / 4), below * 320);
    }
    return colour;
  });
}

/** Columns with heights from 0 to 1. The last stands out. */
export function barChart(values: readonly number[]): Buffer {
  return png(440, 180, (x, y) => {
    const at = Math.floor(x * values.length);
    const isBar = Math.abs(x * values.length - at - 0.5) < 0.32 && 1 - y < values[at]!;
    if (isBar) return at === values.length - 1 ? 0x2f6f62 : 0xa9cfc6;
    return Math.round(y * 180) % 45 === 44 ? 0xe3e6e8 : 0xffffff;
  });
}

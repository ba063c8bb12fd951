/**
 * Guesses the legacy charset of text that has no usable label and is not UTF-8.
 *
 * Each pair of a language and a charset estimates how many bits it needs for the 8-bit bytes, and the lowest estimate wins. Western
 * languages have a head start, so that a few ambiguous letters stay Windows-1252. At most 512 bytes are scored.
 */
import { TextDecoder } from 'node:util';

const western = 'windows-1252';
const sampleBytesMax = 512;
const searchedBytesMax = 64 * 1024;

const bits = {
  notWestern: 7,
  commonSign: 4,
  punctuation: 7,
  symbol: 10,
  foreignLetter: 13,
  invalid: 30,
  capital: 1,
  singleLetter: 3,
  /** Two characters that rarely follow each other, such as a small letter and a capital, or letters of two scripts. */
  oddPair: 7,
  twoAccents: 3,
  commonWide: 7,
  usualWide: 12,
  rareWide: 22,
  utf8Byte: 6,
};

/** Charsets, and for each of their languages the letters beyond ASCII, the most frequent first. */
const alphabets: readonly (readonly [charsets: string, languages: string])[] = [
  [western, 'éèàêçôîùûâëïœ üäöß óíáéñúü ãçéáíóêõúàâô àèùòéì äåöé åøæé ðíáþóæöúéý óéàíèòçúï äõüöšž ëçéï'],
  ['windows-1250 iso-8859-2', 'łęążóśćńź íáěéřýžčšůúňťďó áíýéčžúšťľóňôäď éáöóőíüúű čšžćđ ăţşîâ'],
  ['windows-1254', 'ıüşçğöİâ'],
  ['windows-1257', 'ėšųįžąūčę āēīšūņļžķģč'],
  ['windows-1251 koi8-u ibm866 iso-8859-5', 'оеаинтсрвлкмдпуяыьгзбчйхжшюцщэфъё'],
  ['windows-1251 koi8-u', 'оаниівтерсклудмпязьбгчхйжцюшїєщфґ аиоенртсвдкјулмпзгбъчшцњћжљхђфџ'],
  ['windows-1253 iso-8859-7', 'αοτενισρπηκμυςλίόάέγήδωχύθφώβξζψϊ'],
  ['windows-1255', 'יוהלמארתבשנעםדקחכפסןגטצזךףץ'],
  ['windows-1256', 'اليمونرتبةعدفهسكقأحجصشطخإىزضذثغئءظآؤپگکچ'],
  ['windows-874', 'านรอ่กเ้งมัยลวดีทิสตะปบคหแไขพจืใชู็ุ์ำโถผึซณธศญษฟภฐฉฝๆ'],
];

const sharedHan =
  '的一是不了在人有我他中大上到和你您地出也年得就要下以生自可小多能好都然日起成事作想看文用主行方如前所本定分同法工件名新月公司通知合信收表';
const japanese = /[ぁ-んァ-ヶー日本人年月会社大中時行見出様者事用定名件内連絡確認願致御書付送信資料]/;
/** Charsets with two bytes to a character: the first bytes of their everyday characters, and the most common of those. */
const wideCharsets: readonly (readonly [charset: string, usual: RegExp, common: RegExp])[] = [
  [
    'gbk',
    /[\xa1\xa3\xb0-\xd7][\xa1-\xfe]/,
    new RegExp(`[${sharedHan}这个们来为国说时会对于学发过后请开关无现电报务数]`),
  ],
  ['big5', /^[\xa1\xa4-\xc5]/, new RegExp(`[${sharedHan}這個們來為國說時會對於學發過後請開關無現電報務數]`)],
  ['shift_jis', /^[\x81-\x83\x88-\x98]/, japanese],
  ['euc-jp', /^[\xa1\xa3-\xa5\xb0-\xcf]/, japanese],
  [
    'euc-kr',
    /^[\xa1\xb0-\xc8]/,
    /[이다는의에을를하고가지기로한은서사리도니자대시수인나어정있일해아보으스들그부적상전제라만주과것게구요습합입세안내용회없않할문성신드메확감녕]/,
  ],
];

interface Model {
  readonly charset: string;
  /** May stop counting at `bitsMax`. */
  readonly estimate: (sample: Buffer, bitsMax: number) => number;
}

let models: readonly Model[] | undefined;

export const utf8Sequences = /(?:[\xc2-\xdf][\x80-\xbf]|[\xe0-\xef][\x80-\xbf]{2}|[\xf0-\xf4][\x80-\xbf]{3}){1,1000}/g;

/** Returns null for Windows-1252, UTF-8 or a mix of both. @param text one character per byte */
export function guessCharset(text: string): string | null {
  const sample = sampleOf(text);
  const distinctBytes = new Set(sample.replace(/[^\x80-\xff]|\xa0/g, '')).size;
  if (distinctBytes < 2 || isMostlyUtf8(sample)) return null;

  models ??= [...alphabets.flatMap((row) => alphabetModels(...row)), ...wideCharsets.map((row) => wideModel(...row))];
  const all = Buffer.from(sample, 'latin1');
  const rest = Buffer.from(sample.replace(utf8Sequences, ''), 'latin1');
  const utf8Bytes = all.length - rest.length;
  let best = western;
  let fewest = Infinity;
  for (const { charset, estimate } of models) {
    const total =
      charset === western
        ? bits.utf8Byte * utf8Bytes + estimate(rest, fewest)
        : bits.notWestern + estimate(all, fewest);
    if (total >= fewest) continue;
    best = charset;
    fewest = total;
  }
  return best === western ? null : best;
}

const highBytesIn = (text: string): number => text.replace(/[^\x80-\xff]+/g, '').length;

/** True for UTF-8 with some damage, judged by its start. @param text one character per byte */
export function isMostlyUtf8(text: string): boolean {
  const start = text.slice(0, searchedBytesMax);
  return 3 * highBytesIn(start.replace(utf8Sequences, '')) <= highBytesIn(start);
}

/** The distinct runs of 8-bit bytes with their neighbours. A repeated name or a line of ornaments counts once. */
function sampleOf(text: string): string {
  const from = Math.max(0, text.search(/[\x80-\xff]/) - 1);
  let sample = '';
  for (const [run] of text.slice(from, from + searchedBytesMax).matchAll(/[A-Za-z]?(?:[\x80-\xff][@-~]?)+/g)) {
    const piece = ` ${run.slice(0, sampleBytesMax).replace(/(..)\1+/g, '$1')} `;
    if (!sample.includes(piece)) sample += piece;
    if (sample.length >= sampleBytesMax) break;
  }
  return sample.slice(0, sampleBytesMax);
}

/** Flags of a character. */
const is = { ascii: 1, accented: 2, otherScript: 4, small: 8, capital: 16, symbol: 32 };
const anyLetter = is.ascii | is.accented | is.otherScript;
const punctuation = /[\u00a0\u00ad‘’“”„«»–—…•·´€£°©®™¿¡№،]/;

function flagsOf(character: string): number {
  const isAscii = character < '\x80';
  if (!/[\p{L}\p{M}]/u.test(character)) return isAscii || punctuation.test(character) ? 0 : is.symbol;

  const script = isAscii ? is.ascii : character < '\u0300' ? is.accented : is.otherScript;
  return script | (/\p{Ll}/u.test(character) ? is.small : 0) | (/\p{Lu}/u.test(character) ? is.capital : 0);
}

function characterBits(character: string, letters: string): number {
  if (character < '\x80') return 0;
  const rank = Math.max(letters.indexOf(character), letters.indexOf(character.toLowerCase()));
  if (rank >= 0) return 3 + (5 * rank) / Math.max(letters.length, 15);
  if ('\u00a0©®'.includes(character)) return bits.commonSign;
  if (punctuation.test(character)) return bits.punctuation;
  if (/[\p{C}\ufffd\u2500-\u25ff]/u.test(character)) return bits.invalid;
  return /[\p{Ll}\p{Lu}]/u.test(character) ? bits.foreignLetter : bits.symbol;
}

function pairBits(first: number, second: number): number {
  const both = first | second;
  if (first & second & is.ascii) return 0;

  let total = first & second & is.accented ? bits.twoAccents : 0;
  if (second & is.capital) total += first & is.small ? bits.oddPair : bits.capital;
  if (both & is.otherScript && both & is.ascii) total += bits.oddPair;
  if (both & is.symbol && both & anyLetter) total += bits.oddPair;
  return total;
}

function alphabetModels(charsets: string, languages: string): readonly Model[] {
  const everyByte = Uint8Array.from({ length: 256 }, (_, byte) => byte);
  return charsets.split(' ').flatMap((charset) => {
    const characters = new TextDecoder(charset).decode(everyByte).split('');
    const flags = Uint8Array.from(characters, flagsOf);

    return languages.split(' ').map((letters) => {
      const byByte = Float32Array.from(characters, (character) => characterBits(character, letters));
      const estimate = (sample: Buffer, bitsMax: number): number => {
        let total = 0;
        for (let at = 1; at < sample.length && total < bitsMax; at++) {
          const before = flags[sample[at - 1]!]!;
          const own = flags[sample[at]!]!;
          total += byByte[sample[at]!]! + pairBits(before, own);
          // Single letters of another script are more likely bullets or other signs.
          if (own & is.otherScript && (before | flags[sample[at + 1] ?? 0]!) === 0) total += bits.singleLetter;
        }
        return total;
      };
      return { charset, estimate };
    });
  });
}

const isSmallAscii = (byte = 0): boolean => byte >= 0x61 && byte <= 0x7a;

function wideModel(charset: string, usual: RegExp, common: RegExp): Model {
  const decoder = new TextDecoder(charset);
  const byPair = new Uint8Array(0x8000);
  const bitsOf = (pair: Buffer): number => {
    const character = decoder.decode(pair);
    if (character.length !== 1 || character === '\ufffd') return bits.invalid;
    if (!usual.test(pair.toString('latin1'))) return bits.rareWide;
    return common.test(character) || '、。，'.includes(character) ? bits.commonWide : bits.usualWide;
  };

  const estimate = (sample: Buffer, bitsMax: number): number => {
    let total = 0;
    let isInWord = false;
    for (let at = 0; at + 1 < sample.length && total < bitsMax; at++) {
      if (sample[at]! < 0x80) {
        isInWord = isSmallAscii(sample[at]);
        continue;
      }
      total += byPair[sample.readUInt16BE(at) - 0x8000] ||= bitsOf(sample.subarray(at, at + 2));
      if (isInWord) total += bits.oddPair;
      isInWord = false;
      at++;
    }
    return total;
  };
  return { charset, estimate };
}

/** Finds and undoes the spellings that keep a word readable for people, but hide it from filters. */

/** Cyrillic and Greek letters, and small capitals. Each looks like the letter at its position in `latin`. */
const twins = 'аеорсухіјѕԁАВЕКМНОРСТХІЈЅοΑΒΕΖΗΙΚΜΝΟΡΤΥΧᴀʙᴄᴅᴇғꜰɢʜɪᴊᴋʟᴍɴᴏᴘʀꜱᴛᴜᴠᴡʏᴢ';
const latin = 'aeopcyxijsdABEKMHOPCTXIJSoABEZHIKMNOPTYXabcdeffghijklmnoprstuvwyz';
const twin = new RegExp(`[${twins}]`, 'g');

/** Most text has none of these, and needs no further work. U+D835 starts each mathematical letter. */
const unusual = /[\u0250-\u052f\u1d00-\u1d2b\u200b-\u200f\u2060-\u2064\ufeff\ud835\xad]/;
const invisible = /[\p{Cf}\p{Mn}]/gu;
const word = /[\p{L}\p{Cf}\p{Mn}]{3,60}/gu;
const styled = /[\u{1d400}-\u{1d6a3}]{3}|[ᴀ-ᴢ].?[ᴀ-ᴢ]/u;
/** One such character may mark a line break or prevent a ligature. */
const splitTwice = /[a-z][^\u0300-\u034e\p{L}\xad]{1,9}[a-z]{1,2}[^\u0300-\u034e\p{L}\xad]{1,9}[a-z]/iu;

export function plainLetters(text: string): string {
  if (!unusual.test(text)) return text;
  return text
    .replace(invisible, '')
    .normalize('NFKC')
    .replace(twin, (letter) => latin[twins.indexOf(letter)]!);
}

export function hasFakeLetters(text: string, wordsMin: number): boolean {
  return unusual.test(text) && (text.match(word) ?? []).filter(isFake).length >= wordsMin;
}

function isFake(text: string): boolean {
  if (!unusual.test(text)) return false;
  if (styled.test(text) || splitTwice.test(text)) return true;
  // Russian adds its endings to Latin names, and a slip of the keyboard puts a single Latin letter into a word.
  return (
    /[\u0370-\u052f][a-z]/i.test(text) && /[a-z].*[a-z]/i.test(text) && !/[\u0370-\u052f]/.test(plainLetters(text))
  );
}

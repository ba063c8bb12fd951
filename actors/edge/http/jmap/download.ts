/** The headers of a download (RFC 8620 §6.2). Its content, name and type are all untrusted. */

const octetStream = 'application/octet-stream';
const mediaType = /^[\w!#$&^.+-]{1,127}\/[\w!#$&^.+-]{1,127}(?: *; *[\w.-]+=(?:[\w.+-]+|"[\w .+/=-]*"))*$/;
/** A page of this origin may load these as code, whatever the policy of the download says. */
const activeType = /^[^;]*(?:script|wasm)|^text\/css/i;
const nameCharactersMax = 255;

/** Returns `text` if it is a media type (RFC 6838 §4.2) that is safe in a header. */
export const mediaTypeOrDefault = (text = ''): string =>
  text.length <= 500 && mediaType.test(text) ? text : octetStream;

export function downloadHeaders(name: string, type: string | undefined): Record<string, string> {
  // A query string turns the plus of `image/svg+xml` into a space, unless the client has escaped it.
  const asked = mediaTypeOrDefault(type?.replace(/^([^;\s]+) (?=\w)/, '$1+'));
  const shown = name
    .slice(0, nameCharactersMax)
    .toWellFormed()
    .replaceAll(/[\p{Cc}\p{Bidi_Control}/\\]/gu, '_');
  const ascii = shown.replaceAll(/[^ -~]|["%]/gu, '_');
  // RFC 8187 §3.2.1
  const encoded = encodeURIComponent(shown).replaceAll(/['()*]/g, (char) => `%${char.charCodeAt(0).toString(16)}`);
  return {
    'content-type': activeType.test(asked) && !/^application\/postscript/i.test(asked) ? octetStream : asked,
    'content-disposition': `attachment; filename="${ascii}"${ascii === shown ? '' : `; filename*=UTF-8''${encoded}`}`,
    'content-security-policy': "default-src 'none'; sandbox",
    'cross-origin-resource-policy': 'same-origin',
  };
}

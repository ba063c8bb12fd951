/** Images that are parts of a message. The page fetches them, because a frame may not load from our origin. */
import { send } from '../../common/api.ts';
import { blobUrl } from '../data/jmap.ts';
import type { BodyPart, Message } from '../data/objects.ts';
import { isRasterType } from './urls.ts';

const inlineImagesMax = 100;

export function partWithCid(message: Message, cid: string): BodyPart | undefined {
  return [...message.attachments, ...message.htmlBody].find((part) => part.cid === cid && part.blobId !== null);
}

/**
 * Returns a blob: URL, which the caller revokes. Such a URL has our origin and no policy, so its type is always a raster image,
 * whatever the part claims or contains. An image element finds the real format by itself.
 */
export async function imageUrl(accountId: string, part: BodyPart): Promise<string> {
  const type = isRasterType(part.type) ? part.type : 'image/png';
  const response = await send('GET', blobUrl(accountId, part.blobId!, 'image', type));
  return URL.createObjectURL(new Blob([await response.blob()], { type }));
}

export interface InlineImages {
  /** The parts that the HTML shows. */
  readonly parts: readonly BodyPart[];
  /** Never rejects. */
  readonly loaded: Promise<unknown>;
  release(): void;
}

/** Gives each element with `data-cid` its image. */
export function loadInlineImages(root: Element, message: Message): InlineImages {
  const urls = new Map<BodyPart, Promise<string | null>>();
  const loads = Array.from(root.querySelectorAll('[data-cid]'), async (element) => {
    const part = partWithCid(message, element.getAttribute('data-cid')!);
    if (part === undefined || (!urls.has(part) && urls.size >= inlineImagesMax)) return;
    if (!urls.has(part))
      urls.set(
        part,
        imageUrl(message.accountId, part).catch(() => null),
      );
    const url = await urls.get(part);
    if (url) element.setAttribute(element.localName === 'img' ? 'src' : 'background', url);
  });
  const release = (): void => {
    for (const load of urls.values()) void load.then((url) => url && URL.revokeObjectURL(url));
  };
  return { parts: [...urls.keys()], loaded: Promise.all(loads), release };
}

/**
 * Formats the flags of messages for one session, and announces each keyword in `* FLAGS` before the client sees it on a message
 * (RFC 9051 §7.3.5).
 */
import { permittedFlags, type Rights } from '../../user-data/mailbox/protocol.ts';
import type { SelectedFolder } from './mirror/selected-folder.ts';
import { formatFlags } from './syntax/response.ts';

const systemFlags = ['\\Answered', '\\Flagged', '\\Deleted', '\\Seen', '\\Draft'];
/** Bounds the FLAGS response. Further keywords still work, but are not listed. */
const keywordsMax = 1_000;

export class FlagResponses {
  readonly #folder: SelectedFolder;
  #rights: Rights;
  /** By lower-case name. */
  readonly #keywords = new Map<string, string>();
  /** Most messages share a few flag lists. */
  readonly #texts = new WeakMap<readonly string[], string>();
  #isAnnounced = false;

  /** @param rights decide which flags are permanent; empty for a read-only folder */
  constructor(folder: SelectedFolder, rights: Rights) {
    this.#folder = folder;
    this.#rights = rights;
    for (const flags of folder.flagLists()) this.#format(flags);
  }

  /** A change of the rights is announced with the next response. */
  permit(rights: Rights): void {
    if (rights !== this.#rights) this.#isAnnounced = false;
    this.#rights = rights;
  }

  /** `FLAGS (\Seen Work)`. Send `takeAnnouncement()` before the response that contains it. */
  item(sequence: number): string {
    const flags = this.#folder.flagsAt(sequence);
    const text = this.#format(flags);
    return this.#folder.isRecent(sequence) ? `FLAGS ${formatFlags([...flags, '\\Recent'])}` : text;
  }

  /** Complete FLAGS and PERMANENTFLAGS responses; empty if the client already knows every keyword. */
  takeAnnouncement(): string {
    if (this.#isAnnounced) return '';
    this.#isAnnounced = true;
    const flags = [...systemFlags, ...this.#keywords.values()];
    const permanent = permittedFlags(this.#rights, [...flags, '\\*']);
    return `* FLAGS ${formatFlags(flags)}\r\n* OK [PERMANENTFLAGS ${formatFlags(permanent)}] Flags permitted\r\n`;
  }

  #format(flags: readonly string[]): string {
    const known = this.#texts.get(flags);
    if (known !== undefined) return known;
    for (const flag of flags) {
      const name = flag.toLowerCase();
      if (flag.startsWith('\\') || this.#keywords.has(name) || this.#keywords.size >= keywordsMax) continue;
      this.#keywords.set(name, flag);
      this.#isAnnounced = false;
    }
    const text = `FLAGS ${formatFlags(flags)}`;
    this.#texts.set(flags, text);
    return text;
  }
}

/**
 * Turns the arguments of a request into the details of an audit record.
 *
 * Text is redacted unless its field is known to be harmless, so a new endpoint cannot leak a secret or message content by
 * default. The arguments may be invalid, because denied requests are recorded too.
 */
import { OperationError } from '../../../runtime/base/errors.ts';
import type { AuditRecord, AuditValue } from '../audit-log/protocol.ts';
import type { SettingCatalogue } from '../../base/settings/protocol.ts';

export const redacted = '[redacted]';

/** These name the object of a request in every feature. An endpoint declares its other harmless fields in `auditFields`. */
const commonFields: ReadonlySet<string> = new Set(
  'account address domain domains sender from to target targets add remove id ids key name label folder node kind action'.split(
    ' ',
  ),
);
/** Hides a number or a whole object in these fields too, such as a TOTP code. */
const secretField = /password|passphrase|secret|hash|token|code$/i;
const invisible = /[\p{Cc}\p{Cf}\p{Zl}\p{Zp}]/gu;
const fieldShape = /^[a-z][A-Za-z]{0,31}$/;

const textCharactersMax = 254;
const itemsMax = 20;
const depthMax = 3;
/** With the other fields of a record, this fits into one log line. */
const detailCharactersMax = 2_000;

/** Removes the credentials that people paste into other fields: tokens, JWTs, app passwords, and all of a URL but its host. */
export function harmlessText(text: string): string {
  const cleaned = text
    .slice(0, 4 * textCharactersMax)
    .replaceAll(/\brp[a-z]*_[\w-]{20,}|\beyJ[\w.-]{20,}|^(?:[0-9a-z]{5}-){3}[0-9a-z]{5}$/g, redacted)
    .replaceAll(/\b([a-z]{2,10}:\/\/)(?:\S*@)?([^\s/?#]*)\S*/gi, '$1$2')
    .replaceAll(/[^\s:@]+:[^\s@]+@/g, `${redacted}@`)
    .replaceAll(invisible, '?');
  return (cleaned.length > textCharactersMax ? `${cleaned.slice(0, textCharactersMax)}…` : cleaned).toWellFormed();
}

export const isFields = (value: unknown): value is Readonly<Record<string, unknown>> =>
  typeof value === 'object' && value !== null && !Array.isArray(value);

interface Policy {
  readonly settings: SettingCatalogue | undefined;
  readonly auditFields: readonly string[];
}

/** Without `settings`, the value of every setting counts as a secret. `auditFields` cannot reveal a field that is named like a secret. */
export function redactDetails(
  args: unknown,
  settings?: SettingCatalogue,
  auditFields: readonly string[] = [],
): AuditRecord['details'] {
  if (!isFields(args)) return {};
  const details: Record<string, AuditValue> = {};
  let leftCharacters = detailCharactersMax;
  for (const [name, value] of Object.entries(redactFields(args, 0, { settings, auditFields }))) {
    const kept = JSON.stringify(value).length <= leftCharacters ? value : summaryOf(args[name]);
    details[name] = kept;
    leftCharacters -= name.length + JSON.stringify(kept).length;
  }
  return details;
}

/** Hides search queries and the names of a user's folders, which need `mail.read`. A Sieve script can name a folder after a subject. */
export function withoutFolderNames(record: AuditRecord): AuditRecord {
  const fields = [
    'folder',
    'folders',
    'into',
    'fullUndo',
    'matching',
    ...(record.action.startsWith('mailbox-') ? ['name'] : []),
  ];
  const named = fields.filter((field) => record.details[field] != null);
  return { ...record, details: { ...record.details, ...Object.fromEntries(named.map((field) => [field, redacted])) } };
}

const summaryOf = (value: unknown): string => (Array.isArray(value) ? `[${value.length} items]` : '[too large]');

function redactFields(
  fields: Readonly<Record<string, unknown>>,
  depth: number,
  policy: Policy,
): Record<string, AuditValue> {
  const { settings, auditFields } = policy;
  const entries = Object.entries(fields).filter(([name, value]) => value !== undefined && fieldShape.test(name));
  return Object.fromEntries(
    entries.slice(0, itemsMax).map(([name, value]): [string, AuditValue] => {
      const isEmpty = value === null || typeof value === 'boolean';
      if (secretField.test(name) && !isEmpty) return [name, redacted];
      // The query of a search across mailboxes is the point of its record, so it stays whole.
      if (name === 'matching' && typeof value === 'string')
        return [name, value.replaceAll(invisible, ' ').toWellFormed()];
      const isHarmless =
        name === 'value'
          ? isOpenSetting(fields['key'], settings)
          : commonFields.has(name) || auditFields.includes(name);
      if (name === 'value' && !isHarmless && !isEmpty) return [name, redacted];
      const isSetting = name === 'value' && typeof value === 'string';
      return [
        name,
        redactValue(
          isSetting ? settings?.redactSetting(String(fields['key']), value) : value,
          isHarmless,
          depth,
          policy,
        ),
      ];
    }),
  );
}

function redactValue(value: unknown, isHarmless: boolean, depth: number, policy: Policy): AuditValue {
  if (value === null || typeof value === 'boolean' || typeof value === 'number') return value;
  if (typeof value === 'string') return isHarmless ? harmlessText(value) : redacted;
  if (depth >= depthMax) return redacted;
  if (!Array.isArray(value)) return isFields(value) ? redactFields(value, depth + 1, policy) : redacted;
  const items = value.slice(0, itemsMax).map((item) => redactValue(item, isHarmless, depth + 1, policy));
  return value.length > itemsMax ? [...items, `[${value.length - itemsMax} more]`] : items;
}

/** A misspelled key may have been meant for a secret setting. */
function isOpenSetting(key: unknown, settings?: SettingCatalogue): boolean {
  try {
    return typeof key === 'string' && settings !== undefined && settings.settingOf(key).is.isSecret !== true;
  } catch (error) {
    if (error instanceof OperationError) return false;
    throw error;
  }
}

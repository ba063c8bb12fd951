/** The kind of key that lists certificate files with their keys. */
import type { CertificatePaths } from '../lifecycle/certificate-files.ts';
import { type Field, field, InvalidValueError } from './fields.ts';

export function certificatePairs({ does }: { readonly does: string }): Field<readonly CertificatePaths[]> {
  return field({
    does,
    default: '',
    form:
      'pairs of paths such as /etc/ssl/a.pem:/etc/ssl/a.key, several separated by commas or as a list, or tables ' +
      '{certificate, key}, or empty',
    read(value) {
      const entries: unknown =
        typeof value === 'string' ? value.split(',').filter((each) => each.trim() !== '') : value;
      return Array.isArray(entries) ? entries.map(parsePair) : undefined;
    },
  });
}

/** @throws InvalidValueError */
function parsePair(entry: unknown): CertificatePaths {
  const [certificate, key, ...others] = partsOf(entry);
  if (isPath(certificate) && isPath(key) && others.length === 0) return { certificate, key };
  throw new InvalidValueError(`${JSON.stringify(entry)} does not name exactly one certificate file and one key file`);
}

function partsOf(entry: unknown): readonly unknown[] {
  if (typeof entry === 'string') return entry.split(':').map((part) => part.trim());
  if (typeof entry !== 'object' || entry === null) return [];
  const { certificate, key, ...others } = entry as Record<string, unknown>;
  return [certificate, key, ...Object.keys(others)];
}

const isPath = (value: unknown): value is string => typeof value === 'string' && /^[^\0]+$/.test(value);

/** Configuration keys of the scrub. */
import { dayMs } from '../../base/durations.ts';
import { gibibyte, kibibyte, mebibyte, milliseconds, sizeBytes } from '../../config/fields.ts';
import { type ConfigOf, configPart } from '../../config/schema.ts';

export const scrubConfig = configPart({
  keys: () => ({
    scrub: {
      periodMs: milliseconds({
        default: 7 * dayMs,
        min: 0,
        max: 365 * dayMs,
        does:
          'Time from the start of one background check of all stored rows and bodies to the start of the next. ' +
          '0 turns the check off; "ringpost store verify" still works.',
      }),
      bytesPerSecond: sizeBytes({
        default: 8 * mebibyte,
        min: 64 * kibibyte,
        max: 16 * gibibyte,
        does: 'Maximum read rate of the background check. It does not apply to "ringpost store verify".',
      }),
    },
  }),
});

export type ScrubConfig = ConfigOf<[typeof scrubConfig]>['scrub'];

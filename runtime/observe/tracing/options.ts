/** Decides whether a node traces, and how it samples, from its configuration keys and the OTEL_* variables. */
import type { Environment } from '../../config/schema.ts';
import { type OtlpKeys, type OtlpTarget, otlpTarget } from './otlp-target.ts';
import { isRehearsal } from '../../node/rehearsal.ts';

export interface Sampling {
  readonly ratio: number;
  /** True if the sampled flag of an incoming `traceparent` overrides the ratio. */
  readonly followsParent: boolean;
}

export interface TracingOptions {
  readonly target: OtlpTarget;
  readonly sampling: Sampling;
}

interface TracingKeys {
  readonly telemetry: {
    readonly otlp: OtlpKeys;
    readonly traces: { readonly enabled: boolean; readonly sampleRatio: number | null };
  };
}

/** The options are null if tracing is off. */
export function tracingOptions(
  { telemetry: { otlp, traces } }: TracingKeys,
  environment: Environment,
): { readonly options: TracingOptions | null; readonly warnings: readonly string[] } {
  if (!traces.enabled || isRehearsal()) return { options: null, warnings: [] };
  const { target, warnings: found } = otlpTarget(otlp, environment, 'traces');
  if (target === null) return { options: null, warnings: found };
  const warnings = [...found];
  const { ratio, followsParent } = samplingOf(environment, warnings);
  return { options: { target, sampling: { ratio: traces.sampleRatio ?? ratio, followsParent } }, warnings };
}

function samplingOf(environment: Environment, warnings: string[]): Sampling {
  const name = environment['OTEL_TRACES_SAMPLER']?.trim().toLowerCase() || 'parentbased_traceidratio';
  const [, parentBased, root] = /^(parentbased_)?(always_on|always_off|traceidratio)$/.exec(name) ?? [];
  if (root === undefined) {
    warnings.push(
      `Ignoring OTEL_TRACES_SAMPLER=${name}: it must be always_on, always_off or traceidratio, with or without parentbased_ in front.`,
    );
    return { ratio: 1, followsParent: true };
  }
  const followsParent = parentBased !== undefined;
  if (root !== 'traceidratio') return { ratio: root === 'always_on' ? 1 : 0, followsParent };
  const argument = environment['OTEL_TRACES_SAMPLER_ARG']?.trim() || '1';
  const ratio = parseRatio(argument);
  if (ratio === undefined)
    warnings.push(`Ignoring OTEL_TRACES_SAMPLER_ARG=${argument}: it must be a number from 0 to 1.`);
  return { ratio: ratio ?? 1, followsParent };
}

/** Accepts `0.01` and `1%`. */
export function parseRatio(value: unknown): number | undefined {
  if (typeof value !== 'string' && typeof value !== 'number') return undefined;
  const [, digits, percent] = /^\s*(\d*\.?\d+(?:e-\d+)?)\s*(%)?\s*$/i.exec(String(value)) ?? [];
  const ratio = Number(digits) / (percent === undefined ? 1 : 100);
  return ratio <= 1 ? ratio : undefined;
}

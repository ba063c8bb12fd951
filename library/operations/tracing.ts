/** Traces the commands that enter at this node. Spans name the kind and the command, but no key, input or answer. */
import { openTracing, type NodeTracing } from '../../runtime/observe/tracing/node-tracing.ts';
import type { Service } from '../../runtime/node/service.ts';
import { tracingOptions } from '../../runtime/observe/tracing/options.ts';
import { tracer } from '../../runtime/observe/tracing/tracer.ts';
import type { ClusterAccess } from '../actor-client.ts';
import { tracingPackages } from '../package-facts.ts';
import type { OperatedNode } from './services.ts';

export function tracingService({ config, version, log }: OperatedNode): Service {
  const { options, warnings } = tracingOptions(config, process.env);
  for (const warning of warnings) log.warn({}, warning);
  if (options === null) return {};

  if (!Object.keys(tracingPackages).every(isInstalled)) {
    const packages = Object.entries(tracingPackages).map((entry) => entry.join('@'));
    log.warn(
      {},
      `tracing is off, because its packages are not installed. Fix: run "npm install ${packages.join(' ')}".`,
    );
    return {};
  }

  let tracing: NodeTracing | undefined;
  return {
    start(core) {
      if (tracer.isOn) return log.warn({}, 'another node in this process exports traces, and also those of this node');
      tracing = openTracing(options, {
        node: config.node.id,
        hostname: config.hostname,
        version,
        isWitness: false,
        log,
      });
      tracing.start(core);
    },
    stop: async () => await tracing?.stop(),
  };
}

function isInstalled(name: string): boolean {
  try {
    import.meta.resolve(name);
    return true;
  } catch {
    return false;
  }
}

export const withSpans = ({ router, watches }: ClusterAccess): ClusterAccess => ({
  watches,
  router: {
    query: (request, settle) => router.query(request, settle),
    ask(request, settle) {
      const span = tracer.root(`ask ${request.kind} ${request.command.kind}`, { kind: 'client' }, request.trace);
      router.ask({ ...request, trace: span?.traceparent ?? '' }, (outcome) => {
        span?.end(outcome.ok ? null : outcome.error.code);
        settle(outcome);
      });
    },
  },
});

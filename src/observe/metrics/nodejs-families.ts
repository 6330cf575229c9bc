import { constants, type PerformanceEntry, PerformanceObserver } from 'node:perf_hooks';
import { registerEventLoopLag } from './event-loop-lag.ts';
import type { Registry } from './registry.ts';

/**
 * Registers the metrics of V8 and the event loop under prom-client's names, and starts their monitors. The monitors do
 * not keep the process alive. Returns a function that stops them.
 */
export function registerNodejsFamilies(registry: Registry): () => void {
  registerVersion(registry);
  registry.collectGauge(
    {
      name: 'nodejs_heap_size_used_bytes',
      help: 'Memory in use on the JavaScript heap, in bytes.',
      unit: 'bytes',
    },
    () => process.memoryUsage().heapUsed,
  );
  const stopMonitor = registerEventLoopLag(registry);
  const observer = registerGarbageCollection(registry);
  return () => {
    stopMonitor();
    observer.disconnect();
  };
}

function registerVersion(registry: Registry): void {
  const [major = '', minor = '', patch = ''] = process.versions.node.split('.');
  registry
    .gauge({
      name: 'nodejs_version_info',
      help: 'Version of Node.js, as labels; the value is always 1.',
      labels: ['version', 'major', 'minor', 'patch'],
    })
    .labels(process.version, major, minor, patch)
    .set(1);
}

const kinds: ReadonlyMap<unknown, string> = new Map([
  [constants.NODE_PERFORMANCE_GC_MAJOR, 'major'],
  [constants.NODE_PERFORMANCE_GC_MINOR, 'minor'],
  [constants.NODE_PERFORMANCE_GC_INCREMENTAL, 'incremental'],
  [constants.NODE_PERFORMANCE_GC_WEAKCB, 'weakcb'],
]);

/**
 * Registers a histogram of garbage collection durations, with prom-client's name and buckets, and starts recording.
 */
function registerGarbageCollection(registry: Registry): PerformanceObserver {
  const durations = registry.histogram({
    name: 'nodejs_gc_duration_seconds',
    help: 'Duration of garbage collections by kind, in seconds.',
    unit: 'seconds',
    labels: ['kind'],
    upperBounds: [0.001, 0.01, 0.1, 1, 2, 5],
  });
  for (const kind of kinds.values()) durations.labels(kind); // so that each kind starts at 0
  const observer = new PerformanceObserver((list) => {
    for (const entry of list.getEntries()) {
      const kind = kinds.get(kindOf(entry));
      if (kind !== undefined) durations.labels(kind).observe(entry.duration / 1e3);
    }
  });
  observer.observe({ entryTypes: ['gc'] });
  return observer;
}

function kindOf(entry: PerformanceEntry): unknown {
  const detail = 'detail' in entry ? entry.detail : undefined;
  return typeof detail === 'object' && detail !== null && 'kind' in detail
    ? detail.kind
    : undefined;
}

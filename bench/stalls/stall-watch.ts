/**
 * Measures stalls of a running member's command thread with a 1 ms timer injected through the inspector. Wall-clock
 * time between two timer runs includes time lost to other processes; the thread's CPU time does not.
 */
import type { Inspector } from '#bench/measure/inspector.ts';

export interface Stalls {
  /** The longest wall-clock time between two timer runs. */
  readonly wallMs: number;
  /** The most CPU time of the thread between two timer runs. */
  readonly cpuMs: number;
  /** The 99.9th percentile of the wall-clock time between timer runs. */
  readonly p999Ms: number;
  /** Longest garbage collection. */
  readonly collectionMs: number;
}

/** Evaluated in the member, so it must be plain JavaScript without Holdfast imports. */
const WATCH = `(() => {
  const { PerformanceObserver, createHistogram } = process.getBuiltinModule('node:perf_hooks');
  const watch = { wallMs: 0, cpuMs: 0, collectionMs: 0, turns: createHistogram() };
  let wallMs = performance.now();
  let cpu = process.threadCpuUsage();
  watch.timer = setInterval(() => {
    const nowMs = performance.now();
    const nowCpu = process.threadCpuUsage();
    const cpuMs = (nowCpu.user - cpu.user + nowCpu.system - cpu.system) / 1000;
    watch.wallMs = Math.max(watch.wallMs, nowMs - wallMs);
    watch.cpuMs = Math.max(watch.cpuMs, cpuMs);
    watch.turns.record(Math.max(1, Math.round((nowMs - wallMs) * 1000)));
    wallMs = nowMs;
    cpu = nowCpu;
  }, 1);
  watch.observer = new PerformanceObserver((list) => {
    for (const { duration } of list.getEntries()) {
      watch.collectionMs = Math.max(watch.collectionMs, duration);
    }
  });
  watch.observer.observe({ entryTypes: ['gc'] });
  globalThis.benchStallWatch = watch;
})()`;

const READ = `(() => {
  const { timer, observer, wallMs, cpuMs, collectionMs, turns } = globalThis.benchStallWatch;
  clearInterval(timer);
  observer.disconnect();
  delete globalThis.benchStallWatch;
  return { wallMs, cpuMs, collectionMs, p999Ms: turns.percentile(99.9) / 1000 };
})()`;

export async function watchStalls(inspector: Inspector): Promise<void> {
  await inspector.evaluate(WATCH);
}

/** Stops measuring and returns the results since {@link watchStalls}. */
export async function readStalls(inspector: Inspector): Promise<Stalls> {
  return (await inspector.evaluate(READ)) as Stalls;
}

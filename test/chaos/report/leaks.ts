/**
 * Detects processes whose memory or open files keep growing. The data size is constant, but resharding, snapshots and
 * garbage collection change both figures, so the check compares their minimums over long periods.
 */
import type { Sample, Usage } from './timeline.ts';

/** A shorter life is mostly warm-up. */
export const SHORTEST_LIFE_SECONDS = 30 * 60;
const MIB = 1024 * 1024;
const MEASURES = [
  { key: 'bytes', unit: 'MiB of memory', scale: MIB, tolerance: 32 * MIB },
  { key: 'openFiles', unit: 'open files', scale: 1, tolerance: 32 },
] as const;

/** Returns the processes that lived long enough, each with a description of its leaks. */
export function findLeaks(samples: readonly Sample[]): { name: string; leaks: string[] }[] {
  const points = samples.flatMap(({ seconds, usage }) =>
    Object.entries(usage).map(([name, used]) => ({ name, seconds, ...used })),
  );
  const lives = [...Map.groupBy(points, ({ name, pid }) => `${name} ${pid}`).values()];
  return lives
    .filter((life) => life[life.length - 1].seconds - life[0].seconds >= SHORTEST_LIFE_SECONDS)
    .map((life) => ({ name: life[0].name, leaks: leaksOf(life) }));
}

/** Compares the second quarter of a life with the last one. */
function leaksOf(life: readonly Usage[]): string[] {
  const quarter = Math.floor(life.length / 4);
  return MEASURES.flatMap(({ key, unit, scale, tolerance }) => {
    const [early, late] = [life.slice(quarter, 2 * quarter), life.slice(-quarter)].map((part) =>
      part.reduce((least, used) => Math.min(least, used[key]), Infinity),
    );
    if (late - early <= tolerance) return [];
    return `grew from ${Math.round(early / scale)} to ${Math.round(late / scale)} ${unit}`;
  });
}

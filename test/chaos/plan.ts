/** Plans the faults of a run. The plan depends only on the seed and the kinds, so two systems can get the same one. */
import { Prng } from '#base/prng.ts';

export const FAULT_KINDS = [
  'kill',
  'pause',
  'partition',
  'power-loss',
  'full-disk',
  'slow-disk',
  'lost-volume',
  'reshard',
  'rotation',
  'kill-companion',
  'clock',
  'upgrade',
] as const;

export type FaultKind = (typeof FAULT_KINDS)[number];

/** Faults start during this period. The system then has to recover before the next round. */
export const ROUND_MS = 40_000;
const LONGEST_GAP_MS = 5000;
const SHORTEST_FAULT_MS = 200;
const LONGEST_FAULT_MS = 8000;
/** These kinds occur twice as often as the others. */
const FREQUENT: readonly FaultKind[] = ['kill', 'partition', 'upgrade'];

export interface PlannedFault {
  readonly kind: FaultKind;
  /** From the start of the round. */
  readonly atMs: number;
  readonly lastsMs: number;
  /** Selects the targets among the members that exist when the fault starts. */
  readonly seed: number;
}

/** Yields the faults of each round. Kinds are dealt like cards, so that a short run has all of them. */
export function* rounds(seed: number, kinds: readonly FaultKind[]): Generator<PlannedFault[]> {
  const random = new Prng(seed);
  const deck: FaultKind[] = [];
  for (;;) {
    const faults: PlannedFault[] = [];
    for (let atMs = 0; atMs < ROUND_MS; atMs += random.below(LONGEST_GAP_MS)) {
      if (deck.length === 0) deck.push(...kinds, ...FREQUENT.filter((one) => kinds.includes(one)));
      const [kind] = deck.splice(random.below(deck.length), 1);
      const lastsMs = SHORTEST_FAULT_MS + random.below(LONGEST_FAULT_MS - SHORTEST_FAULT_MS);
      faults.push({ kind, atMs, lastsMs, seed: random.uint32() });
    }
    yield faults;
  }
}

export function pick<T>(random: Prng, items: readonly T[]): T {
  return items[random.below(items.length)];
}

/** Makes reproducible random choices from a seed. */
import { Prng } from '#base/prng.ts';

export class Dice extends Prng {
  pick<T>(items: readonly T[]): T {
    return items[this.below(items.length)];
  }

  /** An integer from `low` to `high`, both included. */
  between(low: number, high: number): number {
    return low + this.below(high - low + 1);
  }

  /** Calls `make` between `low` and `high` times. */
  several<T>(low: number, high: number, make: () => T): T[] {
    return Array.from({ length: this.between(low, high) }, make);
  }
}

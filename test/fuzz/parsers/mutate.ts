/** Damages valid input to reach a parser's rare paths. */
import { scaled, scaledTimeout, SEED } from '#base/testing/seeds.ts';
import { Dice } from '../dice.ts';

export const OPTIONS = { timeout: scaledTimeout(60_000) };

const EDGE_BYTES = [
  0, 1, 2, 0x0a, 0x0d, 0x3f, 0x40, 0x7f, 0x80, 0x81, 0xc0, 0xc3, 0xf0, 0xfe, 0xff,
];

/** Calls `attempt` for about `count` inputs; a failure names the input's number. */
export function fuzz(count: number, attempt: (dice: Dice) => void): void {
  const dice = new Dice(SEED);
  for (let number = 0; number < scaled(count); number++) {
    try {
      attempt(dice);
    } catch (error) {
      (error as Error).message += ` (input ${number} of SEED=${SEED})`;
      throw error;
    }
  }
}

/** Changes a few bytes in place. */
export function overwrite(dice: Dice, bytes: Uint8Array): void {
  for (let left = dice.between(1, 3); left > 0; left--) {
    const at = dice.below(bytes.length || 1);
    dice.pick<() => unknown>([
      () => (bytes[at] ^= 1 << dice.below(8)),
      () => (bytes[at] += dice.pick([-1, 1])),
      () => (bytes[at] = dice.pick(EDGE_BYTES)),
      () => bytes.fill(dice.pick([0, 0xff]), at, at + dice.pick([2, 4, 8])),
      () => bytes.copyWithin(at, dice.below(bytes.length || 1), dice.below(bytes.length || 1) + 1),
    ])();
  }
}

/** A copy with bytes changed, removed, repeated or cut off. */
export function mutated(dice: Dice, original: Uint8Array): Uint8Array {
  const bytes = Uint8Array.from(original);
  if (dice.chance(0.75)) {
    overwrite(dice, bytes);
    return bytes;
  }
  const at = dice.below(bytes.length + 1);
  const from = dice.pick([
    Math.max(0, at - dice.between(1, 20)),
    at + dice.between(1, 20),
    bytes.length,
  ]);
  return Uint8Array.from(Buffer.concat([bytes.subarray(0, at), bytes.subarray(from)]));
}

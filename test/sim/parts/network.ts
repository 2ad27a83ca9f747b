/**
 * Simulates the links between members, with delay (and therefore reordering), loss, duplication and one-way cuts. A
 * frame is lost if its direction is cut when it would arrive.
 */
import { copyOf } from '../copies.ts';
import type { World } from './world.ts';

type Receive = (from: string, type: number, bytes: Uint8Array) => void;

export class SimNetwork {
  readonly #world: World;
  /** The underlying network, whose cuts and delays also apply here. */
  readonly #under: SimNetwork | null;
  readonly #cut = new Set<string>();
  /** The extra delay of each direction in milliseconds, [low, high). */
  readonly #slow = new Map<string, readonly [number, number]>();
  readonly #receivers = new Map<string, Receive>();
  delayMs: readonly [number, number] = [0.1, 1];
  lossChance = 0;
  duplicateChance = 0;
  /** Called for every frame that is sent, before any fault applies. It must not retain the bytes. */
  onSent: (from: string, to: string, type: number, bytes: Uint8Array) => void = () => {};
  /** Frames for which this returns true are dropped. */
  loses: ((type: number, bytes: Uint8Array) => boolean) | null = null;
  /** Called for every frame that arrives, before its receiver gets it. */
  onArrived: (from: string, to: string, type: number, bytes: Uint8Array) => void = () => {};

  /** @param under the underlying network, or null for an independent one. */
  constructor(world: World, under: SimNetwork | null = null) {
    this.#world = world;
    this.#under = under;
  }

  attach(id: string, receive: Receive): void {
    this.#receivers.set(id, receive);
  }

  detach(id: string): void {
    this.#receivers.delete(id);
  }

  /** Blocks traffic from `from` to `to`. */
  cut(from: string, to: string): void {
    this.#cut.add(`${from}>${to}`);
  }

  isCut(from: string, to: string): boolean {
    if (this.#cut.size > 0 && this.#cut.has(`${from}>${to}`)) return true;
    return this.#under?.isCut(from, to) ?? false;
  }

  /** Cuts `id` off from all of `others`, both ways. */
  isolate(id: string, others: readonly string[]): void {
    for (const other of others) {
      if (other === id) continue;
      this.cut(id, other);
      this.cut(other, id);
    }
  }

  /** Adds a delay to frames from `from` to `to`. */
  slow(from: string, to: string, extraMs: readonly [number, number]): void {
    this.#slow.set(`${from}>${to}`, extraMs);
  }

  heal(): void {
    this.#cut.clear();
    this.#slow.clear();
  }

  send(from: string, to: string, type: number, bytes: Uint8Array): void {
    const world = this.#world;
    this.onSent(from, to, type, bytes);
    if (world.random.chance(this.lossChance) || this.loses?.(type, bytes) === true) return;
    const copies = world.random.chance(this.duplicateChance) ? 2 : 1;
    const extra = this.#extraMs(from, to);
    const sent = copyOf(bytes);
    for (let i = 0; i < copies; i++) {
      const extraMs = extra === undefined ? 0 : world.between(...extra);
      world.after(world.between(...this.delayMs) + extraMs, () => {
        const receive = this.#receivers.get(to);
        if (receive === undefined || this.isCut(from, to)) return;
        this.onArrived(from, to, type, sent);
        receive(from, type, sent);
      });
    }
  }

  #extraMs(from: string, to: string): readonly [number, number] | undefined {
    const own = this.#slow.size > 0 ? this.#slow.get(`${from}>${to}`) : undefined;
    return own ?? (this.#under === null ? undefined : this.#under.#extraMs(from, to));
  }
}

/**
 * Drives both ends of one connection with random operations, and checks the transport's contract. Each end sends a
 * known byte sequence, so that any lost, repeated or foreign byte is detected.
 */
import { invariant } from '#base/invariant.ts';
import type { Prng } from '#base/prng.ts';
import type { Stream, StreamHandler } from '#node/io/transport.ts';

/** A prime, so that a misplaced chunk does not match by chance. */
const PERIOD = 1_000_003;
const MAX_WRITE_BYTES = 6 << 20;
const SEQUENCE = Uint8Array.from(
  { length: PERIOD + MAX_WRITE_BYTES },
  (_, at) => Math.imul(at % PERIOD, 0x9e3779b1) >>> 24,
);

export interface World {
  readonly random: Prng;
  /** Destroys a stream of any conversation, and dials a new one, which reuses the descriptor. */
  disturb(): void;
}

export class Conversation {
  readonly done: Promise<void>;
  /** A fault was injected, so bytes may be missing at the end. */
  isBroken = false;
  readonly ends: End[] = [];
  /** Both ends finish without sending, possibly before the other one has its stream. */
  readonly isEmpty: boolean;
  readonly #world: World;
  readonly #offset: number;
  readonly #done = Promise.withResolvers<void>();
  #openEnds = 2;

  constructor(world: World) {
    this.#world = world;
    this.#offset = world.random.below(PERIOD);
    this.isEmpty = world.random.chance(0.1);
    this.done = this.#done.promise;
  }

  /** Call it once for each end. */
  attach(result: Stream | Error): void {
    if (result instanceof Error) {
      invariant(this.isBroken, `a connection failed without a fault: ${result.message}`);
      this.closed();
    } else {
      this.ends.push(new End(this, result, this.#world, this.#offset));
    }
  }

  closed(): void {
    if (--this.#openEnds > 0) return;
    const [a, b] = this.ends;
    const isComplete = (): boolean => a.sent === b.received && b.sent === a.received;
    invariant(this.isBroken || isComplete(), 'a connection without a fault delivers every byte');
    this.#done.resolve();
  }
}

class End implements StreamHandler {
  sent = 0;
  received = 0;
  readonly #conversation: Conversation;
  readonly #stream: Stream;
  readonly #world: World;
  readonly #offset: number;
  #stepsLeft: number;
  #state: 'open' | 'ended' | 'destroyed' | 'closed' = 'open';

  constructor(conversation: Conversation, stream: Stream, world: World, offset: number) {
    this.#conversation = conversation;
    this.#stream = stream;
    this.#world = world;
    this.#offset = offset;
    this.#stepsLeft = conversation.isEmpty ? 0 : world.random.below(30);
    stream.handler = this;
    this.#step();
  }

  destroy(): void {
    if (this.#state === 'closed') return;
    this.#conversation.isBroken = true;
    this.#state = 'destroyed';
    this.#stream.destroy();
  }

  data(bytes: Uint8Array, start: number, end: number): void {
    invariant(this.#state === 'open', `input arrived although the stream is ${this.#state}`);
    const at = (this.#offset + this.received) % PERIOD;
    const expected = SEQUENCE.subarray(at, at + end - start);
    invariant(Buffer.compare(bytes.subarray(start, end), expected) === 0, 'input is unchanged');
    this.received += end - start;
    this.#inCallback();
  }

  drained(): void {
    this.#inCallback();
  }

  ended(): void {
    invariant(this.#state === 'open', `input ended although the stream is ${this.#state}`);
    this.#state = 'ended';
    this.#inCallback();
  }

  closed(error: Error | null): void {
    invariant(this.#state !== 'closed', 'a stream closes once');
    const isClean = error === null && this.#state === 'ended';
    invariant(isClean || this.#conversation.isBroken, `closed without a fault: ${error?.message}`);
    this.#state = 'closed';
    this.#conversation.closed();
  }

  #inCallback(): void {
    const { random } = this.#world;
    invariant(this.#state !== 'closed', 'no event follows closed');
    if (random.chance(0.001)) this.destroy();
    if (random.chance(0.001)) this.#world.disturb();
    if (random.chance(0.02)) this.#stall();
    if (this.#stepsLeft > 0 && random.chance(0.02)) this.#write(random.below(100));
  }

  #step(): void {
    const { random } = this.#world;
    if (this.#stepsLeft-- <= 0) {
      this.#stream.end();
      return;
    }
    const bits = random.chance(0.03) ? 23 : random.below(19);
    this.#write(Math.min(MAX_WRITE_BYTES, random.below(2 ** bits)));
    if (random.chance(0.3)) this.#stream.afterSent(this.#completion());
    if (random.chance(0.1)) this.#stall();
    if (random.chance(0.7)) setImmediate(() => this.#step());
    else setTimeout(() => this.#step(), random.below(5));
  }

  #stall(): void {
    this.#stream.pause();
    setTimeout(() => this.#stream.resume(), this.#world.random.below(20));
  }

  #write(length: number): void {
    const stream = this.#stream;
    const at = (this.#offset + this.sent) % PERIOD;
    const bytes = SEQUENCE.slice(at, at + length);
    this.sent += length;
    const kind = this.#world.random.below(3);
    if (kind === 0) {
      stream.write(bytes, 0, length);
      bytes.fill(0);
    } else if (kind === 1) {
      stream.writeOwned(bytes);
    } else if (stream.lend(bytes, length, () => void bytes.fill(0))) {
      bytes.fill(0);
    }
  }

  #completion(): () => void {
    let isCalled = false;
    return () => {
      invariant(!isCalled, 'a completion is reported once');
      isCalled = true;
      this.#inCallback();
    };
  }
}

/**
 * Attributes the execution time and the network bytes of commands to their keys, for HOTKEYS. While no collection is
 * active, the runner only reads {@link HotKeys.isActive}.
 */
import type { Clock } from '#base/clock.ts';
import { Prng } from '#base/prng.ts';
import { slotOfKey } from '#base/slot.ts';
import type { CommandEntry } from '#engine/commands/command-index.ts';
import { extractKeys, KeyPositions } from '#engine/commands/keys.ts';
import type { InfoCommandStatistics, InfoData } from '#engine/commands/server/info-data.ts';
import type { Arguments } from '#protocol/resp/arguments.ts';
import { TopKeys } from './top-keys.ts';

export interface CollectionOptions {
  readonly tracksCpu: boolean;
  readonly tracksNetwork: boolean;
  /** The number of keys to report for each metric. */
  readonly count: number;
  readonly durationMs: number;
  /** One command in this many is attributed to its keys. */
  readonly sampleRatio: number;
  /** 1 for each selected slot. Null selects all commands. */
  readonly slots: Uint8Array | null;
}

/** The counters of the whole process. */
interface Usage {
  readonly timeMs: number;
  readonly userMs: number;
  readonly systemMs: number;
  readonly networkBytes: number;
}

/** The totals of a group of commands. */
class Totals {
  timeNs = 0;
  bytes = 0;

  add(timeNs: number, bytes: number): void {
    this.timeNs += timeNs;
    this.bytes += bytes;
  }
}

const keys = new KeyPositions();

export class Collection {
  readonly options: CollectionOptions;
  readonly startedAtMs: number;
  readonly atStart: Usage;
  /** Null while the collection is active. */
  atEnd: Usage | null = null;
  readonly all = new Totals();
  readonly selected = new Totals();
  readonly sampled = new Totals();
  /** The weights are nanoseconds and bytes. */
  readonly byCpu: TopKeys | null;
  readonly byNetwork: TopKeys | null;
  readonly #random: Prng;

  constructor(options: CollectionOptions, startedAtMs: number, atStart: Usage) {
    this.options = options;
    this.startedAtMs = startedAtMs;
    this.atStart = atStart;
    this.byCpu = options.tracksCpu ? new TopKeys() : null;
    this.byNetwork = options.tracksNetwork ? new TopKeys() : null;
    this.#random = new Prng(startedAtMs >>> 0);
  }

  /** The keys of a command get equal shares. */
  add(entry: CommandEntry, args: Arguments, timeNs: number, bytes: number): void {
    const { slots, sampleRatio } = this.options;
    this.all.add(timeNs, bytes);
    if (!entry.hasKeys || !extractKeys(entry.spec, args, keys) || keys.count === 0) return;
    const first = keys.positions[0];
    if (slots !== null && slots[slotOfKey(args.bytes, args.start(first), args.end(first))] === 0)
      return;
    this.selected.add(timeNs, bytes);
    if (sampleRatio > 1 && this.#random.below(sampleRatio) !== 0) return;
    this.sampled.add(timeNs, bytes);
    // Shard channels and CLUSTERSCAN cursors have a slot, but they are not keys.
    if (!entry.looksUpKeys && !entry.callsOthers) return;
    for (let k = 0; k < keys.count; k++) {
      const at = keys.positions[k];
      this.byCpu?.add(args.bytes, args.start(at), args.end(at), Math.ceil(timeNs / keys.count));
      this.byNetwork?.add(args.bytes, args.start(at), args.end(at), Math.floor(bytes / keys.count));
    }
  }
}

interface UsageSource {
  readonly statistics: InfoCommandStatistics;
  infoData(): Pick<InfoData, 'cpu'>;
}

export class HotKeys {
  isActive = false;
  /** The active or the last collection. */
  collection: Collection | null = null;
  readonly #clock: Clock;
  readonly #node: UsageSource;

  constructor(clock: Clock, node: UsageSource) {
    this.#clock = clock;
    this.#node = node;
  }

  start(options: CollectionOptions): void {
    this.collection = new Collection(options, Math.floor(this.#clock.wallMs()), this.usage());
    this.isActive = true;
  }

  stop(): void {
    if (this.collection !== null) this.collection.atEnd ??= this.usage();
    this.isActive = false;
  }

  /** Stops a collection whose duration has passed. */
  expire(): void {
    if (!this.isActive || this.collection === null) return;
    const { atStart, options } = this.collection;
    if (this.#clock.monotonicMs() - atStart.timeMs >= options.durationMs) this.stop();
  }

  /** Records a command that has run. */
  note(entry: CommandEntry, args: Arguments, timeNs: number, replyBytes: number): void {
    this.collection?.add(entry, args, timeNs, requestBytes(args) + replyBytes);
  }

  usage(): Usage {
    const { cpu } = this.#node.infoData();
    const { inputBytes, outputBytes } = this.#node.statistics;
    return {
      timeMs: this.#clock.monotonicMs(),
      userMs: 1000 * cpu.userSeconds,
      systemMs: 1000 * cpu.systemSeconds,
      networkBytes: inputBytes + outputBytes,
    };
  }
}

/** Returns the size of a command as a RESP array. */
function requestBytes(args: Arguments): number {
  let bytes = headerBytes(args.count);
  for (let i = 0; i < args.count; i++) bytes += headerBytes(args.length(i)) + args.length(i) + 2;
  return bytes;
}

/** A header has a type byte, the digits of a length, and CRLF. */
function headerBytes(length: number): number {
  let bytes = 4;
  for (let bound = 10; bound <= length; bound *= 10) bytes++;
  return bytes;
}

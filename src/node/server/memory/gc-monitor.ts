/**
 * Collects garbage before the process reaches its memory limit.
 *
 * The member's memory budget limits live data, but not garbage. V8 does not know the limit of the whole process, and
 * lets the heap and discarded buffers grow by tens of MiB before it collects them. While resident memory is close to
 * the limit, the member therefore forces a collection in four cases:
 * - Resident memory has grown since the last collection.
 * - Many connections have closed. Their buffers become garbage without any growth, and V8 may never collect them on an
 *   idle member.
 * - Little memory is free. These collections repeat at growing intervals.
 * - A request would otherwise be refused. This also applies far from the limit.
 *
 * In the last three cases, the member then returns the free pages of the C heap to the kernel. Otherwise it keeps those
 * pages, because a member under load needs them again at once. V8 also keeps the pages that its heap has once used,
 * for example for search results. The member returns those if little memory is free. V8 does not report them, and
 * the member's estimate can miss some, so it shrinks the heap regardless before it refuses a request.
 *
 * V8's young generation (the heap space for new objects) grows to 64 MiB under load, and V8 keeps its pages even if
 * it shrinks again. On a member with less than 1 GiB, its growth is therefore stopped early. If little memory is free,
 * such a member also returns those pages, and keeps the young generation small until it is far from its limit again.
 */
import { totalmem } from 'node:os';
import { getHeapSpaceStatistics, setFlagsFromString } from 'node:v8';
import { collectGarbage, shrinkHeap } from '#service/gc/collect.ts';
import { measureWithFixedFiles } from '#node/admin/resident.ts';
import { KernelMemory, kernelMemoryFile } from './kernel-memory.ts';

const MIB = 1024 * 1024;
/** Collections begin this far below the limit, or at three quarters of a small limit. */
const MARGIN_BYTES = 128 * MIB;
/** The growth that justifies another collection. It is less if the free memory would not last for it. */
const GROWTH_BYTES = 24 * MIB;
const MIN_GROWTH_BYTES = 8 * MIB;
/** Garbage must leave this much free, for a large command or a step of compaction. */
const RESERVE_BYTES = 64 * MIB;
/** With less than this part of the cgroup's limit free, collections are repeated without growth. */
const SCARCE_FRACTION = 0.2;
/** The fixed costs of closed connections that justify a collection: once a second, unless memory is scarce. */
const CLOSED_BYTES = 4 * MIB;
/** The free pages of V8's heap that justify shrinking the heap. */
const SHRINKABLE_BYTES = 16 * MIB;
const FIRST_REPEAT_MS = 1000;
const LONGEST_REPEAT_MS = 16_000;
/** Below this memory limit, the young generation stops growing when it has reached the following size. */
const SMALL_MEMBER_BYTES = 1024 * MIB;
const SMALL_YOUNG_BYTES = 12 * MIB;
const OVERSIZED_YOUNG_BYTES = 30 * MIB;
/** Mapped program files always count with their size in a new member, however many pages the kernel has dropped. */
const PROGRAM_BYTES = 56 * MIB;
/** The part of the program files that counts as free memory, because a member can run without it. */
const RECLAIMABLE_BYTES = 40 * MIB;
/** Reading the resident size takes a system call. */
const CHECK_EVERY_MS = 5;

type YoungGeneration = 'growing' | 'limited' | 'shrunk';

export class GcMonitor {
  /** The cgroup's limit less the memory of the process and the kernel, as of the last check; infinite without such a limit. */
  freeBytes = Number.POSITIVE_INFINITY;
  readonly #containerBytes = containerBytes() || Number.POSITIVE_INFINITY;
  readonly #kernel = new KernelMemory(this.#containerBytes < Infinity ? kernelMemoryFile() : null);
  readonly #thresholdBytes: number;
  /** The lowest resident size since the last collection. */
  #lowestBytes = 0;
  /** The resident size when the heap was last measured, or the lowest since then. */
  #measuredAtBytes = 0;
  /** The highest fixed costs of connections since the last collection. */
  #maxConnectionBytes = 0;
  /** The largest size since the heap was shrunk: of the old generation, and of the young one if that is limited. */
  #maxHeapBytes = 0;
  /** Finalizers can free native memory after a collection, so the next check trims again. */
  #trimsAgain = false;
  #checkedAtMs = 0;
  #collectedAtMs = 0;
  #repeatAfterMs = FIRST_REPEAT_MS;
  #young: YoungGeneration = 'growing';
  #hasShrunkYoung = false;
  readonly #limitsYoungGeneration: boolean;
  readonly #collect: () => void;
  readonly #shrink: () => void;
  readonly #trim: () => void;
  readonly #residentBytes: () => number;

  /**
   * @param memoryLimitBytes 0 for no limit.
   * @param trim returns the free pages of the C heap to the kernel.
   */
  constructor(
    memoryLimitBytes: number,
    trim: () => void,
    collect = collectGarbage,
    residentBytes = (): number => measureWithFixedFiles(PROGRAM_BYTES),
    shrink = shrinkHeap,
  ) {
    this.#residentBytes = residentBytes;
    this.#collect = collect;
    this.#shrink = shrink;
    this.#trim = trim;
    const limit = memoryLimitBytes || Number.POSITIVE_INFINITY;
    this.#limitsYoungGeneration = limit < SMALL_MEMBER_BYTES;
    this.#thresholdBytes = Math.max(limit - MARGIN_BYTES, limit * 0.75);
  }

  get socketBytes(): number {
    return this.#kernel.socketBytes;
  }

  /**
   * Call it often.
   *
   * @param connectionBytes the fixed costs of the open client connections.
   * @param isStarved a request needs more memory than is free.
   */
  check(nowMs: number, connectionBytes: number, isStarved: boolean): void {
    if (!isStarved && nowMs - this.#checkedAtMs < CHECK_EVERY_MS) return;
    this.#checkedAtMs = nowMs;
    this.#kernel.measure(nowMs);
    if (this.#trimsAgain) this.#trim();
    this.#trimsAgain = false;
    const residentBytes = this.#measure();
    if (residentBytes > this.#measuredAtBytes + MIB) {
      this.#measuredAtBytes = residentBytes;
      const youngBytes = this.#limitsYoungGeneration ? this.#limitYoungGeneration() : 0;
      const heapBytes = heapSpace('old_space').space_size + youngBytes;
      this.#maxHeapBytes = Math.max(this.#maxHeapBytes, heapBytes);
    }
    this.#measuredAtBytes = Math.min(this.#measuredAtBytes, residentBytes);
    this.#lowestBytes = Math.min(this.#lowestBytes, residentBytes);
    this.#maxConnectionBytes = Math.max(this.#maxConnectionBytes, connectionBytes);
    if (residentBytes < this.#thresholdBytes && !isStarved) {
      if (this.#young === 'shrunk') this.#setYoung('growing');
      return;
    }
    const spareBytes = (this.freeBytes - RESERVE_BYTES) / 2;
    const growthBytes = Math.max(MIN_GROWTH_BYTES, Math.min(GROWTH_BYTES, spareBytes));
    const hasGrown = residentBytes >= this.#lowestBytes + growthBytes;
    const isScarce = isStarved || this.freeBytes < this.#containerBytes * SCARCE_FRACTION;
    const elapsedMs = nowMs - this.#collectedAtMs;
    const isRepeatDue = isScarce && elapsedMs >= this.#repeatAfterMs;
    const haveClosed =
      connectionBytes <= this.#maxConnectionBytes - CLOSED_BYTES &&
      (isScarce || elapsedMs >= FIRST_REPEAT_MS);
    if (!hasGrown && !haveClosed && !isRepeatDue && !isStarved) return;
    this.#collect();
    if (isStarved || (isScarce && this.#isHeapSparse)) this.#shrinkHeap();
    if (isScarce || haveClosed) {
      this.#trim();
      this.#trimsAgain = true;
    }
    this.#maxConnectionBytes = connectionBytes;
    this.#collectedAtMs = nowMs;
    this.#repeatAfterMs =
      hasGrown || haveClosed
        ? FIRST_REPEAT_MS
        : Math.min(LONGEST_REPEAT_MS, 2 * this.#repeatAfterMs);
    this.#lowestBytes = this.#measure();
  }

  /** Updates {@link freeBytes} and returns the resident size, with the kernel's memory. */
  #measure(): number {
    const residentBytes = this.#residentBytes() + this.#kernel.totalBytes;
    this.freeBytes = this.#containerBytes - residentBytes + RECLAIMABLE_BYTES;
    return residentBytes;
  }

  get #isHeapSparse(): boolean {
    return this.#maxHeapBytes - heapSpace('old_space').space_used_size >= SHRINKABLE_BYTES;
  }

  #shrinkHeap(): void {
    this.#shrink();
    this.#maxHeapBytes = 0;
    if (this.#limitsYoungGeneration) this.#setYoung('shrunk');
  }

  /** Returns the size of the young generation. */
  #limitYoungGeneration(): number {
    const youngBytes = heapSpace('new_space').space_size;
    if (this.#young !== 'growing' || youngBytes < SMALL_YOUNG_BYTES) return youngBytes;
    // Loading the program or a snapshot can grow the young generation fully before the first check.
    if (youngBytes >= OVERSIZED_YOUNG_BYTES && !this.#hasShrunkYoung) {
      this.#hasShrunkYoung = true;
      this.#shrink();
      return 0;
    }
    this.#setYoung('limited');
    return youngBytes;
  }

  #setYoung(state: YoungGeneration): void {
    setFlagsFromString(`--semi-space-growth-factor=${state === 'growing' ? 2 : 1}`);
    this.#young = state;
  }
}

function heapSpace(name: string): { space_size: number; space_used_size: number } {
  const space = getHeapSpaceStatistics().find(({ space_name }) => space_name === name);
  return space ?? { space_size: 0, space_used_size: 0 };
}

/** The cgroup's memory limit; 0 if there is none. An unlimited cgroup reports a huge number. */
export function containerBytes(): number {
  const bytes = process.constrainedMemory();
  return bytes < totalmem() ? bytes : 0;
}

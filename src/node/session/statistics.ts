/**
 * Counts the commands that this member has run, for INFO and metrics. The arrays are indexed by command ID (see
 * `#protocol/acl/catalog.ts`), so counting costs one addition.
 */
import { latin1 } from '#base/bytes.ts';
import { causeOf, type MemoryCause } from '#protocol/resp/memory-causes.ts';
import { errorCode } from './checks.ts';
import { Latencies } from './latencies.ts';

/**
 * Redis' limit on distinct error codes, which guards against a flood of invented ones. Further codes count only toward
 * the total.
 */
const ERROR_CODES_MAX = 128;
/** Only a script's own error can be longer. */
const MAX_REFUSAL_BYTES = 512;
const CR = 13;

/** Upper bounds of the duration histogram in the metrics, in seconds. One more bucket holds longer durations. */
export const COMMAND_DURATION_BOUNDS_SECONDS: readonly number[] = [
  0.000005, 0.00001, 0.000025, 0.00005, 0.0001, 0.00025, 0.0005, 0.001, 0.0025, 0.01, 0.1, 1,
];

/**
 * The sampling interval, a power of two. The first calls of a command are all timed; later, one call represents this
 * many.
 */
const TIMED_EVERY = 16;

export class CommandStatistics {
  readonly calls: Float64Array;
  /** Rejected before they ran, for example for arity, permissions or routing. */
  readonly rejected: Float64Array;
  /** Ran and answered an error. */
  readonly failed: Float64Array;
  /** Total duration in microseconds, estimated from the timed calls. */
  readonly microseconds: Float64Array;
  readonly errors = new Map<string, number>();
  /** The errors for lack of memory. */
  readonly refusals = new Map<MemoryCause, number>();
  /** Indexed by command ID; created at the command's first call. */
  readonly #latencies: (Latencies | null)[];
  /** Commands that ran since the start. */
  processed = 0;
  inputBytes = 0;
  outputBytes = 0;
  /** The number of socket reads and writes. */
  reads = 0;
  writes = 0;
  /** Error replies since the start. */
  errorReplies = 0;
  /** Connections that were closed because they sent too much in one request, or left too much unread. */
  queryCuts = 0;
  replyCuts = 0;
  /** The number of event-loop iterations that had work, and their total duration, estimated by sampling. */
  turns = 0;
  turnMicroseconds = 0;

  /** @param commands number of command ids */
  constructor(commands: number) {
    this.calls = new Float64Array(commands);
    this.rejected = new Float64Array(commands);
    this.failed = new Float64Array(commands);
    this.microseconds = new Float64Array(commands);
    this.#latencies = Array.from({ length: commands }, () => null);
  }

  countInput(bytes: number): void {
    this.inputBytes += bytes;
    this.reads++;
  }

  countOutput(bytes: number): void {
    if (bytes === 0) return;
    this.outputBytes += bytes;
    this.writes++;
  }

  /**
   * Counts a call of command `id`. Returns the sampling weight if the call must be timed, or 0. With `always`, it is
   * always timed.
   */
  begin(id: number, always: boolean): number {
    this.processed++;
    const calls = ++this.calls[id];
    if (always || calls <= TIMED_EVERY) return 1;
    return (calls & (TIMED_EVERY - 1)) === 0 ? TIMED_EVERY : 0;
  }

  /** Reverts {@link begin} for a command that has blocked. It is counted when it replies. */
  blocked(id: number): void {
    this.processed--;
    this.calls[id]--;
  }

  /** Records a call of command `id` that took `durationMs` and represents `weight` calls. */
  observe(id: number, durationMs: number, weight: number): void {
    this.microseconds[id] += durationMs * 1000 * weight;
    const latencies = (this.#latencies[id] ??= new Latencies());
    latencies.add(durationMs, weight);
  }

  /** Counts an event-loop iteration. Returns true if the caller must time it and call {@link observeTurn}. */
  countTurn(): boolean {
    return (++this.turns & (TIMED_EVERY - 1)) === 0;
  }

  /** Records the duration of an iteration that {@link countTurn} sampled. */
  observeTurn(durationMs: number): void {
    this.turnMicroseconds += durationMs * 1000 * TIMED_EVERY;
  }

  /** Resets all counters (CONFIG RESETSTAT). */
  reset(): void {
    this.calls.fill(0);
    this.rejected.fill(0);
    this.failed.fill(0);
    this.microseconds.fill(0);
    this.#latencies.fill(null);
    this.errors.clear();
    this.refusals.clear();
    this.processed = 0;
    this.inputBytes = 0;
    this.outputBytes = 0;
    this.reads = 0;
    this.writes = 0;
    this.errorReplies = 0;
    this.queryCuts = 0;
    this.replyCuts = 0;
    this.turns = 0;
    this.turnMicroseconds = 0;
  }

  /** Returns the latency histogram of command `id`; null if it was never called. */
  latenciesOf(id: number): Latencies | null {
    return this.#latencies[id];
  }

  /**
   * Counts the error reply at `from` by its code (`WRONGTYPE`, `ERR`…), and a refusal for memory also by its cause.
   * @param change -1 for an error that was counted and is about to be counted again.
   */
  countError(bytes: Uint8Array, from: number, change: 1 | -1 = 1): void {
    const code = safeCode(errorCode(bytes, from));
    this.errorReplies += change;
    const known = this.errors.get(code);
    if (known !== undefined) this.errors.set(code, known + change);
    else if (change > 0 && this.errors.size < ERROR_CODES_MAX) this.errors.set(code, 1);
    if (code !== 'OOM' && code !== 'ERR' && code !== 'EXECABORT') return;
    const end = Math.min(bytes.indexOf(CR, from), from + MAX_REFUSAL_BYTES);
    const cause = causeOf(latin1(bytes, from, end));
    if (cause !== undefined) this.refusals.set(cause, (this.refusals.get(cause) ?? 0) + change);
  }
}

/** Scripts choose their error codes, which become INFO fields and metric labels: only harmless characters are kept. */
function safeCode(code: string): string {
  return code.replace(/[^\w.-]/g, '_');
}

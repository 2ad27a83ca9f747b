/**
 * Counters of what this member's sessions ran, for INFO and metrics. Indexed by the command's id (see
 * `#node/acl/catalog.ts`), so that counting costs an addition.
 */
import { Latencies } from './latencies.ts';

/** Redis' limit: more different error codes than this are counted together, against floods by made-up errors. */
const ERROR_CODES_MAX = 128;

/** Upper bounds of the duration buckets of metrics, in seconds; one more bucket holds what is above them. */
export const COMMAND_DURATION_BOUNDS_SECONDS: readonly number[] = [
  0.000005, 0.00001, 0.000025, 0.00005, 0.0001, 0.00025, 0.0005, 0.001, 0.0025, 0.01, 0.1, 1,
];

/** The first calls of a command are timed, then every so many (a power of two) one, which counts for all of them. */
const TIMED_EVERY = 16;

export class CommandStatistics {
  readonly calls: Float64Array;
  /** Refused before they ran: arity, rights, routing… */
  readonly rejected: Float64Array;
  /** Ran and answered an error. */
  readonly failed: Float64Array;
  /** Microseconds, of many calls estimated from those that are timed. */
  readonly microseconds: Float64Array;
  readonly errors = new Map<string, number>();
  /** By command id, from its first call on. */
  readonly #latencies: (Latencies | null)[];
  /** Commands that ran since the start. */
  processed = 0;
  inputBytes = 0;
  outputBytes = 0;
  /** Bouts of input, and of output, of one connection. */
  reads = 0;
  writes = 0;
  /** Error replies since the start. */
  errorReplies = 0;
  /** Connections that were closed because they sent too much in one request, or left too much unread. */
  queryCuts = 0;
  replyCuts = 0;
  /** Turns of the event loop that had something to do, and how long they took, estimated from some of them. */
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

  /** Command `id` runs. Returns for how many runs it is to be timed; 0: it is not, which `always` rules out. */
  begin(id: number, always: boolean): number {
    this.processed++;
    const calls = ++this.calls[id];
    if (always || calls <= TIMED_EVERY) return 1;
    return (calls & (TIMED_EVERY - 1)) === 0 ? TIMED_EVERY : 0;
  }

  /** Command `id`, which began, has blocked: it counts when it answers. */
  blocked(id: number): void {
    this.processed--;
    this.calls[id]--;
  }

  /** One run of command `id` took `durationMs` and stands for `weight` runs. */
  observe(id: number, durationMs: number, weight: number): void {
    this.microseconds[id] += durationMs * 1000 * weight;
    const latencies = (this.#latencies[id] ??= new Latencies());
    latencies.add(durationMs, weight);
  }

  /** A turn begins to end; true: say how long it took. */
  countTurn(): boolean {
    return (++this.turns & (TIMED_EVERY - 1)) === 0;
  }

  /** A turn of which {@link countTurn} wanted to know took so long. */
  observeTurn(durationMs: number): void {
    this.turnMicroseconds += durationMs * 1000 * TIMED_EVERY;
  }

  /** Everything goes back to 0 (CONFIG RESETSTAT). */
  reset(): void {
    this.calls.fill(0);
    this.rejected.fill(0);
    this.failed.fill(0);
    this.microseconds.fill(0);
    this.#latencies.fill(null);
    this.errors.clear();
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

  /** How long runs of command `id` took; null when there were none. */
  latenciesOf(id: number): Latencies | null {
    return this.#latencies[id];
  }

  /** Counts an error reply by its code (`WRONGTYPE`, `ERR`…). */
  countError(given: string): void {
    const code = safeCode(given);
    this.errorReplies++;
    const known = this.errors.get(code);
    if (known !== undefined) this.errors.set(code, known + 1);
    else if (this.errors.size < ERROR_CODES_MAX) this.errors.set(code, 1);
  }

  /** An error that was counted is about to be counted again. */
  uncountError(given: string): void {
    const code = safeCode(given);
    this.errorReplies--;
    const known = this.errors.get(code);
    if (known !== undefined) this.errors.set(code, known - 1);
  }
}

/** Scripts choose their error codes, which become INFO fields and metric labels: only harmless characters are kept. */
function safeCode(code: string): string {
  return code.replace(/[^\w.-]/g, '_');
}

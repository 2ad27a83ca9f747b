/**
 * Stores the entries of SLOWLOG: the most recent slow commands, newest first. Arguments are truncated, so each entry is
 * small.
 */
import { utf8 } from '#base/bytes.ts';
import type { CommandSpec } from '#node/commands/spec.ts';
import type { Arguments } from '#node/resp/arguments.ts';

/**
 * The maximum number of arguments stored per command. If there are more, the last one reports how many were omitted.
 */
const MOST_ARGUMENTS = 32;
/** The maximum number of bytes stored per argument. */
const MOST_BYTES = 128;

const REDACTED = utf8('(redacted)');

export interface SlowCommand {
  readonly id: number;
  /** Seconds since the Unix epoch. */
  readonly atSeconds: number;
  readonly microseconds: number;
  readonly words: readonly Uint8Array[];
  readonly address: string;
  readonly clientName: string;
}

export class SlowLog {
  /** Redis' `slowlog-max-len`. */
  mostEntries = 128;
  readonly #entries: SlowCommand[] = [];
  #nextId = 0;

  get length(): number {
    return this.#entries.length;
  }

  add(command: Omit<SlowCommand, 'id'>): void {
    this.#entries.unshift({ id: this.#nextId++, ...command });
    if (this.#entries.length > this.mostEntries) this.#entries.length = this.mostEntries;
  }

  /** Returns the newest `count` entries. */
  newest(count: number): readonly SlowCommand[] {
    return this.#entries.slice(0, count);
  }

  clear(): void {
    this.#entries.length = 0;
  }
}

/** Copies a command's arguments for logging, truncated and with secrets redacted. */
export function wordsOf(spec: Pick<CommandSpec, 'hides'>, args: Arguments): Uint8Array[] {
  const { count } = args;
  const words: Uint8Array[] = [];
  const kept = count > MOST_ARGUMENTS ? MOST_ARGUMENTS - 1 : count;
  for (let i = 0; i < kept; i++) words.push(wordOf(spec, args, i));
  if (kept < count) words.push(utf8(`... (${count - kept} more arguments)`));
  return words;
}

function wordOf({ hides }: Pick<CommandSpec, 'hides'>, args: Arguments, i: number): Uint8Array {
  if (hides?.(args, i) === true) return REDACTED;
  const [start, end] = [args.start(i), args.end(i)];
  if (end - start <= MOST_BYTES) return args.bytes.slice(start, end);
  const more = utf8(`... (${end - start - MOST_BYTES} more bytes)`);
  const word = new Uint8Array(MOST_BYTES + more.length);
  word.set(args.bytes.subarray(start, start + MOST_BYTES));
  word.set(more, MOST_BYTES);
  return word;
}

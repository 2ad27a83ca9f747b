/**
 * Stores the entries of SLOWLOG: the most recent slow commands, newest first. Arguments are truncated, so each entry is
 * small.
 */
import { utf8 } from '#base/bytes.ts';
import type { CommandSpec } from '#engine/commands/spec.ts';
import type { Arguments } from '#protocol/resp/arguments.ts';

/**
 * The maximum number of arguments stored per command. If there are more, the last one reports how many were omitted.
 */
const MAX_ARGUMENTS = 32;
/** The maximum number of bytes stored per argument. */
const MAX_ARGUMENT_BYTES = 128;

const REDACTED = utf8('(redacted)');

export interface SlowCommand {
  readonly id: number;
  /** Seconds since the Unix epoch. */
  readonly atSeconds: number;
  readonly microseconds: number;
  readonly argv: readonly Uint8Array[];
  readonly address: string;
  readonly clientName: string;
}

export class SlowLog {
  /** Redis' `slowlog-max-len`. */
  maxEntries = 128;
  readonly #entries: SlowCommand[] = [];
  #nextId = 0;

  get length(): number {
    return this.#entries.length;
  }

  add(command: Omit<SlowCommand, 'id'>): void {
    this.#entries.unshift({ id: this.#nextId++, ...command });
    if (this.#entries.length > this.maxEntries) this.#entries.length = this.maxEntries;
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
export function loggedArguments(spec: Pick<CommandSpec, 'hides'>, args: Arguments): Uint8Array[] {
  const { count } = args;
  const argv: Uint8Array[] = [];
  const kept = count > MAX_ARGUMENTS ? MAX_ARGUMENTS - 1 : count;
  for (let i = 0; i < kept; i++) argv.push(loggedArgument(spec, args, i));
  if (kept < count) argv.push(utf8(`... (${count - kept} more arguments)`));
  return argv;
}

function loggedArgument(
  { hides }: Pick<CommandSpec, 'hides'>,
  args: Arguments,
  i: number,
): Uint8Array {
  if (hides?.(args, i) === true) return REDACTED;
  const [start, end] = [args.start(i), args.end(i)];
  if (end - start <= MAX_ARGUMENT_BYTES) return args.bytes.slice(start, end);
  const more = utf8(`... (${end - start - MAX_ARGUMENT_BYTES} more bytes)`);
  const word = new Uint8Array(MAX_ARGUMENT_BYTES + more.length);
  word.set(args.bytes.subarray(start, start + MAX_ARGUMENT_BYTES));
  word.set(more, MAX_ARGUMENT_BYTES);
  return word;
}

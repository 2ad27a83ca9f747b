/** Parses the arguments of XREAD and XREADGROUP. Errors are detected in the same order as in Redis. */
import { timeoutArgument } from '#engine/commands/blocked-command.ts';
import type { CommandContext } from '#engine/commands/spec.ts';
import type { Arguments } from '#protocol/resp/arguments.ts';
import { ERRORS } from '#protocol/resp/errors.ts';
import { mayNameConsumer } from './consumers.ts';

/** Returns the index of the first key, or -1. A group or a consumer can be named `STREAMS`. */
export function firstStreamKey(args: Arguments): number {
  for (let at = 1; at + 1 < args.count; at++) {
    if (args.equalsIgnoreCase(at, 'STREAMS')) return at + 1;
    if (args.equalsIgnoreCase(at, 'GROUP')) at += 2;
  }
  return -1;
}

export type ReadForm = 'xread' | 'xread with +' | 'xreadgroup';

const UNBALANCED: Readonly<Record<ReadForm, string>> = {
  xread: ERRORS.unbalancedStreams('xread', "an ID or '$'"),
  'xread with +': ERRORS.unbalancedStreams('xread', "an ID, '+', or '$'"),
  xreadgroup: ERRORS.unbalancedStreams('xreadgroup', "an ID or '>'"),
};

export class ReadOptions {
  form: ReadForm = 'xread';
  /** The argument index of the group name, which the consumer name follows. 0 if there is no group. */
  groupAt = 0;
  /** NOACK: delivered entries are acknowledged immediately. */
  acknowledged = false;
  /** The maximum number of entries per stream. */
  maxEntries = Number.MAX_SAFE_INTEGER;
  /** The BLOCK timeout. 0 means no timeout; -1 means that BLOCK was not given. */
  timeoutMs = -1;
  /** The argument index of the first key. The IDs begin `streamCount` arguments later. */
  keysAt = 0;
  streamCount = 0;

  /** Parses all arguments. Writes an error and returns false if they are invalid. */
  read(context: CommandContext, form: ReadForm): boolean {
    const { args, reply } = context;
    const forGroup = form === 'xreadgroup';
    this.form = form;
    this.groupAt = 0;
    this.acknowledged = false;
    this.maxEntries = Number.MAX_SAFE_INTEGER;
    this.timeoutMs = -1;
    this.keysAt = 0;
    for (let at = 1; this.keysAt === 0;) {
      if (at >= args.count) {
        reply.error(ERRORS.syntax);
        return false;
      }
      at = this.#readOption(context, at, forGroup);
      if (at < 0) return false;
    }
    if (!forGroup || this.groupAt > 0) return true;
    reply.error(ERRORS.groupMissing);
    return false;
  }

  /** Parses the option at `at`. Returns the index of the next option, or -1 after an error. */
  #readOption(context: CommandContext, at: number, forGroup: boolean): number {
    const { args } = context;
    const more = args.count - at - 1;
    if (more > 0 && args.equalsIgnoreCase(at, 'BLOCK')) {
      const timeoutMs = timeoutArgument(context, args, at + 1);
      if (timeoutMs === undefined) return -1;
      this.timeoutMs = timeoutMs;
      return at + 2;
    }
    if (more > 0 && args.equalsIgnoreCase(at, 'COUNT')) {
      const count = args.clampedInteger(at + 1);
      if (count === undefined) return refuse(context, ERRORS.notInteger);
      this.maxEntries = count > 0 ? count : Number.MAX_SAFE_INTEGER;
      return at + 2;
    }
    if (more > 0 && args.equalsIgnoreCase(at, 'STREAMS')) {
      if (more % 2 !== 0) return refuse(context, UNBALANCED[this.form]);
      this.keysAt = at + 1;
      this.streamCount = more / 2;
      return args.count;
    }
    if (more > 1 && args.equalsIgnoreCase(at, 'GROUP')) {
      if (!forGroup) return refuse(context, ERRORS.onlyForGroups('GROUP'));
      if (!mayNameConsumer(context, at + 2)) return -1;
      this.groupAt = at + 1;
      return at + 3;
    }
    if (!args.equalsIgnoreCase(at, 'NOACK')) return refuse(context, ERRORS.syntax);
    if (!forGroup) return refuse(context, ERRORS.onlyForGroups('NOACK'));
    this.acknowledged = true;
    return at + 1;
  }
}

function refuse({ reply }: CommandContext, error: string): -1 {
  reply.error(error);
  return -1;
}

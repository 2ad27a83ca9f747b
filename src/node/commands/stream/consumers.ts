/** The consumer that a command is about, which is made when it is not there. */
import type { CommandContext } from '#node/commands/spec.ts';
import { raise } from '#node/commands/notify.ts';

/** Goes to the consumer that argument `nameAt` names, in the group gone to of the key of argument `keyAt`. */
export function useConsumer(context: CommandContext, keyAt: number, nameAt: number): void {
  const { args, keyspace } = context;
  const groups = keyspace.streamGroups;
  const { bytes } = args;
  const start = args.start(nameAt);
  const end = args.end(nameAt);
  const [keyStart, keyEnd] = [args.start(keyAt), args.end(keyAt)];
  const { nowMs } = keyspace;
  if (groups.createConsumer(bytes, keyStart, keyEnd, bytes, start, end, nowMs)) {
    raise(context, 'xgroup-createconsumer', keyAt);
  } else {
    groups.sawConsumer(nowMs);
  }
}

/** Size of the effect that moves one entry, besides the names of key, group and consumer. */
const EFFECT_BYTES = 48;

/**
 * How many pending entries one command may claim, redeliver or acknowledge within the limit on its effects.
 * @param groupAt the argument that names the group; the consumer's name follows
 */
export function mostMoved(
  { args, keyspace, session }: CommandContext,
  keyAt: number,
  groupAt: number,
): number {
  const nameBytes = args.length(keyAt) + args.length(groupAt) + args.length(groupAt + 1);
  return Math.max(
    1,
    Math.floor((session.limits.writeBytes - keyspace.effects.length) / (nameBytes + EFFECT_BYTES)),
  );
}

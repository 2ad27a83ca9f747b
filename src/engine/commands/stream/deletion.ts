/**
 * The arguments of XDELEX and XACKDEL, and their policies for an entry that consumer groups still refer to: KEEPREF
 * deletes the entry and leaves it pending, DELREF also removes it from all pending lists, and ACKED deletes it only if
 * every group has read and acknowledged it.
 */
import { mayWrite } from '#engine/commands/memory-limits.ts';
import type { ArgumentDoc, CommandContext } from '#engine/commands/spec.ts';
import { StreamId } from '#storage/data/stream/id.ts';
import { ERRORS } from '#protocol/resp/errors.ts';
import { parseId, readId } from './id-argument.ts';

export const POLICIES = ['KEEPREF', 'DELREF', 'ACKED'] as const;
export type Policy = (typeof POLICIES)[number];

/** The replies for one ID. */
export const NO_ENTRY = -1;
export const DELETED = 1;
export const STILL_REFERENCED = 2;

/** The size of the effect that deletes or acknowledges one entry, excluding the key and the group name. */
export const EFFECT_BYTES = 32;
/** ACKED and DELREF look up every ID in every group. This limits the lookups of one command. */
export const MAX_LOOKUPS = 4_000_000;

/** Applies a policy to the groups of the open stream. Returns false if the entry must not be deleted. */
function releaseEntry(
  { args, keyspace }: CommandContext,
  policy: Policy | null,
  id: StreamId,
): boolean {
  const groups = keyspace.streamGroups;
  const { bytes } = args;
  if (policy === 'DELREF') {
    for (let more = groups.first(); more; more = groups.next()) {
      groups.acknowledge(bytes, args.start(1), args.end(1), id);
    }
  } else if (policy === 'ACKED') {
    for (let more = groups.first(); more; more = groups.next()) {
      if (groups.lastDeliveredId.compare(id) < 0) return false;
      const isPending = groups.seekPending(id, false) && groups.pendingId.compare(id) === 0;
      if (isPending) return false;
    }
  }
  return true;
}

/** One instance is reused for each command. Argument 1 is the key. */
export class Deletion {
  /** The ID that {@link select} parsed last. */
  readonly id = new StreamId();
  idCount = 0;
  #idsAt = 0;
  #policy: Policy | null = null;

  /** Parses the arguments from `from` onward, except the IDs. Writes an error and returns false if they are invalid. */
  read(context: CommandContext, from: number): boolean {
    const error = this.#findError(context, from);
    if (error !== null) context.reply.error(error);
    return error === null;
  }

  /** Writes the reply for a missing stream or group. */
  replyNoEntries({ reply }: CommandContext): void {
    reply.array(this.idCount);
    for (let i = 0; i < this.idCount; i++) reply.integer(NO_ENTRY);
  }

  /**
   * Validates the IDs and checks the command's limits for the open stream, so that errors are found before anything
   * changes. Deselects the current group. Writes an error and returns false if the command may not run.
   * @param groupBytes the length of the name of the group that acknowledges the entries, or 0.
   */
  check(context: CommandContext, groupBytes: number): boolean {
    const { keyspace, reply } = context;
    const groups = keyspace.streamGroups;
    for (let i = 0; i < this.idCount; i++) {
      if (!readId(context, this.#idsAt + i, this.id)) return false;
    }
    // The limit on the request already bounds the effects of the IDs themselves.
    let effectBytes = this.idCount * groupBytes;
    const visitsGroups = this.#policy === 'ACKED' || this.#policy === 'DELREF';
    if (visitsGroups && this.idCount * groups.count > MAX_LOOKUPS) {
      reply.error(ERRORS.tooManyGroupLookups(MAX_LOOKUPS));
      return false;
    }
    for (let more = this.#policy === 'DELREF' && groups.first(); more; more = groups.next()) {
      const nameBytes = groups.name.end - groups.name.start;
      effectBytes += Math.min(this.idCount, groups.pendingCount) * (EFFECT_BYTES + nameBytes);
    }
    return mayWrite(context, 0, effectBytes);
  }

  /** Parses ID number `i` into {@link id}. */
  select({ args }: CommandContext, i: number): void {
    parseId(args, this.#idsAt + i, this.id);
  }

  /** Applies the policy to the selected ID in the open stream, and returns the result. Deselects the current group. */
  delete(context: CommandContext): number {
    const { args, keyspace } = context;
    const { bytes } = args;
    if (!releaseEntry(context, this.#policy, this.id)) return STILL_REFERENCED;
    return keyspace.streams.delete(bytes, args.start(1), args.end(1), this.id) ? DELETED : NO_ENTRY;
  }

  #findError({ args }: CommandContext, from: number): string | null {
    this.#policy = null;
    this.#idsAt = 0;
    for (let at = from; at < args.count;) {
      if (at + 1 < args.count && args.equalsIgnoreCase(at, 'IDS')) {
        this.idCount = args.clampedInteger(at + 1) ?? 0;
        this.#idsAt = at + 2;
        if (this.idCount < 1) return ERRORS.idCountNotPositive;
        at = this.#idsAt + this.idCount;
        if (at > args.count) return ERRORS.idCountMismatch;
        continue;
      }
      if (this.#policy !== null) return ERRORS.syntax;
      for (const policy of POLICIES) if (args.equalsIgnoreCase(at, policy)) this.#policy = policy;
      if (this.#policy === null) return ERRORS.syntax;
      at++;
    }
    return this.#idsAt === 0 ? ERRORS.idsMissing : null;
  }
}

/** The policy, for COMMAND DOCS. */
export const POLICY_ARGUMENT: ArgumentDoc = {
  name: 'condition',
  type: 'oneof',
  flags: ['optional'],
  arguments: POLICIES.map((token) => ({ name: token.toLowerCase(), type: 'pure-token', token })),
};

/** The policy and the IDs, for COMMAND DOCS. */
export const DELETION_ARGUMENTS: readonly ArgumentDoc[] = [
  POLICY_ARGUMENT,
  {
    name: 'ids',
    type: 'block',
    token: 'IDS',
    arguments: [
      { name: 'numids', type: 'integer' },
      { name: 'id', type: 'string', flags: ['multiple'] },
    ],
  },
];

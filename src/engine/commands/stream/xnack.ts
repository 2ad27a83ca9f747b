/** Implements XNACK, which releases pending entries so that any consumer can claim them at once. */
import { MAX_DELIVERY_COUNT, RELEASED_OWNER } from '#storage/data/stream/delivery.ts';
import { KEY, oneKey, optionalToken, pureToken, streamCommand } from '#engine/commands/define.ts';
import { mayGrow, mayWrite } from '#engine/commands/memory-limits.ts';
import type { CommandContext } from '#engine/commands/spec.ts';
import { StreamId } from '#storage/data/stream/id.ts';
import type { Arguments } from '#protocol/resp/arguments.ts';
import { ERRORS } from '#protocol/resp/errors.ts';
import { parseId, readId } from './id-argument.ts';
import { findGroupOfKey } from './replies.ts';

const MODES = ['SILENT', 'FAIL', 'FATAL'] as const;
/** The size of the effect that releases one entry, excluding the key and the group name. */
const EFFECT_BYTES = 48 + RELEASED_OWNER.length;

/** One instance is reused for each command. */
class ReleaseOptions {
  mode: (typeof MODES)[number] | null = null;
  idsAt = 0;
  idCount = 0;
  /** Also release entries of the stream that are not pending. */
  force = false;
  /** The delivery count to record, or -1 if the mode determines it. */
  retryCount = -1;

  /** Parses the arguments after the group, except the IDs. Returns the error, or null if they are valid. */
  read(args: Arguments): string | null {
    this.mode = null;
    this.idsAt = 0;
    this.force = false;
    this.retryCount = -1;
    for (const mode of MODES) if (args.equalsIgnoreCase(3, mode)) this.mode = mode;
    if (this.mode === null) return ERRORS.releaseMode;
    for (let at = 4; at < args.count; at++) {
      const hasValue = at + 1 < args.count;
      if (hasValue && args.equalsIgnoreCase(at, 'IDS')) {
        this.idCount = args.clampedInteger(at + 1) ?? 0;
        this.idsAt = at + 2;
        if (this.idCount < 1) return ERRORS.releaseCountNotPositive;
        at += 1 + this.idCount;
        if (at >= args.count) return ERRORS.releaseCountMismatch;
      } else if (hasValue && args.equalsIgnoreCase(at, 'RETRYCOUNT')) {
        const count = args.clampedInteger(++at);
        if (count === undefined) return ERRORS.notInteger;
        if (count < 0) return ERRORS.releaseRetryCount;
        this.retryCount = Math.min(count, MAX_DELIVERY_COUNT);
      } else if (args.equalsIgnoreCase(at, 'FORCE')) {
        this.force = true;
      } else {
        return ERRORS.releaseOption(args.text(at).split('\0', 1)[0]);
      }
    }
    return this.idsAt === 0 ? ERRORS.releaseIdsMissing : null;
  }

  deliveryCountAfter(count: number): number {
    if (this.retryCount >= 0) return this.retryCount;
    if (this.mode === 'FATAL' || count === MAX_DELIVERY_COUNT) return MAX_DELIVERY_COUNT;
    return this.mode === 'SILENT' ? Math.max(0, count - 1) : count;
  }
}

const options = new ReleaseOptions();
const id = new StreamId();

function run(context: CommandContext): void {
  const { args, keyspace, reply } = context;
  if (!findGroupOfKey(context)) return;
  const error = options.read(args);
  if (error !== null) {
    reply.error(error);
    return;
  }
  const { idsAt, idCount } = options;
  for (let i = 0; i < idCount; i++) if (!readId(context, idsAt + i, id)) return;
  const nameBytes = args.length(2);
  if (!mayGrow(context) || !mayWrite(context, 0, idCount * (nameBytes + EFFECT_BYTES))) return;
  const { streams, streamGroups: groups } = keyspace;
  let released = 0;
  for (let i = 0; i < idCount; i++) {
    parseId(args, idsAt + i, id);
    const isPending = groups.seekPending(id, false) && groups.pendingId.compare(id) === 0;
    if (!isPending && !(options.force && streams.find(id))) continue;
    const deliveryCount = options.deliveryCountAfter(isPending ? groups.deliveryCount : 0);
    groups.release(args.bytes, args.start(1), args.end(1), id, deliveryCount);
    released++;
  }
  reply.integer(released);
}

export const xnack = streamCommand({
  name: 'xnack',
  arity: -7,
  since: '8.8.0',
  summary:
    'Releases pending entries from their consumers, so that any consumer can claim them at once.',
  complexity: 'O(log(N)) per ID, N = pending entries',
  flags: ['write', 'fast'],
  keys: [oneKey(1, ['RW', 'update'])],
  arguments: [
    KEY,
    { name: 'group', type: 'string' },
    { name: 'mode', type: 'oneof', arguments: MODES.map((mode) => pureToken(mode)) },
    {
      name: 'ids',
      type: 'block',
      token: 'IDS',
      arguments: [
        { name: 'numids', type: 'integer' },
        { name: 'id', type: 'string', flags: ['multiple'] },
      ],
    },
    { name: 'count', type: 'integer', token: 'RETRYCOUNT', flags: ['optional'] },
    optionalToken('FORCE'),
  ],
  run,
});

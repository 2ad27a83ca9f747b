/** Declares `status.follow`, and the constants of the commands `promote` and `demote`. */
import { timestamp } from '#api/schema/blocks.ts';
import { choice, flag, integer, list, object, required, text } from '#api/schema/schema.ts';
import type { ValueOf } from '#api/schema/schema.ts';

/** The argument of the annotation `holdfast.dev/promote` that skips the cutover check. */
export const FORCE = 'force';
/** The argument that first makes writes to a Redis source fail. */
export const FENCE = 'fence';
/** The argument that leaves a Redis source writable. By default, it is fenced once it is idle. */
export const NO_FENCE = 'no-fence';
/** The value of `fence` if the source may be fenced, but the nodes and their previous settings are unknown. */
export const UNKNOWN_FENCE = 'restore min-replicas-to-write on each node with CONFIG SET';
/** The code of the warning that a promotion makes a shard evict keys or refuse writes. */
export const NO_ROOM = 'NoRoomToPromote';
/** A promotion or demotion that cannot begin within this time is refused. */
export const REQUEST_TIMEOUT_MS = 60_000;

export const FOLLOW_LIMITS = { findings: 50, streams: 1000, word: 128, message: 1024 } as const;

const word = { maxLength: FOLLOW_LIMITS.word };
const problemFields = {
  code: required(text('A machine-readable name of the problem.', word)),
  message: required(text('The problem and its fix.', { maxLength: FOLLOW_LIMITS.message })),
};

const stream = object('The changes of one source shard.', {
  name: required(text('The name of the stream.', word)),
  offset: required(
    integer('The replication offset or log index that all shards have committed.', { minimum: 0 }),
  ),
  time: required(timestamp('The cluster has all writes that the source made before this time.')),
});

const finding = object('A finding.', {
  severity: required(choice('An error prevents the start.', ['error', 'warning'])),
  ...problemFields,
});

export const followStatus = object('The state of following. It is kept after the promotion.', {
  phase: required(
    choice('The current step. demoted: the cluster waits for the promotion of its standby.', [
      'checking',
      'copying',
      'following',
      'stopped',
      'promoting',
      'promoted',
      'demoting',
      'demoted',
    ]),
  ),
  epoch: required(integer('Numbers the periods in which the cluster follows.', { minimum: 1 })),
  source: text('The database that is followed.', { maxLength: 300 }),
  progressPercentage: integer('The progress of the initial copy, in percent.', {
    minimum: 0,
    maximum: 100,
  }),
  lagSeconds: integer('The age of the oldest stream time at observedAt.', { minimum: 0 }),
  observedAt: timestamp('The time of lagSeconds and streams, which are updated every 10 seconds.'),
  findings: list(
    'The results of the preflight check, and a warning if a shard lacks memory for the promotion.',
    finding,
    FOLLOW_LIMITS.findings,
  ),
  streams: list(
    'The positions in the source. After a promotion they are final: later writes of the source are missing.',
    stream,
    FOLLOW_LIMITS.streams,
  ),
  stopReason: object('The reason that following has stopped permanently.', {
    ...problemFields,
    inconsistent: required(flag('Whether the data may match no state that the source ever had.')),
  }),
  fence: text(
    'Present while the Redis source is fenced: the commands that make it writable again.',
    {
      maxLength: FOLLOW_LIMITS.message,
    },
  ),
  request: object('The requested promotion or demotion that has not ended.', {
    name: required(choice('The name of the operation.', ['promote', 'demote'])),
    token: required(text('The token from the annotation.', word)),
    time: required(timestamp('The time when the request was first observed.')),
    waitingFor: text('The reason that it has not begun.', { maxLength: FOLLOW_LIMITS.message }),
  }),
  promotion: object('The promotion, which is recorded before it begins.', {
    time: required(timestamp('The time when it began.')),
    forced: required(flag('Whether it began without proof that the cluster had all writes.')),
    switchoverToken: text('The token that the demoted source published.', { maxLength: 1024 }),
    peerToken: text(
      'After a forced promotion during a switchover: the ID and epoch of the other cluster.',
      {
        maxLength: 1024,
      },
    ),
  }),
  unverified: flag('True after a forced promotion until the switchover record has been checked.'),
  split: text('Present while the other cluster of a switchover is writable too: the fix.', {
    maxLength: FOLLOW_LIMITS.message,
  }),
});

export type FollowStatus = ValueOf<typeof followStatus>;
export type FollowPhase = FollowStatus['phase'];

/** Defines the validation rules of `spec.follow`, in the same form as memorycluster-rules.ts. */
import { locationCount, locationCountCel } from '#api/backups.ts';
import type { MemoryClusterSpec } from '#api/memorycluster.ts';
import { orEmpty, rule } from '#api/schema/rules.ts';
import type { Rule } from '#api/schema/rules.ts';

const LOCATION = 'self.follow.archive.backups';

export const followRules: readonly Rule<MemoryClusterSpec>[] = [
  rule({
    id: 'S24',
    name: 'OneSource',
    field: 'follow',
    cel: '!has(self.follow) || has(self.follow.redis) != has(self.follow.archive)',
    message: 'follow must set exactly one of redis and archive',
    check: ({ follow }) =>
      follow === undefined || (follow.redis === undefined) !== (follow.archive === undefined),
  }),
  rule({
    id: 'S24',
    name: 'OneSourceLocation',
    field: 'follow',
    cel: `!has(self.follow) || !has(self.follow.archive) || !has(${LOCATION}) || ${locationCountCel(LOCATION)} <= 1`,
    message: 'follow.archive.backups must set only one of volumeClaim, s3, gcs and azure',
    check: ({ follow }) =>
      follow?.archive === undefined || locationCount(follow.archive.backups) <= 1,
  }),
  // A restored cluster may set `follow.archive`, because it can be demoted later.
  rule({
    id: 'S24',
    name: 'FollowOrRestore',
    field: 'follow',
    cel: `!has(self.follow) || !has(self.follow.redis) || (!has(self.restoreFrom) && ${orEmpty('self', ['snapshotName'])} == '')`,
    message: 'follow.redis cannot be combined with restoreFrom or snapshotName',
    check: ({ follow, restoreFrom, snapshotName }) =>
      follow?.redis === undefined || (restoreFrom === undefined && snapshotName === ''),
  }),
];

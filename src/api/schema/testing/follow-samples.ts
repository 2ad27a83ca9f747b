/** Lists the samples of rule-samples.ts that concern `spec.follow`. */
import { BUCKET, type RuleSample, type Spec } from './valid-samples.ts';

const redis = { host: 'redis' };
const archive = { clusterName: 'shop' };
const TWO_LOCATIONS = { ...archive, backups: { s3: BUCKET, volumeClaim: { name: 'a' } } };

export const FOLLOW_SAMPLES: readonly RuleSample[] = [
  follows('a Redis', { follow: { redis } }, null),
  follows('an archive after a restore', { follow: { archive }, snapshotName: 'a' }, null),
  follows('two sources', { follow: { redis, archive } }, 'S24 OneSource'),
  follows('two locations', { follow: { archive: TWO_LOCATIONS } }, 'S24 OneSourceLocation'),
  follows(
    'a Redis after a restore',
    { follow: { redis }, snapshotName: 'a' },
    'S24 FollowOrRestore',
  ),
];

function follows(what: string, spec: Spec, refusedBy: string | null): RuleSample {
  const field = refusedBy === null ? {} : { field: 'spec.follow' };
  return {
    title: `a cluster that follows ${what}`,
    kind: 'MemoryCluster',
    spec,
    refusedBy,
    ...field,
  };
}

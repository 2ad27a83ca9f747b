import { expect, test } from 'vitest';
import { plan } from '#operator/controllers/memorycluster/plan.ts';
import { NO_BACKUP_JOB } from '#operator/controllers/backup-job/backup-jobs.ts';
import {
  created,
  NOW,
  reasonOf,
} from '#operator/controllers/memorycluster/testing/observations.ts';

const backups = { s3: { bucket: 'backups' }, encryption: { secretName: 'key' } };

test.each([
  ['restore', { restoreFrom: { backups, manifest: 'shop/id/monday.json' } }],
  ['standby', { follow: { archive: { clusterName: 'source', backups } } }],
])('a %s of encrypted data starts only if the spec decides about its volumes', (_, source) => {
  const outcome = (encryption: object) => {
    const observed = created({ spec: { ...source, storage: { encryption } } });
    const origin = observed.cluster.ok ? observed.cluster.value.spec.restoreFrom : undefined;
    const restore = origin
      ? { origin, problem: '', backupJob: NO_BACKUP_JOB, hasBackupJob: false }
      : null;
    const { status, actions } = plan({ ...observed, restore }, NOW);
    return [reasonOf(status, 'Accepted') === 'EncryptionRequired', actions.length === 0];
  };
  expect(outcome({})).toEqual([true, true]);
  expect(outcome({ secretName: 'key' })).toEqual([false, false]);
  expect(outcome({ plaintext: true })).toEqual([false, false]);
});

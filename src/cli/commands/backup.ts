/** `holdfast backup CLUSTER`: creates a Snapshot of a cluster on Kubernetes. */
import { KUBE_OPTIONS, oneCluster, withKube } from '#cli/kube.ts';
import { readTarget, TARGET_OPTIONS, TIME_HELP } from '#cli/recovery-flags.ts';
import type { Subcommand } from '#cli/subcommand.ts';
import { follow, readWaitOptions, WAIT_OPTIONS } from '#cli/waiting.ts';
import { createBackup } from '#management/backup.ts';
import { targetSpec } from '#management/model/recovery/target.ts';
import { localBackup, readBackupName } from './local-backups/backups.ts';

export const backup: Subcommand = {
  group: 'backup',
  summary: 'Back up a cluster on Kubernetes or on this machine',
  synopsis: 'backup CLUSTER [--name NAME] [--verify] [--at TIME]',
  description: [
    'Create a Snapshot of a cluster on Kubernetes and wait until it is complete. The backup is stored in the backup location of the cluster (`spec.backups`).',
    'With `--at` or `--before-flush`, the backup is built from the log archive (`spec.pointInTimeRecovery`).',
    TIME_HELP,
  ],
  examples: ['backup shop --name monday --verify', 'backup shop --at 30m'],
  options: {
    ...KUBE_OPTIONS,
    name: {
      type: 'string',
      value: 'NAME',
      help: 'The name of the Snapshot.',
      fallback: 'the cluster name and the current time',
    },
    verify: { type: 'boolean', help: 'Also read the backup back and wait until it is verified.' },
    ...TARGET_OPTIONS,
    ...WAIT_OPTIONS,
  },
  local: { form: localBackup, minOperands: 2 },
  async run(options, operands) {
    const clusterName = oneCluster('backup', operands);
    const name = readBackupName(options, `${clusterName}-`);
    const waiting = readWaitOptions(options);
    const target = readTarget(options);
    const spec = {
      clusterName,
      verify: options['verify'] === true,
      ...(target && targetSpec(target)),
    };
    await withKube(options, async (kube) => {
      const snapshot = await createBackup(kube, name, spec);
      await follow(kube, 'Snapshot', snapshot, waiting);
    });
  },
};

/** `holdfast backup CLUSTER`: creates a Snapshot of a cluster on Kubernetes. */
import { KUBE_OPTIONS, oneCluster, withKube } from '#cli/kube.ts';
import type { Subcommand } from '#cli/subcommand.ts';
import { follow, readWaitOptions, WAIT_OPTIONS } from '#cli/waiting.ts';
import { createBackup } from '#management/backup.ts';
import { localBackup, readBackupName } from './local-backups.ts';

export const backup: Subcommand = {
  group: 'backup',
  summary: 'Back up a cluster on Kubernetes or on this machine',
  synopsis: 'backup CLUSTER [--name NAME] [--verify] [--no-wait]',
  description: [
    'Create a Snapshot of a cluster on Kubernetes and wait until it is complete. The backup is stored in the backup location of the cluster (`spec.backups`).',
  ],
  examples: ['backup shop --name monday --verify'],
  options: {
    ...KUBE_OPTIONS,
    name: {
      type: 'string',
      value: 'NAME',
      help: 'The name of the Snapshot.',
      fallback: 'the cluster name and the current time',
    },
    verify: { type: 'boolean', help: 'Also read the backup back and wait until it is verified.' },
    ...WAIT_OPTIONS,
  },
  local: { form: localBackup, minOperands: 2 },
  async run(options, operands) {
    const clusterName = oneCluster('backup', operands);
    const name = readBackupName(options, `${clusterName}-`);
    const waiting = readWaitOptions(options);
    await withKube(options, async (kube) => {
      const snapshot = await createBackup(kube, clusterName, name, options['verify'] === true);
      await follow(kube, 'Snapshot', snapshot, waiting);
    });
  },
};

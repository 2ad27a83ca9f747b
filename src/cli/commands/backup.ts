/** `holdfast backup CLUSTER`: creates a Snapshot of a cluster on Kubernetes. */
import { API_VERSION } from '#api/kinds.ts';
import { fieldAt } from '#kube/object.ts';
import { createNew, findCluster, KUBE_OPTIONS, oneCluster, withKube } from '#cli/kube.ts';
import { localBackup, readBackupName } from './local-backups.ts';
import { type Verb, VerbError } from '#cli/verb.ts';
import { follow, readWaiting, WAIT_OPTIONS } from '#cli/waiting.ts';
import { backupProgress } from '#cli/words/progress.ts';

export const backup: Verb = {
  synopsis: 'backup CLUSTER [--name NAME] [--verify] [--no-wait]',
  help: `backup CLUSTER makes a Snapshot of a cluster on Kubernetes, where its spec.backups says, and waits until it is complete.

  --name NAME      of the Snapshot (default: the cluster and the time)
  --verify         has it read back, and waits for that, too
  --timeout TIME   how long it waits, as 90s, 10m or 2h (default: 1h)
`,
  options: {
    ...KUBE_OPTIONS,
    ...WAIT_OPTIONS,
    name: { type: 'string' },
    verify: { type: 'boolean' },
  },
  local: { verb: localBackup, leastOperands: 2 },
  async run(options, operands) {
    const clusterName = oneCluster('backup', operands);
    const name = readBackupName(options, `${clusterName}-`);
    const waiting = readWaiting(options);
    await withKube(options, async (kube) => {
      if (fieldAt(await findCluster(kube, clusterName), 'spec', 'suspend') === true) {
        throw new VerbError(
          `${clusterName} is suspended, but a backup needs running members: set spec.suspend to false`,
        );
      }
      const snapshot = {
        apiVersion: API_VERSION,
        kind: 'Snapshot',
        metadata: { name, namespace: kube.namespace },
        spec: { clusterName, verify: options['verify'] === true },
      };
      await follow(kube, 'Snapshot', await createNew(kube, snapshot), backupProgress, waiting);
    });
  },
};

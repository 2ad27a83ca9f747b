/**
 * Searches a cluster's log archive in a temporary Job, because the store may be reachable only inside Kubernetes. The
 * caller creates the Job, so a search needs the permissions that also give access to the backups.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import {
  COMPANION_CONFIG_FILE,
  archiverName,
  companionPolicyName,
  CONTAINERS,
  LABELS,
} from '#api/names.ts';
import type { HistoryTask } from '#protocol/backup/archive-tasks.ts';
import type { ArchiverConfig } from '#protocol/backup/archiver.ts';
import { ApiError, isForbidden, isNotFound } from '#kube/errors.ts';
import { fieldAt, itemNamed, type KubeObject, listAt, numberAt, stringAt } from '#kube/object.ts';
import { ManagementError } from '#management/errors.ts';
import { createNew, type Kube, tryRead } from '#management/kube.ts';
import { linesIn } from '#management/logs.ts';
import { describeApiFailure } from '#management/model/api-failure.ts';
import { podView } from '#management/model/pods.ts';
import type { HistoryQuery, HistoryReport } from '#management/model/recovery/history.ts';
import {
  historyJob,
  historyPolicy,
  historySecret,
} from '#management/model/recovery/history-job.ts';

const POLL_INTERVAL_MS = 500;
const START_TIMEOUT_MS = 180_000;
/** The report is the last line, but container runtimes store a long line as several lines of 16 KiB. */
const LOG_LINES = 200;

interface Archiver {
  readonly deployment: KubeObject;
  readonly policy: KubeObject;
  readonly config: ArchiverConfig;
}

export async function searchHistory(
  kube: Kube,
  cluster: KubeObject,
  query: HistoryQuery,
  signal: AbortSignal,
): Promise<HistoryReport> {
  const { name } = cluster.metadata;
  try {
    const archiver = await readArchiver(kube, cluster);
    const { store, encryptionKeyFile } = archiver.config;
    const source = {
      cluster: name,
      clusterId: query.clusterId || archiver.config.cluster.clusterId,
    };
    const task: HistoryTask = { task: 'history', store, encryptionKeyFile, ...query, ...source };
    return await runJob(kube, archiver, task, signal);
  } catch (error) {
    if (!(error instanceof ApiError && isForbidden(error))) throw error;
    throw new ManagementError(
      'unavailable',
      `cannot search the history of ${name}: ${describeApiFailure(error)}. The search runs a Job that can read the backups, which the role edit permits.`,
    );
  }
}

async function readArchiver({ client, namespace }: Kube, cluster: KubeObject): Promise<Archiver> {
  const clusterName = cluster.metadata.name;
  if (numberAt(cluster, 'spec', 'pointInTimeRecovery', 'retentionDays') === 0) {
    throw new ManagementError(
      'invalid-state',
      `${clusterName} does not archive its log: set spec.pointInTimeRecovery.retentionDays to record its history`,
    );
  }
  const name = archiverName(clusterName);
  try {
    const config = stringAt(
      await client.get('Secret', namespace, name),
      'data',
      COMPANION_CONFIG_FILE,
    );
    if (config !== '') {
      return {
        config: JSON.parse(Buffer.from(config, 'base64').toString()) as ArchiverConfig,
        deployment: await client.get('Deployment', namespace, name),
        policy: await client.get(
          'NetworkPolicy',
          namespace,
          companionPolicyName(clusterName, 'archiver'),
        ),
      };
    }
  } catch (error) {
    if (!isNotFound(error)) throw error;
  }
  throw new ManagementError('invalid-state', `${clusterName} has no archiver`, clusterName);
}

async function runJob(
  kube: Kube,
  archiver: Archiver,
  task: HistoryTask,
  signal: AbortSignal,
): Promise<HistoryReport> {
  const name = `${task.cluster}-history-${crypto.randomUUID().slice(0, 8)}`;
  const job = await createNew(kube, historyJob(name, archiver.deployment));
  try {
    // The pod cannot start without the Secret, so it never runs without its policy.
    await createNew(kube, historyPolicy(job, archiver.policy));
    await createNew(kube, historySecret(job, task));
    return await readReport(kube, await waitForExit(kube, name, signal));
  } finally {
    // The Job owns the other objects. If this request fails, the Job's own time limits delete it.
    await tryRead('', [], () => kube.client.delete('Job', kube.namespace, name, job.metadata.uid));
  }
}

/** Returns the pod once its container has exited. A sidecar may keep the Job itself from completing. */
async function waitForExit(
  { client, namespace }: Kube,
  name: string,
  signal: AbortSignal,
): Promise<KubeObject> {
  const startByMs = performance.now() + START_TIMEOUT_MS;
  const labelSelector = `${LABELS.backupJob}=${name}`;
  while (!signal.aborted) {
    const job = await client.get('Job', namespace, name);
    const pod = (await client.list('Pod', namespace, { labelSelector })).items.at(0);
    if (pod !== undefined && containerState(pod, 'terminated') !== undefined) return pod;
    const failure = listAt(job, 'status', 'conditions').find(
      (one) => stringAt(one, 'type') === 'Failed',
    );
    if (failure !== undefined) {
      const cause = stringAt(pod, 'status', 'message') || stringAt(failure, 'message');
      throw new ManagementError('failed', `the Job ${name} failed: ${cause}`);
    }
    if (containerState(pod, 'running') === undefined && performance.now() > startByMs) {
      const cause =
        pod === undefined
          ? "it has no pod; check the namespace's Events for a quota or an admission policy"
          : podView(pod, CONTAINERS.backupJob).problem;
      throw new ManagementError('timeout', `the Job ${name} is not running: ${cause}`);
    }
    await sleep(POLL_INTERVAL_MS);
  }
  throw new ManagementError('failed', 'the search was interrupted');
}

function containerState(pod: KubeObject | undefined, state: 'running' | 'terminated'): unknown {
  return fieldAt(
    itemNamed(CONTAINERS.backupJob, pod, 'status', 'containerStatuses'),
    'state',
    state,
  );
}

async function readReport({ client, namespace }: Kube, pod: KubeObject): Promise<HistoryReport> {
  const { name } = pod.metadata;
  const log = await client.log(namespace, name, CONTAINERS.backupJob, LOG_LINES);
  const report: unknown = linesIn(log, name).findLast(({ fields }) => fields !== null)?.fields;
  if (stringAt(report, 'type') === 'history') return report as HistoryReport;
  if (stringAt(report, 'type') === 'failed')
    throw new ManagementError('failed', stringAt(report, 'message'));
  const exit = containerState(pod, 'terminated');
  throw new ManagementError(
    'failed',
    `the pod ${name} exited without a result: ${stringAt(exit, 'reason')} (exit code ${numberAt(exit, 'exitCode')})`,
  );
}

/** Collects the objects, events, logs and metrics of a cluster for a support report, with secrets redacted. */
import { connectionSecretName, passwordsSecretName, CONTAINERS, LABELS } from '#api/names.ts';
import type { KindName } from '#kube/kinds.ts';
import { isRecord, type KubeObject } from '#kube/object.ts';
import type { ClusterView } from '#management/model/cluster.ts';
import { concerns } from '#management/model/events.ts';
import { Redactor } from '#management/model/redact.ts';
import { listEvents } from './events.ts';
import { type Kube, tryRead } from './kube.ts';
import { listMemberPods, metricsText } from './members.ts';
import { inspectCluster } from './status.ts';

interface ReportFile {
  readonly path: string;
  readonly text: string;
}

/** The kinds that are selected by the cluster label. */
const LABELED_KINDS: readonly KindName[] = [
  'StatefulSet',
  'Deployment',
  'Pod',
  'PersistentVolumeClaim',
  'Service',
  'ConfigMap',
  'PodDisruptionBudget',
  'NetworkPolicy',
  'Job',
];
const HOLDFAST_API: readonly KindName[] = [
  'User',
  'ACL',
  'Snapshot',
  'ParameterGroup',
  'SubnetGroup',
];
const LOG_LINES = 5000;

/**
 * Returns the files of the report, and in `hidden` the data that could not be read.
 *
 * @param formatStatus renders the cluster view for `status.txt`.
 */
export async function collectReport(
  kube: Kube,
  cluster: KubeObject,
  formatStatus: (view: ClusterView) => string,
): Promise<{ readonly files: readonly ReportFile[]; readonly hidden: readonly string[] }> {
  const hidden: string[] = [];
  const { client, namespace } = kube;
  const { name } = cluster.metadata;
  const list = async (kind: KindName, labelSelector = ''): Promise<readonly KubeObject[]> =>
    (await tryRead(kind, hidden, () => client.list(kind, namespace, { labelSelector })))?.items ??
    [];
  const secrets = await list('Secret');
  const redactor = redactorFor(secrets, name);
  const files: ReportFile[] = [];
  const add = (path: string, text: string): void => {
    files.push({ path: `${name}-report/${path}`, text: redactor.text(text) });
  };
  const addObjects = (objects: readonly KubeObject[]): void => {
    for (const object of objects) {
      const text = JSON.stringify(redactor.object(object), null, 2);
      add(`objects/${object.kind}/${object.metadata.name}.json`, `${text}\n`);
    }
  };
  add('status.txt', formatStatus(await inspectCluster(kube, cluster)));
  addObjects([cluster]);
  for (const kind of HOLDFAST_API) addObjects(await list(kind));
  for (const kind of LABELED_KINDS) addObjects(await list(kind, `${LABELS.cluster}=${name}`));
  addObjects(secrets.filter((secret) => secret.metadata.labels?.[LABELS.cluster] === name));
  const all = await tryRead('Event', hidden, () => listEvents(client, namespace));
  const events = (all ?? []).filter((event) => concerns(event, name));
  add(
    'events.json',
    `${JSON.stringify(
      events.map((event) => redactor.object(event)),
      null,
      2,
    )}\n`,
  );
  for (const [member, pod] of (await listMemberPods(kube, namespace, name, hidden)) ?? []) {
    const log = await tryRead(`log of ${member}`, hidden, () =>
      client.log(namespace, pod.metadata.name, CONTAINERS.member, LOG_LINES),
    );
    if (log !== null) add(`logs/${member}.log`, log);
    const metrics = await tryRead(`metrics of ${member}`, hidden, () =>
      metricsText(kube, pod.metadata),
    );
    if (metrics !== null) add(`metrics/${member}.txt`, metrics);
  }
  for (const pod of await list('Pod', `${LABELS.archiver}=${name}`)) {
    const { name: podName, labels } = pod.metadata;
    if (labels?.[LABELS.archiver] !== name) continue;
    addObjects([pod]);
    const log = await tryRead(`log of ${podName}`, hidden, () =>
      client.log(namespace, podName, CONTAINERS.archiver, LOG_LINES),
    );
    if (log !== null) add(`logs/${podName}.log`, log);
  }
  if (hidden.length > 0) add('not-there.txt', `${hidden.join('\n')}\n`);
  return { files, hidden };
}

/** Returns a redactor for the texts of a cluster, given the Secrets of its namespace. */
export function redactorFor(secrets: readonly KubeObject[], cluster: string): Redactor {
  return new Redactor(secrets.flatMap((secret) => valuesOf(secret, cluster)));
}

/** Returns the values of a Secret to redact. Addresses and certificates are public, so they are excluded. */
function valuesOf({ metadata, data }: KubeObject, cluster: string): string[] {
  const values = Object.entries(isRecord(data) ? data : {}).map(
    ([key, value]) => [key, Buffer.from(String(value), 'base64').toString('utf8')] as const,
  );
  const isOurs =
    metadata.labels?.[LABELS.cluster] !== undefined ||
    metadata.name === connectionSecretName(cluster);
  const isConnection = isOurs && values.some(([key]) => key === 'uri');
  return values.flatMap(([key, text]) => {
    // The Secret with the generated passwords has several in one value.
    if (metadata.name === passwordsSecretName(cluster)) return text.match(/[0-9a-f]{32,}/g) ?? [];
    return key.endsWith('.crt') || (isConnection && key !== 'password') ? [] : [text];
  });
}

/** `holdfast report`: writes a support archive for a cluster, with secrets redacted. */
import { writeFileSync } from 'node:fs';
import { gzipSync } from 'node:zlib';
import { connectionSecretName, LABELS } from '#api/names.ts';
import {
  findCluster,
  type Kube,
  KUBE_OPTIONS,
  oneCluster,
  tryRead,
  wantsJson,
  withKube,
  writeJson,
} from '#cli/kube.ts';
import { listMemberPods, metricsText } from '#cli/members.ts';
import type { Subcommand } from '#cli/subcommand.ts';
import { concerns } from '#cli/words/events.ts';
import { Redactor } from '#cli/words/redact.ts';
import { NO_STYLES } from '#cli/words/styles.ts';
import { archive, type ArchivedFile } from '#cli/words/tar.ts';
import { treeOf } from '#cli/words/tree.ts';
import { size } from '#cli/words/units.ts';
import type { KindName } from '#kube/kinds.ts';
import type { KubeObject } from '#kube/object.ts';
import { inspectCluster } from './status.ts';

export const report: Subcommand = {
  group: 'inspect',
  summary: 'Write a support archive with secrets redacted',
  synopsis: 'report CLUSTER [--file FILE]',
  description: [
    'Write the objects, events, logs and metrics of a cluster to one archive for troubleshooting.',
    'The values of Secrets and environment variables, passwords and private keys are redacted. Names, addresses and other log content are not, so review the archive before you share it.',
  ],
  examples: ['report shop'],
  options: {
    ...KUBE_OPTIONS,
    file: {
      type: 'string',
      value: 'FILE',
      help: 'The archive to write.',
      fallback: '`CLUSTER-report.tar.gz`',
    },
  },
  async run(options, operands) {
    const name = oneCluster('report', operands);
    const asJson = wantsJson(options);
    await withKube(options, async (kube) => {
      const cluster = await findCluster(kube, name);
      const hidden: string[] = [];
      const files = await collect(kube, cluster, hidden);
      const file = String(options['file'] ?? `${name}-report.tar.gz`);
      const content = gzipSync(archive(files, Date.now() / 1000));
      writeFileSync(file, content, { mode: 0o600 });
      if (asJson) writeJson({ file, files: files.map(({ path }) => path), hidden });
      else {
        const left = hidden.map((line) => `  could not read ${line}\n`).join('');
        process.stdout.write(`${file}: ${files.length} files, ${size(content.length)}\n${left}`);
      }
    });
  },
};

/** The kinds that are selected by the cluster label. */
const LABELED_KINDS: readonly KindName[] = [
  'StatefulSet',
  'Pod',
  'PersistentVolumeClaim',
  'Service',
  'ConfigMap',
  'PodDisruptionBudget',
  'NetworkPolicy',
  'Job',
];
const HOLDFAST_KINDS: readonly KindName[] = ['User', 'ACL', 'Snapshot'];
const LOG_LINES = 5000;

async function collect(
  kube: Kube,
  cluster: KubeObject,
  hidden: string[],
): Promise<readonly ArchivedFile[]> {
  const { client, namespace } = kube;
  const { name } = cluster.metadata;
  const list = async (kind: KindName, labelSelector = ''): Promise<readonly KubeObject[]> =>
    (await tryRead(kind, hidden, () => client.list(kind, namespace, { labelSelector })))?.items ??
    [];
  const secrets = await list('Secret');
  const redactor = new Redactor(secrets.flatMap((secret) => valuesOf(secret, name)));
  const files: ArchivedFile[] = [];
  const add = (path: string, text: string): void => {
    files.push({ path: `${name}-report/${path}`, text: redactor.text(text) });
  };
  const addObjects = (objects: readonly KubeObject[]): void => {
    for (const object of objects) {
      const text = JSON.stringify(redactor.object(object), null, 2);
      add(`objects/${object.kind}/${object.metadata.name}.json`, `${text}\n`);
    }
  };
  const view = await inspectCluster(kube, cluster);
  const tree = treeOf(view, { styles: NO_STYLES, nowMs: Date.now(), withNamespace: true });
  add('status.txt', `${tree.join('\n')}\n`);
  addObjects([cluster]);
  for (const kind of HOLDFAST_KINDS) addObjects(await list(kind));
  for (const kind of LABELED_KINDS) addObjects(await list(kind, `${LABELS.cluster}=${name}`));
  addObjects(secrets.filter((secret) => secret.metadata.labels?.[LABELS.cluster] === name));
  const events = (await list('Event')).filter((event) => concerns(event, name));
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
      client.log(namespace, pod.metadata.name, LOG_LINES),
    );
    if (log !== null) add(`logs/${member}.log`, log);
    const metrics = await tryRead(`metrics of ${member}`, hidden, () =>
      metricsText(kube, pod.metadata),
    );
    if (metrics !== null) add(`metrics/${member}.txt`, metrics);
  }
  if (hidden.length > 0) add('not-there.txt', `${hidden.join('\n')}\n`);
  return files;
}

/** Returns the values of a Secret to redact. Connection details and certificates are public, so they are excluded. */
function valuesOf(secret: KubeObject, cluster: string): string[] {
  if (secret.metadata.name === connectionSecretName(cluster)) return [];
  const data = secret['data'];
  return Object.entries(typeof data === 'object' && data !== null ? data : {}).flatMap(
    ([key, value]) =>
      key.endsWith('.crt') ? [] : [Buffer.from(String(value), 'base64').toString('utf8')],
  );
}

/** Reads custom resources for display. All results are redacted. */
import { stringify } from 'yaml';
import type { Kind } from '#api/kinds.ts';
import type { KubeObject } from '#kube/object.ts';
import type { ObjectStore } from '#kube/store.ts';
import type { ObjectId } from '#management/model/objects/change.ts';
import { deletionOf } from '#management/model/objects/deletion.ts';
import { redactedManifest } from '#management/model/objects/redaction.ts';
import {
  type ObjectDetail,
  type ObjectSummary,
  sourceClusterOf,
  summaryOf,
} from '#management/model/objects/summary.ts';
import { versionOf } from './version.ts';

/** Lists Snapshots newest first, and other kinds by name. `cluster` selects the Snapshots of one cluster. */
export async function listObjects(
  store: ObjectStore,
  kind: Kind,
  namespace: string,
  cluster?: string,
): Promise<ObjectSummary[]> {
  const { items } = await store.list(kind, namespace);
  const summaries = items
    .filter((object) => cluster === undefined || sourceClusterOf(object) === cluster)
    .map((object) => summaryOf(kind, object));
  if (kind !== 'Snapshot') return summaries;
  return summaries.sort((one, other) => other.createdAt.localeCompare(one.createdAt));
}

export async function readObject(
  store: ObjectStore,
  { kind, namespace, name }: ObjectId,
): Promise<ObjectDetail> {
  const object = await store.get(kind, namespace, name);
  return {
    ...summaryOf(kind, object),
    version: versionOf(object),
    spec: redactedManifest(kind, object).spec,
    yaml: redactedYaml(kind, object),
    deletion: deletionOf(kind, object),
  };
}

/** kubectl parses YAML 1.1, in which the string "yes" needs quotes. Sorted keys keep diffs minimal. */
export function redactedYaml(kind: Kind, object: KubeObject): string {
  return stringify(redactedManifest(kind, object), { version: '1.1', sortMapEntries: true });
}

/** Reads the shards' bootstrap records and the cluster ID from a cluster's objects. Pure. */
import { identityConfigMapName, LABELS, ANNOTATIONS } from '#api/names.ts';
import { IDENTITY_KEY } from '#control/resources/secrets.ts';
import { ownedBy } from '#kube/apply.ts';
import { type KubeObject, stringAt } from '#kube/object.ts';
import type { Observed } from '#operator/controllers/memorycluster/observed.ts';
import {
  clusterIdOf,
  templateClaim,
  allClaimsOf,
  listedIn,
} from '#operator/controllers/memorycluster/storage/claims.ts';
import type { BootstrapRecord } from '#protocol/admin/wire.ts';

type Objects = Pick<Observed, 'live' | 'object' | 'previous'>;

/** Ignores a ConfigMap that this cluster does not own or that contains no record. */
export function recordsOf(
  objects: Objects,
): Pick<Observed, 'records' | 'retiring' | 'retired' | 'isAdopted'> {
  const { name, uid = '' } = objects.object.metadata;
  const records = new Map<string, BootstrapRecord>();
  const retired = new Map<string, Pick<BootstrapRecord, 'shard'>>();
  const retiring = new Set<string>();
  let isAdopted = false;
  for (const object of objects.live.values()) {
    const record = recordIn(object);
    if (record === undefined || !ownedBy(uid)(object)) continue;
    if (object.metadata.name !== identityConfigMapName(name, record.shard)) continue;
    const state = object.metadata.labels?.[LABELS.retired];
    (state === 'true' ? retired : records).set(record.shard, record);
    if (state === 'soon') retiring.add(record.shard);
    isAdopted ||= object.metadata.labels?.[LABELS.adopted] !== undefined;
  }
  for (const shard of notedRemovals({ ...objects, records })) {
    retired.set(shard, { shard });
    records.delete(shard);
    retiring.delete(shard);
  }
  return { records, retiring, retired, isAdopted };
}

/** Returns the removed shards that the claims name. Their records may be lost, or restored from an older copy. */
export function notedRemovals(objects: Objects & Pick<Observed, 'records'>): ReadonlySet<string> {
  const id = knownClusterId(objects);
  const claims = allClaimsOf(objects).filter((claim) => clusterIdOf(claim) === id);
  return new Set(claims.flatMap((claim) => listedIn(claim, ANNOTATIONS.removedShards)));
}

export function recordIn(object: KubeObject): BootstrapRecord | undefined {
  const text = stringAt(object, 'data', IDENTITY_KEY);
  if (text === '') return undefined;
  try {
    const record = JSON.parse(text) as BootstrapRecord;
    return Array.isArray(record.voters) && Array.isArray(record.slots) ? record : undefined;
  } catch {
    return undefined;
  }
}

/**
 * Returns the ID of the data that the cluster uses, or ''. Claims alone do not decide it, because they may be those of
 * a deleted cluster with the same name.
 */
export function knownClusterId({
  live,
  object,
  previous,
  records,
}: Objects & Pick<Observed, 'records'>): string {
  const [record] = records.values();
  if (record !== undefined) return record.clusterId;
  const isOurs = ownedBy(object.metadata.uid ?? '');
  const adopted = stringAt(object, 'spec', 'storage', 'adoptClusterId');
  let id = previous?.clusterId ?? '';
  for (const one of live.values()) {
    const claim = live.get(`PersistentVolumeClaim/${templateClaim(one)}`);
    if (claim !== undefined && isOurs(one)) return clusterIdOf(claim);
    if (adopted !== '' && clusterIdOf(one) === adopted) id = adopted;
  }
  return id;
}

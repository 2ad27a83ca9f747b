/**
 * Repeats the safety gate just before its actions run, with evidence that is read without a cache. The plan has passed
 * the same gate on the caches, so a refusal here is rare, and a blocked step causes no requests.
 */
import { LABELS, podName, identityConfigMapName } from '#api/names.ts';
import { keyOf, type KubeObject, stringAt, controllerOf } from '#kube/object.ts';
import type { Action } from '#operator/controllers/memorycluster/actions.ts';
import {
  observeEncryption,
  observePod,
  type ObserveTools,
} from '#operator/controllers/memorycluster/observe.ts';
import type { Observed } from '#operator/controllers/memorycluster/observed.ts';
import {
  byKey,
  isMemberClaim,
  readClaims,
} from '#operator/controllers/memorycluster/records/inventory.ts';
import { recordsOf } from '#operator/controllers/memorycluster/records/records.ts';
import {
  allClaimsOf,
  isRetired,
  isTerminating,
  memberOf,
  templateClaim,
} from '#operator/controllers/memorycluster/storage/claims.ts';
import { evidenceOf } from './evidence.ts';
import { refusalOf, stepsOf } from './steps.ts';
import { parseMemberName } from '#control/topology/members.ts';

type Tools = Pick<ObserveTools, 'env' | 'inventory' | 'members' | 'release'>;

/**
 * Returns those of `actions` that must not run now.
 *
 * @param written the objects, as `Kind/name`, that earlier phases of the plan have created or retired
 */
export async function refusedActions(
  tools: Tools,
  observed: Observed,
  actions: readonly Action[],
  written: ReadonlySet<string>,
): Promise<readonly Action[]> {
  const guarded = actions.filter((action) => stepsOf(action, observed) !== null);
  if (guarded.length === 0) return [];
  const { log } = tools.env;
  const { namespace = '' } = observed.object.metadata;
  const cluster = keyOf(observed.object);
  const needsMembers = guarded.some((action) =>
    stepsOf(action, observed)?.some(({ step }) => step !== 'replace-ca'),
  );
  // A poll can take seconds, so the claims and the keys are read after it.
  const current = needsMembers ? await withCurrentMembers(tools, observed) : observed;
  const claims = await currentClaims(tools, observed, written);
  // A plan that switches encryption on may have used a cached Secret that no longer exists.
  if (claims === null || current.encryption?.problem !== observed.encryption?.problem)
    return guarded;
  const fresh = { ...current, live: new Map([...current.live, ...claims]) };
  const evidence = evidenceOf(fresh);
  const refused: Action[] = [];
  for (const action of guarded) {
    const why = refusalOf(await withActualClaim(tools, namespace, action), fresh, evidence);
    if (why === '') continue;
    log.info({ cluster, action: action.type, why }, 'action refused as unsafe');
    refused.push(action);
  }
  return refused;
}

/** Reads the claims. Returns null if they or the spec are not those that the plan has used. */
export async function currentClaims(
  { env, inventory }: Pick<Tools, 'env' | 'inventory'>,
  observed: Observed,
  written: ReadonlySet<string> = new Set(),
): Promise<ReadonlyMap<string, KubeObject> | null> {
  const { name, namespace = '' } = observed.object.metadata;
  const claims = await readClaims(env.client, observed.object);
  const object = await env.client.find('MemoryCluster', namespace, name);
  const cached = byKey(allClaimsOf(observed).filter((claim) => isMemberClaim(claim, name)));
  const isCurrent = (key: string): boolean =>
    written.has(key) || claimState(cached.get(key)) === claimState(claims.get(key));
  if (
    intentOf(object) === intentOf(observed.object) &&
    [...cached.keys(), ...claims.keys()].every(isCurrent)
  )
    return claims;
  inventory.forget(keyOf(observed.object));
  return null;
}

async function withCurrentMembers(
  { env, inventory, members, release }: Tools,
  observed: Observed,
): Promise<Observed> {
  const { name, namespace = '' } = observed.object.metadata;
  const list = async (kind: 'Pod' | 'ConfigMap'): Promise<Map<string, KubeObject>> =>
    byKey(
      (await env.client.list(kind, namespace, { labelSelector: `${LABELS.cluster}=${name}` }))
        .items,
    );
  const pods = await list('Pod');
  const polled = [];
  for (const { name: member, pod: cached } of observed.members.values()) {
    // A pod that is not listed may only have lost its labels.
    const pod =
      pods.get(`Pod/${podName(member)}`) ??
      (cached && (await env.client.find('Pod', namespace, cached.name)));
    polled.push({ name: member, pod: pod ? observePod(pod, new Map()) : null });
  }
  const statuses = await members.poll(keyOf(observed.object), polled, release);
  const live = new Map([...(await list('ConfigMap')), ...observed.live]);
  // A record can lose its labels before a cache has seen it.
  for (const shard of new Set(
    polled.flatMap((member) => parseMemberName(member.name)?.shard ?? []),
  )) {
    const record = identityConfigMapName(name, shard);
    const found = live.has(`ConfigMap/${record}`)
      ? undefined
      : await env.client.find('ConfigMap', namespace, record);
    if (found === undefined) continue;
    live.set(`ConfigMap/${record}`, found);
    inventory.forget(keyOf(observed.object));
  }
  const secretName = stringAt(observed.object, 'spec', 'storage', 'encryption', 'secretName');
  env.secrets.forget(namespace, secretName);
  return {
    ...observed,
    ...recordsOf({ ...observed, live }),
    members: new Map(statuses.map((member) => [member.name, member])),
    encryption: await observeEncryption(env, namespace, secretName),
  };
}

/** A restart uses the template that the API server has. */
async function withActualClaim({ env }: Tools, namespace: string, action: Action): Promise<Action> {
  if (action.type !== 'restart-pod') return action;
  const set = await env.client.find('StatefulSet', namespace, memberOf(action.pod)?.name ?? '');
  return { ...action, claim: templateClaim(set) };
}

function intentOf(cluster: KubeObject | undefined): string {
  const { uid, generation, deletionTimestamp } = cluster?.metadata ?? {};
  return [uid, generation, deletionTimestamp].join();
}

function claimState(claim: KubeObject | undefined): string {
  return claim === undefined
    ? ''
    : [claim.metadata.uid, controllerOf(claim)?.uid, isRetired(claim), isTerminating(claim)].join();
}

/**
 * Requests a failover, restart, rebuild, rotation or immediate update by annotating the MemoryCluster with
 * `<argument>@<token>`. The token is a new string for each request. The operator runs each token once and reports the
 * result in `status.commands`.
 */
import type { COMMANDS } from '#api/names.ts';
import { fieldAt, type KubeObject, listAt, stringAt } from '#kube/object.ts';
import { ManagementError } from './errors.ts';
import { findCluster, type Clusters, type Objects } from './kube.ts';

const POLL_INTERVAL_MS = 500;
const RESULT_TIMEOUT_MS = 120_000;
/** The time allowed for each member after the operator has started the operation. */
const MEMBER_TIMEOUT_MS = 600_000;

/** Identifies a request in the status of its cluster. */
export interface OperationRequest {
  readonly cluster: string;
  readonly name: (typeof COMMANDS)[number];
  readonly token: string;
}

/** Validates a failover to `target`, which is a shard or a data member. Returns the shard's current primary. */
export function checkFailover(cluster: KubeObject, target: string): string {
  const { name } = cluster.metadata;
  const shards = listAt(cluster, 'status', 'shards');
  const shard = shards.find(
    (one) => stringAt(one, 'name') === target || dataMembers(one).includes(target),
  );
  if (shard === undefined) {
    const known = shards.flatMap((one) => [stringAt(one, 'name'), ...dataMembers(one)]);
    throw new ManagementError(
      'invalid-argument',
      `${name} has no shard or data member ${target}; choose one of ${known.join(', ')}`,
    );
  }
  const primary = stringAt(shard, 'primary');
  if (target === primary)
    throw new ManagementError('invalid-argument', `${target} is already the primary`);
  if (dataMembers(shard).length < 2) {
    throw new ManagementError(
      'invalid-argument',
      `shard ${stringAt(shard, 'name')} has no replica to promote: increase spec.numReplicasPerShard`,
    );
  }
  return primary;
}

export async function requestFailover(
  kube: Objects,
  cluster: KubeObject,
  target: string,
): Promise<OperationRequest> {
  checkFailover(cluster, target);
  return await annotate(kube, cluster, 'failover', target);
}

/** Requests a failover and waits until it has succeeded. Returns the previous primary. */
export async function failOver(
  kube: Objects,
  cluster: KubeObject,
  target: string,
  signal: AbortSignal,
): Promise<string> {
  const primary = checkFailover(cluster, target);
  // The status of a shard without a primary keeps the name of the last one.
  const shard = listAt(cluster, 'status', 'shards').find(
    (one) => stringAt(one, 'primary') === primary,
  );
  if (primary === '' || stringAt(shard, 'state') === 'unavailable') {
    const message = 'the shard has no primary: it elects one when a majority of its members runs';
    throw new ManagementError('invalid-state', message, cluster.metadata.name);
  }
  const request = await requestFailover(kube, cluster, target);
  const result = stringAt(await waitForOperation(kube, request, undefined, signal), 'result');
  if (result !== 'Done') throw new ManagementError('failed', `the failover failed: ${result}`);
  return primary;
}

/** Requests a restart of `members`, or of all members if it is empty. */
export async function requestRestart(
  kube: Objects,
  cluster: KubeObject,
  members: readonly string[],
): Promise<OperationRequest> {
  chooseMembers(cluster, members);
  return await annotate(kube, cluster, 'restart', members.join(','));
}

/** Validates a rebuild and returns its consequences. It interrupts a shard that has no other data member. */
export function checkRebuild(
  cluster: KubeObject,
  member: string,
): { readonly interruptsShard: boolean; readonly deletesClaim: boolean } {
  chooseMembers(cluster, [member]);
  return {
    interruptsShard: listAt(cluster, 'status', 'shards')
      .map(dataMembers)
      .some((data) => data.length === 1 && data[0] === member),
    deletesClaim: stringAt(cluster, 'spec', 'storage', 'reclaimPolicy') === 'Delete',
  };
}

export async function requestRebuild(
  kube: Objects,
  cluster: KubeObject,
  member: string,
): Promise<OperationRequest> {
  checkRebuild(cluster, member);
  return await annotate(kube, cluster, 'rebuild', member);
}

/** Requests that pending updates start without waiting for the maintenance window. */
export function requestApplyNow(kube: Objects, cluster: KubeObject): Promise<OperationRequest> {
  return annotate(kube, cluster, 'apply-now', '');
}

/** Requests a rotation of `ca`, which is `peer` or `client`, or of both CAs if it is empty. */
export async function requestCaRotation(
  kube: Objects,
  cluster: KubeObject,
  ca: string,
): Promise<OperationRequest> {
  if (!['', 'peer', 'client'].includes(ca)) {
    throw new ManagementError('invalid-argument', `there is no CA ${ca}; choose peer or client`);
  }
  return await annotate(kube, cluster, 'rotate-ca', ca);
}

/**
 * Waits for a CA rotation, and returns its entry of `status.commands`.
 *
 * @param onProgress receives each new state of a CA.
 */
export async function waitForCaRotation(
  kube: Objects,
  request: OperationRequest,
  onProgress: (text: string) => void,
): Promise<unknown> {
  const { cluster } = request;
  let untilMs = performance.now() + RESULT_TIMEOUT_MS;
  let states: readonly string[] = [];
  while (performance.now() < untilMs) {
    const object = await findCluster(kube, cluster);
    const run = findRun(object, request);
    if (run !== undefined) return run;
    if (!isRequested(object, request)) {
      const message = 'another request has replaced this one; the status shows its progress';
      throw new ManagementError('failed', message, cluster);
    }
    const before = states;
    states = listAt(object, 'status', 'certificates', 'rotations').map((one) => {
      const [ca, phase, waitingFor] = ['ca', 'phase', 'waitingFor'].map((key) =>
        stringAt(one, key),
      );
      return `${ca} CA: ${phase}${waitingFor === '' ? '' : `, waiting for ${waitingFor}`}`;
    });
    for (const state of states.filter((one) => !before.includes(one))) {
      untilMs = performance.now() + MEMBER_TIMEOUT_MS;
      onProgress(state);
    }
    await new Promise((resolve) => setTimeout(resolve, POLL_INTERVAL_MS));
  }
  throw new ManagementError(
    'timeout',
    states.length > 0
      ? `the rotation has not advanced for ${MEMBER_TIMEOUT_MS / 60_000} minutes, but it continues: ${states.join('; ')}`
      : `the operator reported no result within ${RESULT_TIMEOUT_MS / 60_000} minutes: check that it is running`,
    cluster,
  );
}

/** Validates the member names in `asked`. Returns all members if `asked` is empty. */
export function chooseMembers(cluster: KubeObject, asked: readonly string[]): readonly string[] {
  const known = listAt(cluster, 'status', 'shards').flatMap(memberNames);
  const unknown = asked.find((name) => !known.includes(name));
  if (unknown !== undefined) {
    throw new ManagementError(
      'invalid-argument',
      `${cluster.metadata.name} has no member ${unknown}; its members are ${known.join(', ')}`,
    );
  }
  return known.filter((name) => asked.length === 0 || asked.includes(name));
}

function memberNames(holder: unknown): readonly string[] {
  return listAt(holder, 'members').map((member) => stringAt(member, 'name'));
}

function dataMembers(shard: unknown): string[] {
  return listAt(shard, 'members')
    .filter((member) => stringAt(member, 'kind') === 'data')
    .map((member) => stringAt(member, 'name'));
}

/** Returns the annotation that requests an operation. */
export function commandAnnotation(
  name: OperationRequest['name'],
  argument: string,
  token: string,
): Record<string, string> {
  return { [`holdfast.dev/${name}`]: `${argument}@${token}` };
}

/** Returns true if the cluster's annotation still holds the request. */
export function isRequested({ metadata }: KubeObject, { name, token }: OperationRequest): boolean {
  return metadata.annotations?.[`holdfast.dev/${name}`]?.endsWith(`@${token}`) ?? false;
}

/** Returns the request's entry in a list of the status, or undefined. */
export function findRun(
  cluster: KubeObject,
  { name, token }: OperationRequest,
  list: 'commands' | 'runningCommands' = 'commands',
): unknown {
  return listAt(cluster, 'status', list).find(
    (one) => stringAt(one, 'name') === name && stringAt(one, 'token') === token,
  );
}

/** Stores a request. `spec` is a merge patch that is applied in the same change. */
export async function annotate(
  kube: Clusters,
  cluster: KubeObject,
  name: OperationRequest['name'],
  argument: string,
  spec?: object,
): Promise<OperationRequest> {
  const { name: clusterName, namespace = kube.namespace } = cluster.metadata;
  if (fieldAt(cluster, 'spec', 'paused') === true) {
    throw new ManagementError(
      'invalid-state',
      `${clusterName} is paused, so the operator ignores requests: set spec.paused to false`,
    );
  }
  const token = Date.now().toString(36);
  await kube.client.merge('MemoryCluster', namespace, clusterName, {
    metadata: { annotations: commandAnnotation(name, argument, token) },
    ...(spec && { spec }),
  });
  return { cluster: clusterName, name, token };
}

/**
 * Waits for a restart or a rebuild, and throws unless it succeeds.
 *
 * @param onProgress receives the members that are not back yet, and finally an empty list.
 */
export async function waitForMembers(
  kube: Objects,
  request: OperationRequest,
  onProgress?: (left: readonly string[]) => void,
): Promise<void> {
  const result = stringAt(await waitForOperation(kube, request, onProgress), 'result');
  if (result !== 'Done') throw new ManagementError('failed', result);
  onProgress?.([]);
}

/** Polls the cluster until the operator reports a result. Returns that entry of `status.commands`. */
export async function waitForOperation(
  kube: Objects,
  request: OperationRequest,
  onProgress?: (left: readonly string[]) => void,
  signal?: AbortSignal,
): Promise<unknown> {
  const { cluster, name } = request;
  let untilMs = performance.now() + RESULT_TIMEOUT_MS;
  let leftCount = 0;
  while (performance.now() < untilMs) {
    signal?.throwIfAborted();
    const object = await findCluster(kube, cluster);
    const run = findRun(object, request);
    if (run !== undefined) return run;
    const left = memberNames(findRun(object, request, 'runningCommands'));
    if (left.length > 0 && left.length !== leftCount) {
      leftCount = left.length;
      untilMs = performance.now() + MEMBER_TIMEOUT_MS;
      onProgress?.(left);
    }
    await new Promise((resolve) => setTimeout(resolve, POLL_INTERVAL_MS));
  }
  throw new ManagementError(
    'timeout',
    leftCount > 0
      ? `no member of ${cluster} came back within ${MEMBER_TIMEOUT_MS / 60_000} minutes, but the ${name} continues`
      : `the operator reported no result within ${RESULT_TIMEOUT_MS / 60_000} minutes: check that it is running`,
    cluster,
  );
}

/** Compares the resources of a member's running pod with those of its next pod. Pure. */
import { CONTAINERS } from '#api/names.ts';
import { formatBytes, parseQuantity } from '#api/schema/quantity.ts';
import { fieldAt, itemNamed, stringAt } from '#kube/object.ts';
import type { PodResources } from './placeholder-pod.ts';

const RESOURCES = ['cpu', 'memory'] as const;

/** Returns the resources of the member's container in a pod spec. */
export function memberResources(podSpec: unknown): PodResources {
  const resources = fieldAt(itemNamed(CONTAINERS.member, podSpec, 'containers'), 'resources');
  return { requests: {}, limits: {}, ...(resources as Partial<PodResources> | undefined) };
}

/** Returns a quantity in thousandths of its unit, so that CPU amounts are integers; 0 if it is absent. */
function amountAt(value: unknown, ...path: readonly string[]): number {
  return Math.round((parseQuantity(stringAt(value, ...path)) ?? 0) * 1000);
}

/** Returns true if `requests` asks for more CPU or memory than `available` has. */
export function exceeds(requests: object, available: object): boolean {
  return RESOURCES.some((name) => amountAt(requests, name) > amountAt(available, name));
}

/** Returns the amounts in a form that does not depend on how they are written. */
export function normalized(resources: PodResources): readonly number[] {
  return ['requests', 'limits'].flatMap((kind) =>
    RESOURCES.map((name) => amountAt(resources, kind, name)),
  );
}

/** Returns how much more `next` needs than `running`. Zeros are explicit, so that a LimitRange adds no default. */
export function increase(running: PodResources, next: PodResources): PodResources {
  const more = (kind: string, name: string): number =>
    Math.max(0, amountAt(next, kind, name) - amountAt(running, kind, name));
  const memory = formatBytes(Math.ceil(more('requests', 'memory') / 1000));
  const cpu = more('requests', 'cpu');
  const hasCpuLimit = 'cpu' in running.limits || 'cpu' in next.limits;
  const cpuLimit = hasCpuLimit ? { cpu: `${Math.max(cpu, more('limits', 'cpu'))}m` } : {};
  return { requests: { cpu: `${cpu}m`, memory }, limits: { ...cpuLimit, memory } };
}

/** Raises the resources to the minimums in a LimitRange's rejection. Returns null if `message` names none. */
export function withMinimums(resources: PodResources, message: string): PodResources | null {
  const minimums = [...message.matchAll(/minimum (cpu|memory) usage per \w+ is (\w+)/g)];
  if (minimums.length === 0) return null;
  const [requests, limits] = [{ ...resources.requests }, { ...resources.limits }];
  for (const [, name, least] of minimums) {
    for (const amounts of [requests, limits]) {
      if (name in amounts && amountAt(amounts, name) < amountAt({ least }, 'least')) {
        amounts[name] = least;
      }
    }
  }
  return { requests, limits };
}

/**
 * Returns true if `message` is a ResourceQuota's rejection of a member's next pod that no longer applies once the
 * running pod is gone. Only the message has the quota's usage, unless the operator may read quotas.
 */
export function fitsQuotaAfter(running: PodResources, message: string): boolean {
  const match = /exceeded quota: \S+ requested: (\S+), used: (\S+), limited: (\S+)/.exec(message);
  if (match === null) return false;
  const [requested, used, limited] = match
    .slice(1)
    .map((list): object => Object.fromEntries(list.split(',').map((pair) => pair.split('='))));
  return Object.keys(requested).every((name) => {
    const freed =
      name === 'pods' || name === 'count/pods'
        ? 1000
        : amountAt(running, ...(name.includes('.') ? name.split('.') : ['requests', name]));
    return amountAt(used, name) - freed + amountAt(requested, name) <= amountAt(limited, name);
  });
}

/**
 * Checks whether a standalone cluster can switch to cluster mode. Standalone mode has 16 databases and cluster mode has
 * only database 0. The switch waits until the others are empty, because clients could no longer access their keys.
 * Pure.
 */
import { CONTAINERS, LABELS } from '#api/names.ts';
import { itemNamed, listAt } from '#kube/object.ts';
import type { KubeObject } from '#kube/object.ts';
import { optionName } from '#protocol/config/arguments.ts';
import type { Observed } from '#operator/controllers/memorycluster/observed.ts';
import { followingPause } from '#control/topology/following/inputs.ts';

/**
 * Returns why the cluster must stay in standalone mode although its spec requests cluster mode; null if it can switch.
 *
 * @param sets the members' StatefulSets
 */
export function whyStillStandalone(
  { members, previous }: Pick<Observed, 'members' | 'previous'>,
  sets: readonly KubeObject[],
): string | null {
  const data = sets.filter(({ metadata }) => metadata.labels?.[LABELS.component] === 'data');
  const standalone = data.filter(isStandalone);
  if (standalone.length === 0) return null;
  const pause = followingPause(previous?.follow);
  if (pause !== '') return `clusterMode stays false: ${pause}`;
  const statuses = data.flatMap(({ metadata }) => members.get(metadata.name)?.status ?? []);
  const keys = Math.max(0, ...statuses.map(({ furtherKeys }) => furtherKeys));
  if (keys > 0) {
    return `clusterMode stays false: databases 1 to 15 have ${keys} keys that would be inaccessible in cluster mode; move or delete them`;
  }
  const hasBegun = standalone.length < data.length;
  if (hasBegun || statuses.some(({ role }) => role === 'primary')) return null;
  return 'clusterMode stays false until a primary reports that databases 1 to 15 are empty';
}

/** Returns true in standalone mode. The option is rendered only in that mode. */
export function isStandalone(set: KubeObject): boolean {
  const container = itemNamed(CONTAINERS.member, set, 'spec', 'template', 'spec', 'containers');
  return listAt(container, 'args').includes(`--${optionName('clusterMode')}`);
}

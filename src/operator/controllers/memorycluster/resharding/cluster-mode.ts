/**
 * A plain cluster has 16 databases, one in cluster mode the first alone. So cluster mode is turned on only while the
 * others are empty: their keys would still be there, and no client could reach them. Pure.
 */
import { optionName } from '#node/config/arguments.ts';
import { listAt } from '#kube/object.ts';
import type { KubeObject } from '#kube/object.ts';
import { LABELS } from '#api/names.ts';
import type { Observed } from '#operator/controllers/memorycluster/observed.ts';

/**
 * Why a cluster stays plain for now though its spec asks for cluster mode; null when it need not.
 *
 * @param sets of its members
 */
export function whyStillPlain(
  { members }: Pick<Observed, 'members'>,
  sets: readonly KubeObject[],
): string | null {
  const data = sets.filter(({ metadata }) => metadata.labels?.[LABELS.component] === 'data');
  const plain = data.filter(isPlain);
  if (plain.length === 0) return null;
  const statuses = data.flatMap(({ metadata }) => members.get(metadata.name)?.status ?? []);
  const keys = Math.max(0, ...statuses.map(({ furtherKeys = 0 }) => furtherKeys));
  if (keys > 0) {
    return `clusterMode stays false: databases 1 to 15 have ${keys} keys, which clients could not reach any more`;
  }
  const hasBegun = plain.length < data.length;
  if (hasBegun || statuses.some(({ role }) => role === 'primary')) return null;
  return 'clusterMode stays false until there is a primary that says whether databases 1 to 15 are empty';
}

/** The option is rendered for plain clusters alone. */
export function isPlain(set: KubeObject): boolean {
  const [container] = listAt(set, 'spec', 'template', 'spec', 'containers');
  return listAt(container, 'args').includes(`--${optionName('clusterMode')}`);
}

/** Lists the mistakes of an administrator, and decides which of them may overlap. */
import { eventually } from '#base/testing/eventually.ts';
import type { Prng } from '#base/prng.ts';
import { isRecord, type KubeObject } from '#kube/object.ts';
import { holder, kill } from '../operator-pods.ts';
import {
  type Administrator,
  ALL_KINDS,
  CLAIMS,
  referenceOf,
  RESTORABLE_KINDS,
} from './administrator.ts';

/**
 * - `endangers`: afterward, the data survives only while the members keep running.
 * - `stops`: stops members without the operator.
 * - `requests`: asks the operator for a change that may stop members.
 */
type Effect = 'endangers' | 'stops' | 'requests' | 'none';
type Make = (admin: Administrator, random: Prng) => Promise<void>;

export interface Mistake {
  readonly name: string;
  readonly effect: Effect;
  readonly make: Make;
}

/** False if the administrator would destroy the data in a way that no operator can prevent. */
export function mayFollow({ effect }: Mistake, earlier: readonly Mistake[]): boolean {
  const has = (other: Effect): boolean => earlier.some((one) => one.effect === other);
  if (effect === 'endangers') return !has('stops') && !has('requests');
  return effect !== 'stops' || !has('endangers');
}

export function pick<T>(random: Prng, items: readonly T[]): T {
  return items[random.below(items.length)];
}

function oneOrAll(random: Prng, objects: readonly KubeObject[]): readonly KubeObject[] {
  return objects.length === 0 || random.chance(0.5) ? objects : [pick(random, objects)];
}

/** Returns an object without the fields that the API server assigns. */
function manifestOf({ metadata, spec, ...rest }: KubeObject, keepsOwners: boolean): object {
  const { name, labels, annotations, ownerReferences } = metadata;
  const hasAddress = isRecord(spec) && spec['clusterIP'] !== 'None';
  return {
    ...rest,
    status: undefined,
    metadata: { name, labels, annotations, ...(keepsOwners && { ownerReferences }) },
    spec: hasAddress ? { ...spec, clusterIP: undefined, clusterIPs: undefined } : spec,
  };
}

function patchMetadata(admin: Administrator, object: KubeObject, metadata: object): Promise<void> {
  return admin.run([
    'patch',
    referenceOf(object),
    '--type=merge',
    '-p',
    JSON.stringify({ metadata }),
  ]);
}

function deletion(kind: string): Mistake {
  const stops = kind === 'pods' || kind === 'statefulsets' ? 'stops' : 'none';
  return mistake(`delete-${kind}`, kind === CLAIMS ? 'endangers' : stops, async (admin, random) => {
    const chosen = oneOrAll(random, await admin.discover(kind));
    if (chosen.length > 0) await admin.run(['delete', '--wait=false', ...chosen.map(referenceOf)]);
  });
}

function restoreOlderCopy(kinds: readonly string[]): Make {
  return async (admin, random) => {
    const kind = pick(random, kinds);
    const current = (await admin.discover(kind)).map(({ metadata }) => metadata.resourceVersion);
    const copies = admin.copies.get(kind) ?? [];
    const older = copies.filter(({ metadata }) => !current.includes(metadata.resourceVersion));
    if (copies.length === 0) return;
    const copy = pick(random, older.length > 0 ? older : copies);
    admin.log(`restoring version ${copy.metadata.resourceVersion} of ${referenceOf(copy)}`);
    await admin.run(['replace', '--force', '-f', '-'], [manifestOf(copy, true)]);
  };
}

const stripOwners: Make = async (admin, random) => {
  for (const object of oneOrAll(random, await admin.discover(pick(random, ALL_KINDS))))
    await patchMetadata(admin, object, { ownerReferences: null });
};

const stripLabels: Make = async (admin, random) => {
  for (const object of oneOrAll(random, await admin.discover(pick(random, ALL_KINDS))))
    await patchMetadata(admin, object, { labels: null });
};

const stripStatus: Make = (admin) =>
  admin.run([
    'patch',
    'memorycluster/shop',
    '--subresource=status',
    '--type=merge',
    '-p',
    '{"status":null}',
  ]);

const orphan: Make = async (admin) => {
  await admin.run(['delete', 'memorycluster', 'shop', '--cascade=orphan']);
  await admin.apply();
};

/** Restores the namespace as a backup tool does: with new UIDs, and without owners and statuses. */
const newUids: Make = async (admin) => {
  const objects = await admin.discover(...RESTORABLE_KINDS);
  await admin.deleteAllButClaims();
  await admin.run(
    ['create', '-f', '-'],
    objects.map((object) => manifestOf(object, false)),
  );
  await admin.apply();
};

const quota: Make = async (admin, random) => {
  const kinds = ['pods', 'configmaps', 'secrets', 'services', 'statefulsets.apps', CLAIMS];
  const limits = (random.chance(0.5) ? kinds : [pick(random, kinds)]).map(
    (kind) => `count/${kind}=0`,
  );
  await admin.run(['create', 'quota', 'refusing', `--hard=${limits.join(',')}`]);
  admin.undo.push(() => admin.run(['delete', 'quota', 'refusing']));
};

/** Half of these changes are kept, so that later rounds meet a cluster that was resharded. */
const reshard: Make = async (admin, random) => {
  const numShards = 3 - admin.goodSpec.numShards;
  if (random.chance(0.5)) admin.goodSpec = { ...admin.goodSpec, numShards };
  await admin.apply({ numShards });
};

function specChange(field: string, ...values: readonly unknown[]): Mistake {
  return mistake(`spec-${field}`, field === 'paused' ? 'none' : 'requests', (admin, random) =>
    admin.apply({ [field]: pick(random, values) }),
  );
}

const rolloutRestart: Make = async (admin, random) => {
  const chosen = oneOrAll(random, await admin.discover('statefulsets'));
  if (chosen.length > 0) await admin.run(['rollout', 'restart', ...chosen.map(referenceOf)]);
};

const requestRestart: Make = (admin, random) =>
  admin.run([
    'annotate',
    '--overwrite',
    'memorycluster/shop',
    `holdfast.dev/restart=@${random.uint32()}`,
  ]);

const killOperator: Make = async () =>
  kill(await eventually('an operator leads', 90_000, async () => (await holder()) || undefined));

function mistake(name: string, effect: Effect, make: Make): Mistake {
  return { name, effect, make };
}

export const MISTAKES: readonly Mistake[] = [
  ...ALL_KINDS.map(deletion),
  mistake('restore-records', 'none', restoreOlderCopy(['configmaps', 'secrets'])),
  mistake('restore-any', 'stops', restoreOlderCopy(RESTORABLE_KINDS)),
  mistake('strip-owners', 'none', stripOwners),
  mistake('strip-labels', 'none', stripLabels),
  mistake('strip-status', 'none', stripStatus),
  mistake('recreate-orphaning', 'none', orphan),
  mistake('recreate-with-new-uids', 'stops', newUids),
  mistake('quota', 'none', quota),
  mistake('spec-numShards', 'requests', reshard),
  specChange('numReplicasPerShard', 0, 2),
  specChange('suspend', true),
  specChange('paused', true),
  specChange('nodeType', 'db.t4g.small', 'db.r7g.8xlarge', 'no.such.type'),
  specChange('resources', ...['640Mi', '900Gi', '1Mi'].map((memory) => ({ limits: { memory } }))),
  mistake('replace-key', 'endangers', (admin) => admin.replaceKey()),
  mistake('restart-rollout', 'requests', rolloutRestart),
  mistake('restart-annotation', 'requests', requestRestart),
  mistake('kill-operator', 'none', killOperator),
];

/** Decides the `engineVersion` of an existing cluster, which is never lowered. Pure. */
import { ENGINE_VERSIONS, type EngineVersion, isAtLeast } from '#base/engine-version.ts';
import { type KubeObject, listAt } from '#kube/object.ts';
import type { Observed } from '#operator/controllers/memorycluster/observed.ts';
import { containerOf } from '#operator/controllers/memorycluster/pod-template.ts';

export interface KeptVersion {
  readonly version: EngineVersion;
  readonly reason: 'DowngradeRefused';
  readonly message: string;
}

/** Returns the version that the cluster keeps instead of `asked`, or null if `asked` applies. */
export function keptEngineVersion(
  { previous }: Observed,
  sets: readonly KubeObject[],
  asked: EngineVersion,
): KeptVersion | null {
  const applied = previous?.effective?.engineVersion ?? liveVersion(sets);
  const version = ENGINE_VERSIONS.find((one) => one === applied);
  if (version === undefined || isAtLeast(asked, version)) return null;
  const message = `engineVersion stays ${version}: it cannot be downgraded to ${asked}`;
  return { version, reason: 'DowngradeRefused', message };
}

/** Returns the version that the members were started with. Used if the status was lost. */
function liveVersion(sets: readonly KubeObject[]): unknown {
  const args = listAt(containerOf(sets.at(0)), 'args');
  const at = args.indexOf('--engine-version');
  return at < 0 ? undefined : args[at + 1];
}

/**
 * Decides the `engineVersion` of an existing cluster. It is never lowered, and it is not raised beyond what the image
 * of the members accepts, because a member exits on an unknown value. Pure.
 */
import { ENGINE_VERSIONS, type EngineVersion, isAtLeast } from '#base/engine-version.ts';
import { type KubeObject, listAt, stringAt } from '#kube/object.ts';
import { hasServed } from '#operator/controllers/memorycluster/backups/restore.ts';
import type { Observed } from '#operator/controllers/memorycluster/observed.ts';
import { containerOf, templateHash } from '#operator/controllers/memorycluster/pod-template.ts';

/** The newest version of the releases whose members do not report theirs. */
const UNREPORTED_NEWEST = '7.3';

export interface KeptVersion {
  readonly version: EngineVersion;
  readonly reason: 'DowngradeRefused' | 'ImageTooOld';
  readonly message: string;
}

/**
 * Returns the version that the cluster keeps instead of `asked`, or null if `asked` applies.
 * @param image the image that the members are to run.
 */
export function keptEngineVersion(
  observed: Observed,
  sets: readonly KubeObject[],
  image: string,
  asked: EngineVersion,
): KeptVersion | null {
  const { previous } = observed;
  const applied = previous?.effective?.engineVersion ?? liveVersion(sets);
  const version = ENGINE_VERSIONS.find((one) => one === applied);
  if (version === undefined || version === asked) return null;
  const stays = `engineVersion stays ${version}`;
  if (!isAtLeast(asked, version)) {
    // The image of a new cluster may be too old to start at all.
    const mayBeUnstarted =
      !isAtLeast(UNREPORTED_NEWEST, version) && observed.records.size === 0 && !hasServed(previous);
    if (mayBeUnstarted) return null;
    return {
      version,
      reason: 'DowngradeRefused',
      message: `${stays}: it cannot be downgraded to ${asked}`,
    };
  }
  const why = whyUnsupported(observed, sets, image, asked);
  return why === '' ? null : { version, reason: 'ImageTooOld', message: `${stays}: ${why}` };
}

/** Returns '' if the image is known to accept the version. Reports come first, because an image name can be reused. */
function whyUnsupported(
  observed: Observed,
  sets: readonly KubeObject[],
  image: string,
  asked: EngineVersion,
): string {
  if (isAtLeast(UNREPORTED_NEWEST, asked)) return '';
  const reported = sets.flatMap((set) => {
    const { pod = null, status = null } = observed.members.get(set.metadata.name) ?? {};
    const runsImage =
      stringAt(containerOf(set), 'image') === image && pod?.specHash === templateHash(set);
    return runsImage && status !== null ? [status.newestEngineVersion ?? UNREPORTED_NEWEST] : [];
  });
  const tooOld = reported.find((newest) => !isAtLeast(newest, asked));
  if (tooOld !== undefined) {
    return `the image ${image} supports at most ${tooOld}, not ${asked}; upgrade the members first`;
  }
  if (reported.length > 0 || image === observed.operator.image) return '';
  return `${asked} applies once a member runs the image ${image} and reports that it supports this version`;
}

/** Returns the version that the members were started with. Used if the status was lost. */
function liveVersion(sets: readonly KubeObject[]): unknown {
  const args = listAt(containerOf(sets.at(0)), 'args');
  const at = args.indexOf('--engine-version');
  return at < 0 ? undefined : args[at + 1];
}

/**
 * Records since when a shard has had each capture. A stream's shard may miss a revision of the settings in which a
 * capture was absent, and learns from the other shards' origins that changes are missing.
 */
import { type CaptureOrigin, filterOf } from '#protocol/capture/definition.ts';
import type { Settings } from '#storage/feed/payload.ts';
import type { FollowingMode } from '#storage/following/state.ts';

/** Settings from a snapshot already have their origins. */
export function withCaptureOrigins(
  settings: Settings,
  previous: Settings | null,
  { epoch, isFollowing }: FollowingMode,
): Settings {
  if (settings.captures === undefined || settings.captureOrigins !== undefined) return settings;
  const fresh = {
    revision: previous === null ? 0 : settings.revision,
    promotedEpoch: isFollowing ? epoch - 1 : epoch,
  };
  const origins = settings.captures.map((definition): [string, CaptureOrigin] => {
    const { name } = definition;
    const before = previous?.captures?.find((one) => one.name === name);
    const isSame = before !== undefined && filterOf(before) === filterOf(definition);
    return [name, (isSame ? previous?.captureOrigins?.[name] : undefined) ?? fresh];
  });
  return { ...settings, captureOrigins: Object.fromEntries(origins) };
}

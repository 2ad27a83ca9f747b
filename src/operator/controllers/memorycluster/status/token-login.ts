/** Computes the condition `TokenLoginReady`. Pure. */
import type { CLUSTER_CONDITIONS, ConditionIntent } from '#api/conditions/conditions.ts';
import { truncatedList } from '#api/truncated-list.ts';
import { hasTokenUser, lacksSettings } from '#operator/topology/settings.ts';
import type { ClusterView } from '#operator/controllers/memorycluster/cluster-view.ts';
import type { SettingsPlan } from '#operator/controllers/memorycluster/membership/member-requests.ts';

export function tokenLoginReady(
  view: ClusterView,
  { settings, applied }: SettingsPlan,
): ConditionIntent<typeof CLUSTER_CONDITIONS> | null {
  if (!hasTokenUser(settings.users)) return null;
  const type = 'TokenLoginReady';
  const { tokenKeys, members } = view.observed;
  const failure = `the public keys of ServiceAccount tokens cannot be read: ${tokenKeys.error}`;
  if (settings.tokenTrust === undefined) {
    return { type, status: 'False', reason: 'KeysUnavailable', message: failure };
  }
  const serving = [...members.values()].flatMap(({ status }) =>
    status?.role === 'primary' || status?.role === 'replica' ? [status] : [],
  );
  const outdated = serving.filter(({ hasTokenTrust }) => hasTokenTrust === undefined);
  if (outdated.length > 0) {
    const message = `these members need an upgrade to accept tokens: ${truncatedList(outdated.map(({ member }) => member))}`;
    return { type, status: 'False', reason: 'MembersOutdated', message };
  }
  if (applied < settings.revision || serving.some((status) => lacksSettings(status, settings))) {
    return {
      type,
      status: 'False',
      reason: 'Applying',
      message: 'keys and users are being applied',
    };
  }
  if (tokenKeys.error !== '') {
    const message = `the previous keys remain in effect, because ${failure}`;
    return { type, status: 'True', reason: 'KeysStale', message };
  }
  const message = `members accept tokens with the audience ${settings.tokenTrust.audience}`;
  return { type, status: 'True', reason: 'KeysApplied', message };
}

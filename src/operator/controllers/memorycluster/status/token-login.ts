/** Computes the condition `TokenLoginReady`. Pure. */
import type { CLUSTER_CONDITIONS, ConditionIntent } from '#api/conditions/conditions.ts';
import { hasTokenUser } from '#control/topology/settings.ts';
import type { ClusterView } from '#operator/controllers/memorycluster/cluster-view.ts';
import type { ObservedTokenKeys } from '#operator/controllers/memorycluster/observed.ts';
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
  if (tokenKeys.refusal) {
    const message = describeRefusal(tokenKeys, settings.tokenTrust.issuer);
    return { type, status: 'False', reason: 'TokenRefused', message };
  }
  const serving = [...members.values()].flatMap(({ status }) =>
    status?.role === 'primary' || status?.role === 'replica' ? [status] : [],
  );
  const lacksKeys = serving.some((one) => one.settingsRevision < settings.revision);
  if (applied < settings.revision || lacksKeys) {
    return {
      type,
      status: 'False',
      reason: 'Applying',
      message: 'keys and users are being applied',
    };
  }
  if (tokenKeys.refusal === undefined) {
    const message =
      'the keys are applied but not tested, because the operator cannot read its test token: upgrade the chart, or set --token-test-file';
    return { type, status: 'Unknown', reason: 'KeysUntested', message };
  }
  if (tokenKeys.error !== '') {
    const message = `the previous keys remain in effect, because ${failure}`;
    return { type, status: 'True', reason: 'KeysStale', message };
  }
  const message = `members accept tokens with the audience ${settings.tokenTrust.audience}`;
  return { type, status: 'True', reason: 'KeysApplied', message };
}

function describeRefusal({ refusal, error }: ObservedTokenKeys, issuer: string): string {
  const fault = `members would refuse a real ServiceAccount token (${refusal})`;
  switch (refusal) {
    case 'wrong-issuer':
      return `${fault}: its issuer is not ${issuer}; set the chart value tokenLogin.issuer to the claim iss of a token`;
    case 'expired':
    case 'not-yet-valid':
      return `${fault}: synchronize the clocks of the nodes and the API server`;
    case 'unknown-key':
    case 'wrong-signature':
      return error === ''
        ? `${fault}: no key of ${issuer} has signed it; set the chart value tokenLogin.jwksUrl or tokenLogin.jwks to the signing keys`
        : `${fault}, and keys cannot be read (${error}); allow that request, also in networkPolicy.operatorEgress, or set the chart value tokenLogin.jwksUrl or tokenLogin.jwks`;
    default:
      return `${fault}: Kubernetes must sign with RS256 or ES256, and issue tokens with the requested audience and lifetime`;
  }
}

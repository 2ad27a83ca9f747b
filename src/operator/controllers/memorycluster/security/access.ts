/**
 * Plans the objects through which clients reach a cluster: the NetworkPolicy and the connection Secrets. Pure.
 *
 * Without `access.from`, the policy admits other namespaces only while the members require a login of every client.
 * The decision follows the users that the members have applied, because the spec can name an ACL that does not exist.
 */
import { isBuiltInAcl } from '#api/acl.ts';
import { fieldAt, listAt, numberAt } from '#kube/object.ts';
import type { Action } from '#operator/controllers/memorycluster/actions.ts';
import type { ClusterView } from '#operator/controllers/memorycluster/cluster-view.ts';
import type { SettingsPlan } from '#operator/controllers/memorycluster/membership/member-requests.ts';
import { networkPolicy } from '#control/resources/policies.ts';
import { connectionSecret } from '#control/resources/secrets.ts';
import { hasOpenUser } from '#control/topology/settings.ts';
import { wantedPasswords } from './passwords.ts';

export function admitsAnySource(view: ClusterView, { settings, applied }: SettingsPlan): boolean {
  if (isBuiltInAcl(view.context.spec.aclName) || hasOpenUser(settings.users)) return false;
  const { acl, settings: stored } = view.observed;
  // While no member responds, `applied` is an old value, which lost or restored settings can be below.
  const isApplied = stored === settings && applied === settings.revision;
  return isPolicyWide(view) || (acl.state === 'found' && isApplied);
}

function isPolicyWide({ observed, context }: ClusterView): boolean {
  return listAt(observed.live.get(`NetworkPolicy/${context.name}`), 'spec', 'ingress').some(
    (rule) =>
      fieldAt(rule, 'from') === undefined &&
      listAt(rule, 'ports').some((one) => numberAt(one, 'port') === context.spec.port),
  );
}

/** A paused cluster keeps its policy, unless its members are about to get a user without a password. */
export function accessActions(view: ClusterView, settings: SettingsPlan): readonly Action[] {
  const { context, observed, external } = view;
  const policy = networkPolicy(context, {
    isEgressRestricted: observed.isEgressRestricted,
    isExposed: external !== null,
    admitsAnySource: admitsAnySource(view, settings),
  });
  // The cache may lack a wider policy, which must be narrowed before the members get such users.
  const readsFirst = settings.actions.length > 0 && hasOpenUser(settings.settings.users);
  const passwords = wantedPasswords(observed);
  // A Secret without its password would let an application start that cannot log in.
  const logins = passwords
    .filter(({ current }) => current !== '')
    .map(({ user, current }) => ({ username: user, password: current }));
  const isAnonymous = !context.spec.paused && !passwords.some(({ user }) => user === 'default');
  const ca = observed.certificates.trusted;
  const secrets = [...(isAnonymous ? [null] : []), ...logins].map((login) =>
    connectionSecret(context, { ca, login, external: external?.endpoint }),
  );
  const published = context.spec.tlsEnabled && ca === '' ? [] : secrets;
  return [
    ...(context.spec.paused && !readsFirst
      ? []
      : [{ type: 'apply', manifest: policy, readsFirst } as const]),
    ...published.map((manifest): Action => ({ type: 'apply', manifest })),
  ];
}

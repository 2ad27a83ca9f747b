/**
 * Plans the requests that send members their shard's bootstrap record, their peers' addresses and the settings. Pure.
 */
import type { PeerHint, Settings } from '#protocol/admin/wire.ts';
import { memberHost, PEER_PORT, tokenAudience } from '#api/names.ts';
import type { Json } from '#api/object.ts';
import { effectiveParameters } from '#protocol/config/parameters.ts';
import type { Action } from '#operator/controllers/memorycluster/actions.ts';
import type { ClusterView } from '#operator/controllers/memorycluster/cluster-view.ts';
import { identityConfigMap } from '#control/resources/secrets.ts';
import { withLogRetention } from '#control/topology/archiving.ts';
import { bootstrapActions, settingsAction } from '#control/shards/actions.ts';
import { appliedRevision } from '#control/status/facts.ts';
import { settingsFor } from '#control/topology/settings.ts';
import { clientHostOf } from './addresses.ts';

export function formationActions(view: ClusterView): readonly Action[] {
  if (view.clusterId === '') return [];
  return view.shards.flatMap((shard): readonly Action[] => {
    const { name, formation } = shard;
    if (formation.step !== 'record') return bootstrapActions(shard);
    const record = formation.record as unknown as Json;
    const isAdopted = view.context.spec.storage.adoptClusterId === view.clusterId;
    return [{ type: 'create', manifest: identityConfigMap(view.context, name, record, isAdopted) }];
  });
}

/**
 * Sends the peer hints to each reachable member that does not have the current ones. Correctness does not depend on
 * them.
 */
export function peerActions(view: ClusterView): readonly Action[] {
  const { observed, context, shards } = view;
  const ids = new Map<string, string>();
  for (const shard of shards) {
    const known = observed.previous?.shards.find(({ name }) => name === shard.name)?.members ?? [];
    for (const { name, memberId = '' } of known) ids.set(name, memberId);
    for (const voter of observed.records.get(shard.name)?.voters ?? [])
      ids.set(voter.name, voter.memberId);
  }
  const peers = view.members.map((member): PeerHint => {
    const memberId =
      observed.members.get(member.name)?.status?.memberId ?? ids.get(member.name) ?? '';
    const clientHost = clientHostOf(view, member);
    const external = view.external?.members.get(member.name)?.hint;
    return {
      name: member.name,
      shard: member.shard,
      ...(memberId === '' ? {} : { memberId }),
      kind: member.kind,
      host: memberHost(context, member.name),
      peerPort: PEER_PORT,
      clientPort: context.spec.port,
      ...(clientHost === undefined ? {} : { clientHost }),
      ...(external === undefined ? {} : { external }),
    };
  });
  const hash = JSON.stringify(peers);
  const outdated = view.members.filter(({ name }) => {
    const observedMember = observed.members.get(name);
    return (
      observedMember !== undefined &&
      observedMember.status !== null &&
      observedMember.peersHash !== hash
    );
  });
  if (outdated.length === 0) return [];
  const found = peers.map((peer) => {
    const address = addressOf(view, peer.name);
    return address === '' ? peer : { ...peer, address };
  });
  return outdated.map(
    ({ name }): Action => ({ type: 'put-peers', member: name, hash, peers: found }),
  );
}

/**
 * Returns the IP address of a member's pod, or '' if unknown. For 30 seconds DNS may return the old address or no
 * address, so members that start together would not find each other. An address change does not resend the hints: the
 * member with the new address receives all other addresses and connects to its peers.
 */
function addressOf({ observed }: ClusterView, member: string): string {
  const pod = observed.members.get(member)?.pod ?? null;
  return pod === null || pod.deleting ? '' : pod.ip;
}

export interface SettingsPlan {
  readonly actions: readonly Action[];
  readonly settings: Settings;
  /** The lowest settings revision among the data members of formed shards; 0 before any shard is formed. */
  readonly applied: number;
}

export function planSettings(view: ClusterView): SettingsPlan {
  const { observed, shards } = view;
  const { signer } = observed.tokenKeys;
  const { namespace, name: clusterName } = view.context;
  const { settings, changed } = settingsFor(
    observed.acl,
    withLogRetention(effectiveParameters(view.context.spec.parameters), view.context.spec, shards),
    observed.settings,
    shards,
    signer && { ...signer, audience: tokenAudience(namespace, clusterName), clusterName },
  );
  const applied = appliedRevision(view.settled, observed.previous);
  if (changed) return { actions: [{ type: 'store-settings', settings }], settings, applied };
  const actions = shards.flatMap((shard) => settingsAction(shard, settings) ?? []);
  return { actions, settings, applied };
}

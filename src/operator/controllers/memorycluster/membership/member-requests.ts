/**
 * Plans the requests that send members their shard's bootstrap record, their peers' addresses and the settings. Pure.
 */
import type { PeerHint, Settings } from '#protocol/admin/wire.ts';
import { memberHost, PEER_PORT, tokenAudience } from '#api/names.ts';
import type { Json } from '#api/object.ts';
import { effectiveParameters } from '#protocol/config/parameters.ts';
import type { Action } from '#operator/controllers/memorycluster/actions.ts';
import type { ClusterView } from '#operator/controllers/memorycluster/cluster-view.ts';
import { contentHash } from '#control/resources/content-hash.ts';
import { identityConfigMap } from '#control/resources/secrets.ts';
import { withLogRetention } from '#control/topology/archiving.ts';
import { bootstrapActions, settingsAction } from '#control/shards/actions.ts';
import { appliedRevision } from '#control/status/facts.ts';
import type { Member } from '#control/topology/members.ts';
import { settingsFor } from '#control/topology/settings.ts';
import {
  claimsOf,
  isMarkedEmpty,
  memberOf,
} from '#operator/controllers/memorycluster/storage/claims.ts';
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
 * them. A member uses the IDs and client addresses of its own shard only, so a change of these is sent to no other.
 */
export function peerActions(view: ClusterView): readonly Action[] {
  const { observed, context, members } = view;
  const ids = recordedIds(view);
  const namesHash = contentHash({ names: members.map(({ name }) => name).join() });
  const groups = [...Map.groupBy(members, ({ shard }) => shard).values()];
  const shards = groups.map((ofShard) => {
    const own = ofShard.map((member) => detailedHint(view, member, ids));
    const hash = namesHash + JSON.stringify(own);
    const outdated = ofShard.filter(({ name }) => {
      const known = observed.members.get(name);
      return known !== undefined && known.status !== null && known.peersHash !== hash;
    });
    return { own, hash, outdated };
  });
  if (shards.every(({ outdated }) => outdated.length === 0)) return [];
  const withAddress = (peer: PeerHint): PeerHint => {
    const address = addressOf(view, peer.name);
    return address === '' ? peer : { ...peer, address };
  };
  const basic = groups.map((group) => group.map((one) => withAddress(basicHint(context, one))));
  return shards.flatMap(({ own, hash, outdated }, at) => {
    if (outdated.length === 0) return [];
    const peers = basic.with(at, own.map(withAddress)).flat();
    return outdated.map(({ name }): Action => ({ type: 'put-peers', member: name, hash, peers }));
  });
}

/** Returns the memberIds in the status and in the bootstrap records, by member name. */
function recordedIds({ observed }: ClusterView): ReadonlyMap<string, string> {
  const reported = observed.previous?.shards.flatMap(({ members }) => members) ?? [];
  const first = [...observed.records.values()].flatMap(({ voters }) => voters);
  return new Map([...reported, ...first].map(({ name, memberId = '' }) => [name, memberId]));
}

function basicHint(context: ClusterView['context'], { name, shard, kind }: Member): PeerHint {
  const host = memberHost(context, name);
  return { name, shard, kind, host, peerPort: PEER_PORT, clientPort: context.spec.port };
}

function detailedHint(
  view: ClusterView,
  member: Member,
  ids: ReadonlyMap<string, string>,
): PeerHint {
  const { name } = member;
  const memberId = view.observed.members.get(name)?.status?.memberId ?? ids.get(name) ?? '';
  const clientHost = clientHostOf(view, member);
  const external = view.external?.members.get(name)?.hint;
  return {
    ...basicHint(view.context, member),
    ...(memberId === '' ? {} : { memberId }),
    ...(clientHost === undefined ? {} : { clientHost }),
    ...(external === undefined ? {} : { external }),
  };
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
import { aclWithPasswords } from '#operator/controllers/memorycluster/security/passwords.ts';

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
  const { spec } = view.context;
  // A revocation applies to a paused cluster too, but its other settings stay.
  const frozen = spec.paused ? observed.settings : null;
  const { settings, changed } = settingsFor(
    aclWithPasswords(observed),
    frozen?.parameters ?? withLogRetention(effectiveParameters(spec.parameters), spec),
    observed.settings,
    shards,
    signer && { ...signer, audience: tokenAudience(namespace, clusterName), clusterName },
    frozen === null ? view.intent.captures : (frozen.captures ?? []),
  );
  const applied = appliedRevision(view.settled, observed.previous);
  if (changed) {
    const mustWait = hasUnknownRevision(view);
    return { actions: mustWait ? [] : [{ type: 'store-settings', settings }], settings, applied };
  }
  const actions = shards.flatMap((shard) => settingsAction(shard, settings) ?? []);
  return { actions, settings, applied };
}

/**
 * True if volumes hold settings, and no primary reports their revision. If the Secret was lost or restored, new
 * settings could get that revision, and would never be applied.
 */
function hasUnknownRevision({ observed, shards }: ClusterView): boolean {
  return (
    shards.every(({ primary }) => primary === undefined) &&
    !claimsOf(observed)
      .filter(({ metadata }) => memberOf(metadata.name))
      .every(isMarkedEmpty)
  );
}

/**
 * Describes a shard in Sentinel terms: one master with the cluster's name, its replicas, and the Sentinels, which are
 * the data members themselves.
 */
import {
  CLIENT_LISTENER,
  endpointOf,
  type MemberDescriptor,
  nodeIdOf,
  SENTINEL_LISTENER,
  type ShardDescriptor,
} from '#protocol/slots/descriptor.ts';
import type { LinksDown } from '#node/cluster/links-down.ts';

/** One server, or one Sentinel. */
export interface Instance {
  /** 40 hexadecimal digits. */
  readonly id: string;
  readonly host: string;
  readonly port: number;
  readonly online: boolean;
}

export interface ShardView {
  /** The master name that clients use. */
  readonly name: string;
  readonly epoch: number;
  /** The primary or, marked as offline, the last primary. Null if there has never been one. */
  readonly master: Instance | null;
  readonly replicas: readonly Instance[];
  /** All Sentinels except this member. */
  readonly sentinels: readonly Instance[];
  /** The number of voters needed to elect a primary. `usable` is the number that are online. */
  readonly quorum: number;
  readonly usable: number;
}

/**
 * @param self the memberId of this member.
 * @param primary the primary's memberId, or '' if there is none. `descriptor` may still be from the previous primary.
 * @param linksDown used only without a primary, because no member updates the descriptor then.
 */
export function viewOf(
  name: string,
  descriptor: ShardDescriptor,
  self: string,
  primary: string,
  linksDown: LinksDown,
): ShardView {
  const members = descriptor.members.filter(({ role }) => role !== 'learner');
  const isOnline = ({ memberId, state }: MemberDescriptor): boolean => {
    if (memberId === self || memberId === primary) return true;
    if (primary === '' && linksDown.has(memberId)) return false;
    return state === 'online' && memberId !== descriptor.primary;
  };
  const instances = (listener: string): Instance[] =>
    members.flatMap((member) => {
      const endpoint = endpointOf(member, listener);
      if (endpoint === undefined) return [];
      const { host, port } = endpoint;
      return [{ id: nodeIdOf(member.memberId), host, port, online: isOnline(member) }];
    });
  const servers = instances(CLIENT_LISTENER);
  const masterId = nodeIdOf(primary || descriptor.primary);
  const master = servers.find(({ id }) => id === masterId);
  return {
    name,
    epoch: descriptor.term,
    master: master === undefined ? null : { ...master, online: primary !== '' },
    replicas: servers.filter((server) => server !== master),
    sentinels: instances(SENTINEL_LISTENER).filter(({ id }) => id !== nodeIdOf(self)),
    quorum: Math.floor(members.length / 2) + 1,
    usable: members.filter(isOnline).length,
  };
}

/** Returns the [channel, message] pairs that a Sentinel would publish for the change from `before` to `now`. */
export function eventsBetween(before: ShardView, now: ShardView): [string, string][] {
  const { name, master, replicas } = now;
  const old = before.master;
  if (master === null || old === null) return [];
  const about = ({ host, port }: Instance): string =>
    `slave ${host}:${port} ${host} ${port} @ ${name} ${master.host} ${master.port}`;
  if (master.id !== old.id) {
    const change = [name, old.host, old.port, master.host, master.port].join(' ');
    return [
      ['+switch-master', change],
      ...replicas.map((replica): [string, string] => ['+slave', about(replica)]),
    ];
  }
  return replicas.flatMap((replica): [string, string][] => {
    const was = before.replicas.find(({ id }) => id === replica.id);
    if (was === undefined) return [['+slave', about(replica)]];
    if (was.online === replica.online) return [];
    return [[replica.online ? '-sdown' : '+sdown', about(replica)]];
  });
}

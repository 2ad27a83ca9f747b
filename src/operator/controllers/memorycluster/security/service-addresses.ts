/**
 * Finds the IP addresses of a cluster's Services for its server certificate. A client such as ioredis resolves the
 * configured host name itself and then verifies the certificate against the address. Pure.
 */
import { clientServiceName, memberServiceName, primaryServiceName } from '#api/names.ts';
import { ownedBy } from '#kube/apply.ts';
import { type KubeObject, listAt } from '#kube/object.ts';
import {
  type Allocated,
  externalNames,
} from '#operator/controllers/memorycluster/external/addresses.ts';
import type { Member } from '#control/topology/members.ts';

export interface ServiceAddresses {
  /** The IP addresses and external host names that a newly issued certificate gets. */
  readonly all: readonly string[];
  /** The addresses that a certificate may lack without being issued again. */
  readonly deferred: readonly string[];
}

/** Above this number of data members, their addresses are omitted, because every full TLS handshake sends them. */
const MAX_MEMBERS = 60;

/** Returns the addresses of all Services of the cluster, including the external ones. */
export function certificateAddresses(
  observed: Allocated,
  members: readonly Pick<Member, 'name' | 'kind'>[],
): ServiceAddresses {
  const { name, uid = '' } = observed.object.metadata;
  const { all, deferred } = serviceAddresses(observed.live, { name, uid }, members);
  return { all: [...all, ...externalNames(observed, members)], deferred };
}

/**
 * A member gets its Service only after it has loaded the newest certificate, which takes up to two minutes. The
 * members' addresses are therefore deferred until all have a Service, so that they cause one renewal in total.
 *
 * @param live the cluster's objects, by `Kind/name`
 */
export function serviceAddresses(
  live: ReadonlyMap<string, KubeObject>,
  { name, uid }: { readonly name: string; readonly uid: string },
  members: readonly Pick<Member, 'name' | 'kind'>[],
): ServiceAddresses {
  const addressesOf = (service: string): string[] => {
    const found = live.get(`Service/${service}`);
    if (found === undefined || !ownedBy(uid)(found)) return [];
    return listAt(found, 'spec', 'clusterIPs').filter((address) => typeof address === 'string');
  };
  const data = members.filter(({ kind }) => kind === 'data');
  const ofMembers =
    data.length > MAX_MEMBERS ? [] : data.map((one) => addressesOf(memberServiceName(one.name)));
  const shared = [clientServiceName(name), primaryServiceName(name)].flatMap(addressesOf);
  return {
    all: [...shared, ...ofMembers.flat()],
    deferred: ofMembers.every((addresses) => addresses.length > 0) ? [] : ofMembers.flat(),
  };
}

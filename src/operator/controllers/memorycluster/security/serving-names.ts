/** Lists the names of a cluster's server certificate, for its own CA and for cert-manager alike. Pure. */
import type { MemoryClusterSpec } from '#api/memorycluster.ts';
import { servingNames } from '#api/names.ts';
import type { ClusterDnsScope } from '#api/names.ts';
import { splitNames } from '#control/resources/certificate-names.ts';
import type { Member } from '#control/topology/members.ts';
import type { ServiceAddresses } from './service-addresses.ts';

export interface ServingSubject {
  readonly dnsNames: readonly string[];
  readonly ipAddresses: readonly string[];
  /** The addresses that a certificate may lack without being issued again. */
  readonly optionalAddresses: readonly string[];
}

/** Drops invalid names. accept.ts reports them. */
export function servingSubject(
  scope: ClusterDnsScope & { readonly spec: MemoryClusterSpec },
  members: readonly Member[],
  addresses: ServiceAddresses,
): ServingSubject {
  const { dnsNames, ipAddresses } = splitNames([
    ...servingNames(scope, members),
    ...addresses.all,
    ...scope.spec.tls.extraNames,
  ]);
  return { dnsNames, ipAddresses, optionalAddresses: addresses.deferred };
}

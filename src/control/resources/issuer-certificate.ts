/** Builds the cert-manager Certificate of a cluster that sets `tls.issuerRef`. */
import { issuedSecretName } from '#api/names.ts';
import type { ClusterScope, Manifest } from './manifest.ts';
import { clusterLabels, ownedMetadata, withoutEmpty } from './manifest.ts';

export function issuerCertificate(
  context: ClusterScope,
  dnsNames: readonly string[],
  ipAddresses: readonly string[],
): Manifest {
  const name = issuedSecretName(context.name);
  return {
    apiVersion: 'cert-manager.io/v1',
    kind: 'Certificate',
    metadata: ownedMetadata(context, name),
    spec: {
      secretName: name,
      secretTemplate: { labels: clusterLabels(context.name) },
      issuerRef: context.spec.tls.issuerRef,
      // Some issuers require a common name, and that it is one of the DNS names.
      commonName: context.name,
      ...withoutEmpty({ dnsNames, ipAddresses }),
      usages: ['digital signature', 'server auth'],
      // A member signs once for each full handshake, which costs far less with ECDSA than with RSA.
      privateKey: { algorithm: 'ECDSA', size: 256, rotationPolicy: 'Always' },
      revisionHistoryLimit: 1,
    },
  };
}

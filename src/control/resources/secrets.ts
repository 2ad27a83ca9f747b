/** Builds a cluster's Secrets and ConfigMaps: certificates, connection details and bootstrap records. */
import {
  caConfigMapName,
  caSecretName,
  clientHost,
  connectionSecretName,
  identityConfigMapName,
  LABELS,
  peerTlsSecretName,
  servingSecretName,
} from '#api/names.ts';
import type { Json } from '#api/object.ts';
import type { Member } from '#control/topology/members.ts';
import type { ClusterContext, ClusterScope, Manifest } from './manifest.ts';
import { memberLabels, ownedMetadata, shardLabels, withoutEmpty } from './manifest.ts';
import { primaryHost } from './services.ts';

/** A certificate and its key, PEM. */
export interface PemPair {
  readonly certificate: string;
  readonly key: string;
}

/** A certificate and key, with the PEM bundle of CAs that verify the other side. */
export interface PemIdentity extends PemPair {
  readonly ca: string;
}

/** A CA of the cluster, with its key. Never mounted anywhere. */
export function caSecret(context: ClusterContext, ca: 'client' | 'peer', pair: PemPair): Manifest {
  return tlsSecret(context, caSecretName(context.name, ca), {
    'tls.crt': pair.certificate,
    'tls.key': pair.key,
  });
}

/** The certificate that clients see, with the state of a change of its signer. */
export interface ServingIdentity extends PemIdentity {
  /** True if the cluster's own CA did not sign the certificate. */
  readonly isCopy: boolean;
  /** The CAs of the next or the former signer, which clients should also trust; '' outside a change. */
  readonly otherCa: string;
  /** When `otherCa` last changed (RFC 3339); '' outside a change. */
  readonly since: string;
}

export function servingSecret(context: ClusterScope, identity: ServingIdentity): Manifest {
  const { isCopy, otherCa, since } = identity;
  const state = { source: isCopy ? 'copy' : '', 'other-ca.crt': otherCa, 'other-ca-since': since };
  return tlsSecret(context, servingSecretName(context.name), {
    ...identityData(identity),
    ...withoutEmpty(state),
  });
}

/** The certificate of a member for peer and admin connections. */
export function peerTlsSecret(
  context: ClusterContext,
  member: Member,
  identity: PemIdentity,
): Manifest {
  const name = peerTlsSecretName(context.name, member.name);
  const labels = memberLabels(context.name, member);
  return tlsSecret(context, name, identityData(identity), labels);
}

export interface ConnectionDetails {
  /** PEM; '' without TLS. */
  readonly ca: string;
  /** Null unless the operator has generated the password. */
  readonly login: { readonly username: string; readonly password: string } | null;
  /** The endpoint for clients outside Kubernetes. */
  readonly external: { readonly host: string; readonly port: number } | undefined;
}

/**
 * Builds a Secret with the connection details, in the format of Service Binding. Cluster-aware clients use `host` or
 * `uri`; others use `primaryHost` or `primaryUri`.
 */
export function connectionSecret(
  context: ClusterContext,
  { ca, login, external }: ConnectionDetails,
): Manifest {
  const host = clientHost(context);
  const primary = primaryHost(context);
  const { port, tlsEnabled } = context.spec;
  const user = login === null ? '' : `${login.username}:${login.password}@`;
  const uri = (at: string, atPort = port): string =>
    `${tlsEnabled ? 'rediss' : 'redis'}://${user}${at.includes(':') ? `[${at}]` : at}:${atPort}`;
  return {
    apiVersion: 'v1',
    kind: 'Secret',
    metadata: ownedMetadata(context, connectionSecretName(context.name, login?.username)),
    type: 'Opaque',
    data: encoded({
      type: 'redis',
      provider: 'holdfast',
      host,
      port: String(port),
      ssl: String(tlsEnabled),
      uri: uri(host),
      ...login,
      ...(primary === undefined ? {} : { primaryHost: primary, primaryUri: uri(primary) }),
      ...(tlsEnabled ? { 'ca.crt': ca } : {}),
      ...(external && {
        externalHost: external.host,
        externalPort: String(external.port),
        externalUri: uri(external.host, external.port),
      }),
    }),
  };
}

/** Builds the ConfigMap with the CA (PEM) that clients use to verify the cluster. */
export function caConfigMap(context: ClusterContext, ca: string): Manifest {
  return {
    apiVersion: 'v1',
    kind: 'ConfigMap',
    metadata: ownedMetadata(context, caConfigMapName(context.name)),
    data: { 'ca.crt': ca },
  };
}

/** The key of {@link identityConfigMap} that holds the record. */
export const IDENTITY_KEY = 'record.json';

/**
 * Builds the ConfigMap with a shard's bootstrap record. It is created once and never updated, because creating it forms
 * the shard.
 *
 * @param isAdopted true if the record was recovered from existing volumes.
 */
export function identityConfigMap(
  context: ClusterContext,
  shard: string,
  record: Json,
  isAdopted = false,
): Manifest {
  const mark = isAdopted ? { [LABELS.adopted]: 'true' } : {};
  return {
    apiVersion: 'v1',
    kind: 'ConfigMap',
    metadata: ownedMetadata(context, identityConfigMapName(context.name, shard), {
      labels: { ...shardLabels(context.name, shard), ...mark },
    }),
    immutable: true,
    data: { [IDENTITY_KEY]: JSON.stringify(record) },
  };
}

function identityData({ certificate, key, ca }: PemIdentity): Readonly<Record<string, string>> {
  return { 'tls.crt': certificate, 'tls.key': key, 'ca.crt': ca };
}

function tlsSecret(
  context: ClusterScope,
  name: string,
  content: Readonly<Record<string, string>>,
  labels?: Readonly<Record<string, string>>,
): Manifest {
  return {
    apiVersion: 'v1',
    kind: 'Secret',
    metadata: ownedMetadata(context, name, labels === undefined ? {} : { labels }),
    type: 'kubernetes.io/tls',
    data: encoded(content),
  };
}

/** PEM and the like are ASCII, so base64 needs no encoding of characters first. */
export function encoded(
  content: Readonly<Record<string, string>>,
): Readonly<Record<string, string>> {
  return Object.fromEntries(Object.entries(content).map(([key, text]) => [key, btoa(text)]));
}

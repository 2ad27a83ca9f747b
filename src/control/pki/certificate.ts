/**
 * Creates certificate authorities and issues certificates: ECDSA P-256, SHA-256, PEM input and output. A cluster has
 * one CA for its client port (unless the user supplies an issuer) and one for peer and admin connections. CA keys are
 * used only here. The identity on peer and admin connections is the SAN URI from {@link memberUri} or
 * {@link operatorUri}, and code that verifies a chain must also check that URI.
 */
// @peculiar/x509 needs this polyfill when it loads.
import 'reflect-metadata';
import { randomBytes, webcrypto } from 'node:crypto';
import {
  AuthorityKeyIdentifierExtension,
  BasicConstraintsExtension,
  ExtendedKeyUsage,
  ExtendedKeyUsageExtension,
  KeyUsageFlags,
  KeyUsagesExtension,
  type Name,
  PemConverter,
  SubjectAlternativeNameExtension,
  SubjectKeyIdentifierExtension,
  X509Certificate,
  X509CertificateGenerator,
} from '@peculiar/x509';
import { invariant } from '#base/invariant.ts';

const ALGORITHM = { name: 'ECDSA', namedCurve: 'P-256', hash: 'SHA-256' } as const;
const DAY_MS = 86_400_000;
/** Certificates are backdated by this much, because the clocks of machines differ. */
const CLOCK_SKEW_MS = 5 * 60_000;

/** Expiry times that are at most this far apart differ only to identify their certificates. */
export const SAME_EXPIRY_MS = 3_600_000;

export const CA_YEARS = 10;
export const LEAF_DAYS = 90;

/** A certificate and its private key (PKCS #8), both PEM. */
export interface KeyPair {
  readonly certificate: string;
  readonly key: string;
}

/** The names a certificate is valid for. */
export interface SubjectNames {
  readonly dnsNames?: readonly string[];
  readonly ipAddresses?: readonly string[];
  readonly uris?: readonly string[];
}

export interface IssueRequest extends SubjectNames {
  readonly ca: KeyPair;
  /** 1 to 64 characters (RFC 5280). It is informational and never verified. */
  readonly commonName: string;
  /** Validity in days; default {@link LEAF_DAYS}. It is capped at the CA's expiry. */
  readonly days?: number;
  /** Defaults to both, because members are each other's clients and servers. */
  readonly usages?: readonly ('server' | 'client')[];
  /** Milliseconds since the Unix epoch; default now. */
  readonly nowMs?: number;
  /** The certificate that this one replaces. The new one gets another expiry time, by which members identify it. */
  readonly replaces?: string;
}

/** The SAN URI of every member of a cluster, on peer and admin links. */
export function memberUri(clusterId: string): string {
  return `holdfast://${clusterId}/member`;
}

/** The SAN URI that authorizes the operator to call a cluster's admin API. */
export function operatorUri(clusterId: string): string {
  return `holdfast://${clusterId}/operator`;
}

/** The SAN URI of backup jobs. It authorizes only the backup and restore requests of a cluster's admin API. */
export function backupJobUri(clusterId: string): string {
  return `holdfast://${clusterId}/courier`;
}

export function replicatorUri(clusterId: string): string {
  return `holdfast://${clusterId}/replicator`;
}

/**
 * Creates a self-signed CA that may sign only leaves and, with `mayCrossSign`, its successor. `nowMs` is milliseconds
 * since the Unix epoch.
 */
export async function createCa(
  name: string | Name,
  options: {
    readonly years?: number;
    readonly nowMs?: number;
    readonly mayCrossSign?: boolean;
  } = {},
): Promise<KeyPair> {
  const { years = CA_YEARS, nowMs = Date.now(), mayCrossSign = false } = options;
  const keys = await webcrypto.subtle.generateKey(ALGORITHM, true, ['sign', 'verify']);
  const certificate = await X509CertificateGenerator.createSelfSigned({
    name: typeof name === 'string' ? [{ CN: [name] }] : name,
    keys,
    notBefore: new Date(nowMs - CLOCK_SKEW_MS),
    notAfter: new Date(nowMs + years * 365.25 * DAY_MS),
    signingAlgorithm: ALGORITHM,
    extensions: [
      new BasicConstraintsExtension(true, mayCrossSign ? 1 : 0, true),
      new KeyUsagesExtension(KeyUsageFlags.keyCertSign | KeyUsageFlags.cRLSign, true),
      await SubjectKeyIdentifierExtension.create(keys.publicKey),
    ],
  });
  return { certificate: pem(certificate), key: await exportKey(keys.privateKey) };
}

/**
 * Creates the CA that replaces another. Its name gets a random suffix, because a certificate without a key identifier
 * selects its CA by name. The exception is the successor of a `crossSigner` that may sign only leaves: it takes the
 * same name, because the path length limit does not count a certificate whose subject is its issuer (RFC 5280, 6.1).
 */
export function createSuccessor(name: string, crossSigner: KeyPair | null): Promise<KeyPair> {
  const old = parse(crossSigner?.certificate ?? '');
  const isLimited = old?.getExtension(BasicConstraintsExtension)?.pathLength === 0;
  const unique = `${name} ${randomBytes(4).toString('hex')}`;
  return createCa(isLimited ? old.subjectName : unique, { mayCrossSign: crossSigner !== null });
}

/**
 * Signs the name and key of the CA `successor` with `ca`. A server that sends the result after its own certificate is
 * accepted by clients that trust either CA, until `ca` expires.
 */
export async function crossSign(successor: string, ca: KeyPair): Promise<string> {
  const [next, authority] = [successor, ca.certificate].map((text) => new X509Certificate(text));
  const certificate = await X509CertificateGenerator.create({
    subject: next.subjectName,
    issuer: authority.subjectName,
    publicKey: next.publicKey,
    signingKey: await importKey(ca.key),
    signingAlgorithm: ALGORITHM,
    notBefore: next.notBefore,
    notAfter: authority.notAfter,
    extensions: [
      new BasicConstraintsExtension(true, 0, true),
      new KeyUsagesExtension(KeyUsageFlags.keyCertSign | KeyUsageFlags.cRLSign, true),
      await AuthorityKeyIdentifierExtension.create(authority.publicKey),
      await SubjectKeyIdentifierExtension.create(next.publicKey),
    ],
  });
  return pem(certificate);
}

/** Generates a key and a certificate for it, signed by `request.ca`. Rejects if the CA has expired. */
export async function issue(request: IssueRequest): Promise<KeyPair> {
  const { ca, commonName, days = LEAF_DAYS, nowMs = Date.now() } = request;
  invariant(commonName.length >= 1 && commonName.length <= 64, 'commonName has 1 to 64 characters');
  const authority = new X509Certificate(ca.certificate);
  if (authority.notAfter.getTime() <= nowMs) {
    throw Object.assign(new Error(`the CA expired at ${authority.notAfter.toISOString()}`), {
      code: 'CA_EXPIRED',
    });
  }
  const keys = await webcrypto.subtle.generateKey(ALGORITHM, true, ['sign', 'verify']);
  const notAfterMs = expiryOf(nowMs + days * DAY_MS, authority, parse(request.replaces ?? ''));
  const certificate = await X509CertificateGenerator.create({
    subject: [{ CN: [commonName] }],
    issuer: authority.subjectName,
    publicKey: keys.publicKey,
    signingKey: await importKey(ca.key),
    signingAlgorithm: ALGORITHM,
    notBefore: new Date(Math.max(nowMs - CLOCK_SKEW_MS, authority.notBefore.getTime())),
    notAfter: new Date(notAfterMs),
    extensions: [
      new BasicConstraintsExtension(false, undefined, true),
      new KeyUsagesExtension(KeyUsageFlags.digitalSignature, true),
      new ExtendedKeyUsageExtension(extendedUsages(request.usages ?? ['server', 'client'])),
      alternativeNames(request),
      await AuthorityKeyIdentifierExtension.create(authority.publicKey),
      await SubjectKeyIdentifierExtension.create(keys.publicKey),
    ],
  });
  return { certificate: pem(certificate), key: await exportKey(keys.privateKey) };
}

/**
 * Caps the expiry time at that of the CA, and keeps it distinct from those of recently replaced certificates: times
 * only increase below the cap, and only decrease at it. A certificate stores whole seconds.
 */
function expiryOf(wantedMs: number, ca: X509Certificate, replaced: X509Certificate | null): number {
  const capMs = ca.notAfter.getTime();
  const cappedMs = Math.min(wantedMs, capMs);
  const beforeMs = replaced?.notAfter.getTime() ?? 0;
  if (Math.abs(cappedMs - beforeMs) > SAME_EXPIRY_MS) return cappedMs;
  const laterMs = Math.max(wantedMs, beforeMs + 1000);
  return laterMs < capMs ? laterMs : Math.min(beforeMs, capMs) - 1000;
}

function parse(text: string): X509Certificate | null {
  try {
    return new X509Certificate(text);
  } catch {
    return null;
  }
}

function extendedUsages(usages: readonly ('server' | 'client')[]): ExtendedKeyUsage[] {
  invariant(usages.length > 0, 'a certificate has at least one usage');
  return usages.map((usage) =>
    usage === 'server' ? ExtendedKeyUsage.serverAuth : ExtendedKeyUsage.clientAuth,
  );
}

function alternativeNames(names: SubjectNames): SubjectAlternativeNameExtension {
  const { dnsNames = [], ipAddresses = [], uris = [] } = names;
  invariant(
    dnsNames.length + ipAddresses.length + uris.length > 0,
    'a certificate has at least one subject alternative name',
  );
  return new SubjectAlternativeNameExtension([
    ...dnsNames.map((value) => ({ type: 'dns', value }) as const),
    ...ipAddresses.map((value) => ({ type: 'ip', value }) as const),
    ...uris.map((value) => ({ type: 'url', value }) as const),
  ]);
}

/** PEM text that ends in a line feed, so that texts can be concatenated. */
function pem(certificate: X509Certificate): string {
  return `${certificate.toString('pem').trim()}\n`;
}

async function exportKey(key: webcrypto.CryptoKey): Promise<string> {
  const der = await webcrypto.subtle.exportKey('pkcs8', key);
  return `${PemConverter.encode(der, PemConverter.PrivateKeyTag).trim()}\n`;
}

async function importKey(text: string): Promise<webcrypto.CryptoKey> {
  const der = PemConverter.decodeFirst(text);
  return await webcrypto.subtle.importKey('pkcs8', der, ALGORITHM, false, ['sign']);
}

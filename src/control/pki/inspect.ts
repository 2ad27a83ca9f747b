/**
 * Parses certificates and decides whether they must be reissued. It uses OpenSSL's parser (node:crypto) instead of the
 * library that writes them, so that the two check each other.
 */
import { createPrivateKey, X509Certificate } from 'node:crypto';
import { type KeyPair, SAME_EXPIRY_MS, type SubjectNames } from './certificate.ts';
import { splitBundle } from './rotation.ts';

const DAY_MS = 86_400_000;
/** A 90-day certificate is renewed after 60 days. The remainder leaves time to notice a failing renewal. */
export const RENEW_BEFORE_DAYS = 30;

export interface CertificateInfo {
  readonly subject: string;
  readonly issuer: string;
  readonly notBefore: Date;
  readonly notAfter: Date;
  readonly dnsNames: readonly string[];
  readonly ipAddresses: readonly string[];
  readonly uris: readonly string[];
  readonly isCa: boolean;
  /** SHA-256 of the DER, upper-case hex with colons. */
  readonly fingerprint: string;
}

/** The reason why a certificate must be reissued. */
export type RenewalReason = 'Unreadable' | 'Expiring' | 'NamesChanged' | 'OtherIssuer';

interface Facts {
  readonly info: CertificateInfo;
  /** By the fingerprint of a CA, whether it signed the certificate. */
  readonly signedBy: Map<string, boolean>;
}

/**
 * Every reconcile checks all certificates of its cluster, so the results are cached by PEM text. The cache is limited
 * by age, because a size limit would make it useless for an operator with more certificates than that.
 */
const known = new Map<string, Facts>();
const KNOWN_MS = 3_600_000;
let clearedAtMs = 0;

function factsOf(pem: string): Facts {
  const cached = known.get(pem);
  if (cached !== undefined) return cached;
  if (performance.now() - clearedAtMs > KNOWN_MS) {
    known.clear();
    clearedAtMs = performance.now();
  }
  const certificate = new X509Certificate(pem);
  const info = {
    subject: certificate.subject,
    issuer: certificate.issuer,
    notBefore: certificate.validFromDate,
    notAfter: certificate.validToDate,
    ...alternativeNames(certificate.subjectAltName ?? ''),
    isCa: certificate.ca,
    fingerprint: certificate.fingerprint256,
  };
  const facts = { info, signedBy: new Map<string, boolean>() };
  known.set(pem, facts);
  return facts;
}

function isSignedBy(pem: string, ca: string): boolean {
  const { signedBy } = factsOf(pem);
  const { fingerprint } = inspect(ca);
  const isSigned =
    signedBy.get(fingerprint) ?? new X509Certificate(pem).verify(new X509Certificate(ca).publicKey);
  signedBy.set(fingerprint, isSigned);
  return isSigned;
}

/** Parses the first certificate in `pem`. Throws Node's error if there is none. Do not modify the result. */
export function inspect(pem: string): CertificateInfo {
  return factsOf(pem).info;
}

/**
 * Returns why a user-supplied certificate, key or CA is unusable, or null if all are usable. The message never contains
 * the key.
 */
export function pairProblem({ certificate, key }: KeyPair, ca: string): string | null {
  let leaf: X509Certificate;
  try {
    leaf = new X509Certificate(certificate);
  } catch {
    return 'tls.crt holds no certificate in PEM';
  }
  try {
    if (!leaf.checkPrivateKey(createPrivateKey(key))) return 'tls.key is not the key of tls.crt';
  } catch {
    return 'tls.key holds no private key in PEM without a passphrase';
  }
  try {
    inspect(ca);
    return null;
  } catch {
    return 'ca.crt holds no certificate in PEM';
  }
}

/** Returns when the first certificate in `pem` expires, in milliseconds since the Unix epoch; 0 if there is none. */
export function expiryMs(pem: string): number {
  try {
    return inspect(pem).notAfter.getTime();
  } catch {
    return 0;
  }
}

/** Returns the CA in `bundle` that signed a certificate of `chain`, or null. It prefers the one that expires last. */
export function signerOf(chain: string, bundle: string): string | null {
  const signers = splitBundle(bundle).filter((ca) => {
    try {
      return splitBundle(chain).some((pem) => isSignedBy(pem, ca));
    } catch {
      return false;
    }
  });
  return signers.toSorted((one, other) => expiryMs(one) - expiryMs(other)).at(-1) ?? null;
}

/**
 * Returns true if `bundle` has a CA that signed `chain`, but no path to a self-signed certificate. Go and Java accept
 * an intermediate as a trust anchor. OpenSSL does not, and once it has reached `bundle` it ignores the rest of `chain`.
 */
export function lacksRoot(chain: string, bundle: string): boolean {
  const [sent, trusted] = [chain, bundle].map((text) =>
    splitBundle(text).filter((pem) => expiryMs(pem) !== 0),
  );
  const path = new Set(sent.slice(0, 1));
  for (const pem of path) {
    const isIssuer = (ca: string): boolean =>
      inspect(ca).subject === inspect(pem).issuer && isSignedBy(pem, ca);
    const isTrusted = trusted.includes(pem);
    if (isTrusted && isIssuer(pem)) return false;
    const isInBundle = trusted.some(isIssuer) || (isTrusted && pem !== sent[0]);
    for (const issuer of (isInBundle ? trusted : sent).filter(isIssuer)) path.add(issuer);
  }
  return signerOf(chain, bundle) !== null;
}

/** True if a certificate's names cover this host name, exactly or by a wildcard for its first label. */
export function isNamed(dnsNames: ReadonlySet<string>, host: string): boolean {
  return dnsNames.has(host) || dnsNames.has(host.replace(/^[^.]+/, '*'));
}

/** True if the certificate expires within {@link RENEW_BEFORE_DAYS}. */
export function needsRenewal(pem: string, nowMs: number): boolean {
  return inspect(pem).notAfter.getTime() - nowMs < RENEW_BEFORE_DAYS * DAY_MS;
}

/**
 * Returns why `pem` must be reissued to be a certificate for `names` signed by `caPem`, or null if it can stay.
 * It may lack those of the IP addresses that are in `optionalAddresses`.
 */
export function renewalReason(
  pem: string,
  names: SubjectNames & { readonly optionalAddresses?: readonly string[] },
  caPem: string,
  nowMs: number,
): RenewalReason | null {
  let info: CertificateInfo;
  let signed: boolean;
  try {
    info = inspect(pem);
    signed = isSignedBy(pem, caPem);
  } catch {
    return 'Unreadable';
  }
  if (!signed) return 'OtherIssuer';
  const addresses = (names.ipAddresses ?? []).map(canonicalAddress);
  const optional = (names.optionalAddresses ?? []).map(canonicalAddress);
  const same =
    sameSet(info.dnsNames, names.dnsNames ?? []) &&
    sameSet([...info.ipAddresses, ...optional], addresses) &&
    sameSet(info.uris, names.uris ?? []);
  if (!same) return 'NamesChanged';
  if (!needsRenewal(pem, nowMs)) return null;
  // A renewal cannot extend a certificate that already expires with its CA.
  const isCapped = expiryMs(caPem) - info.notAfter.getTime() <= SAME_EXPIRY_MS;
  return isCapped ? null : 'Expiring';
}

function sameSet(a: readonly string[], b: readonly string[]): boolean {
  const left = new Set(a);
  const right = new Set(b);
  return left.size === right.size && [...left].every((value) => right.has(value));
}

/**
 * Splits Node's text form, `DNS:a, IP Address:b, URI:c`. Node quotes a value that could be mistaken for a separator
 * (CVE-2021-44532). Holdfast's names never contain one, so a text with quotes yields no names.
 */
function alternativeNames(
  text: string,
): Required<Pick<CertificateInfo, 'dnsNames' | 'ipAddresses' | 'uris'>> {
  const names = { dnsNames: [] as string[], ipAddresses: [] as string[], uris: [] as string[] };
  if (text.includes('"')) return names;
  for (const entry of text.split(', ')) {
    if (entry.startsWith('DNS:')) names.dnsNames.push(entry.slice('DNS:'.length));
    else if (entry.startsWith('IP Address:'))
      names.ipAddresses.push(canonicalAddress(entry.slice('IP Address:'.length)));
    else if (entry.startsWith('URI:')) names.uris.push(entry.slice('URI:'.length));
  }
  return names;
}

/** Normalizes an IPv6 address to the RFC 5952 form, which WHATWG URLs use. */
function canonicalAddress(address: string): string {
  return address.includes(':') ? new URL(`http://[${address}]`).hostname.slice(1, -1) : address;
}

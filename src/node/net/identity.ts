/**
 * Identifies a TLS peer by the URI in its certificate's subject alternative names; a member has
 * `holdfast://<clusterId>/member`. A valid chain to the cluster's CA alone is not sufficient, because that CA also
 * signs the certificates of the operator and of backup jobs.
 */
import { X509Certificate } from 'node:crypto';

/** One name: its kind, and its value, which Node quotes when it could be mistaken for several names. */
const NAME = /(?:^|, )([A-Za-z ]+):("(?:[^"\\]|\\.)*"|[^,"]*)/gy;

/**
 * Extracts the URIs from Node's text form of subject alternative names (`DNS:a, URI:b`). Quoted URIs are skipped,
 * because Holdfast's URIs never need quotes. Returns no URIs unless the entire text parses.
 */
export function subjectUris(subjectAltName: string | undefined): string[] {
  if (subjectAltName === undefined) return [];
  const uris: string[] = [];
  let end = 0;
  for (const match of subjectAltName.matchAll(NAME)) {
    if (match[1] === 'URI' && !match[2].startsWith('"')) uris.push(match[2]);
    end = match.index + match[0].length;
  }
  return end === subjectAltName.length ? uris : [];
}

/** The URI that members of `clusterId` carry. */
export function memberUri(clusterId: string): string {
  return `holdfast://${clusterId}/member`;
}

/** The cluster id in a member's own certificate, or '' when it names none. */
export function clusterIdOf(certificate: Buffer | string): string {
  for (const uri of subjectUris(new X509Certificate(certificate).subjectAltName)) {
    const match = /^holdfast:\/\/([^/]+)\/member$/.exec(uri);
    if (match) return match[1];
  }
  return '';
}

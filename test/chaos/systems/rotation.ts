/** Replaces the certificates of running members, and checks that the members use the new ones. */
import { X509Certificate } from 'node:crypto';
import { readFileSync, renameSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { TLSSocket } from 'node:tls';
import { openSocket } from '#clients/redis/socket.ts';
import { issue, memberUri } from '#control/pki/certificate.ts';
import type { LocalCluster } from '#local/cluster.ts';
import type { clusterFiles } from '#local/files.ts';
import { LOOPBACK } from '#local/ports.ts';
import { CONNECT_TIMEOUT_MS } from './system.ts';

type Files = ReturnType<typeof clusterFiles>;

/** Does not sync, because that would stall the clients, which run in this process. */
export function replaceFile(path: string, content: string): void {
  writeFileSync(`${path}.new`, content, { mode: 0o600 });
  renameSync(`${path}.new`, path);
}

/** Replaces the members' peer and client certificates, which they load without a restart. */
export async function renewCertificates(cluster: LocalCluster, files: Files): Promise<void> {
  for (const { name } of cluster.members()) {
    for (const side of ['peer', 'client'] as const) {
      const [certificate, key] = ['crt', 'key'].map((end) =>
        readFileSync(join(files.pki, `${side}-ca.${end}`), 'utf8'),
      );
      const renewed = await issue({
        ca: { certificate, key },
        commonName: name,
        dnsNames: ['localhost'],
        ...(side === 'peer'
          ? { ipAddresses: [LOOPBACK], uris: [memberUri(cluster.clusterId)] }
          : { ipAddresses: [LOOPBACK, '::1'], usages: ['server'] }),
      });
      if (!cluster.members().some((member) => member.name === name)) break;
      const folder = files.member(name)[`${side}Tls`];
      replaceFile(join(folder, 'tls.key'), renewed.key);
      replaceFile(join(folder, 'tls.crt'), renewed.certificate);
    }
  }
}

/** Returns the data members that present another certificate to clients than the one in their folder. */
export async function withOldCertificate(cluster: LocalCluster, files: Files): Promise<string[]> {
  const tls = { ca: cluster.ca ?? '', names: [LOOPBACK] };
  const names: string[] = [];
  for (const { name, ports } of cluster.members().filter(({ kind }) => kind === 'data')) {
    const socket = await openSocket(`${LOOPBACK}:${ports.client}`, tls, CONNECT_TIMEOUT_MS);
    const served = (socket as TLSSocket).getPeerX509Certificate();
    socket.destroy();
    const stored = new X509Certificate(readFileSync(join(files.member(name).clientTls, 'tls.crt')));
    if (served?.fingerprint256 !== stored.fingerprint256) names.push(name);
  }
  return names;
}

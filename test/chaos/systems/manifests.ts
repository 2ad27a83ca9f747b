/** Writes the Kubernetes manifests of the clusters, with the secrets of a given generation. */
import { createHash } from 'node:crypto';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { API_VERSION } from '#api/kinds.ts';
import { type ClusterDefinition, defineClusters } from '#local/definition.ts';
import { loadManifests } from '#local/manifest/manifest.ts';
import { PREFIX } from '../load/workloads.ts';
import { CAPTURE } from './consumer.ts';

export type Role = 'main' | 'standby' | 'restored';

const ACCESS = {
  app: `on ~${PREFIX}* +@all -@admin -@dangerous`,
  admin: 'on ~* &* +@all',
};
export type UserName = keyof typeof ACCESS;

export interface Desired {
  readonly numShards: number;
  /** The generation of the passwords that clients use, and of the key that encrypts the archive. */
  readonly active: number;
  /** The newest generation. A rotation distributes it before anything uses it. */
  readonly offered: number;
}

export function passwordOf(user: UserName, generation: number): string {
  return `${user}-password-of-generation-${generation}`;
}

/** Returns a key file in which `first` encrypts, and all generations up to `newest` decrypt. */
export function keyFile(first: number, newest: number): string {
  const generations = new Set([first, ...Array.from({ length: newest + 1 }, (_, at) => at)]);
  const line = (number: number): string =>
    `key-${number} ${createHash('sha256').update(`${number}`).digest('hex')}\n`;
  return [...generations].map(line).join('');
}

/** Returns the path of the manifest. */
export function writeManifest(folder: string, role: Role, desired: Desired): string {
  const { numShards, active, offered } = desired;
  const encryption = { secretName: 'keys' };
  const backups = { volumeClaim: { name: 'archive' }, encryption };
  // Each retained segment is an open file. With the default retention, their number would grow for hours, like a leak.
  const pointInTimeRecovery = { retentionDays: 1, intervalSeconds: 1, logRetention: '96Mi' };
  const own = {
    main: { numShards, backups, pointInTimeRecovery, changeCaptures: [CAPTURE] },
    standby: { numReplicasPerShard: 0, follow: { archive: { clusterName: 'main', backups } } },
    restored: { numReplicasPerShard: 0 },
  }[role];
  const spec = {
    aclName: 'users',
    storage: { encryption, reclaimPolicy: 'Delete' },
    dataTiering: { capacity: '1Gi' },
    ...own,
  };
  const users = (['app', 'admin'] as const).flatMap((name) => {
    const keys = [offered - 1, offered].map((number) => [
      `p${number + 1}`,
      passwordOf(name, number),
    ]);
    const passwords = keys.map(([key]) => ({ name, key }));
    return [
      secret(name, Object.fromEntries(keys) as object),
      resource('User', name, {
        accessString: ACCESS[name],
        authenticationMode: { type: 'password', passwords },
      }),
    ];
  });
  const items = [
    resource('MemoryCluster', role, spec),
    resource('ACL', 'users', { userNames: Object.keys(ACCESS) }),
    secret('keys', { key: keyFile(active, offered) }),
    ...users,
  ];
  const path = join(folder, `${role}.json`);
  writeFileSync(path, JSON.stringify({ kind: 'List', items }));
  return path;
}

export function define(folder: string, role: Role, desired: Desired): ClusterDefinition {
  return defineClusters(loadManifests([writeManifest(folder, role, desired)]))[0];
}

function resource(kind: string, name: string, spec: object): object {
  return { apiVersion: API_VERSION, kind, metadata: { name }, spec };
}

function secret(name: string, stringData: object): object {
  return { apiVersion: 'v1', kind: 'Secret', metadata: { name }, stringData };
}

import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { type ClusterEvent, LocalCluster } from '#local/cluster.ts';
import { defineClusters } from '#local/definition.ts';
import { parseManifests } from '#local/manifest/manifest.ts';
import { redisCli } from './redis-cli.ts';

const SLOW = { timeout: 180_000 };
let directory: string;
let cluster: LocalCluster | null = null;

beforeEach(() => {
  directory = mkdtempSync(join(tmpdir(), "holdfast it's here "));
});

afterEach(async () => {
  await cluster?.stop();
  rmSync(directory, { recursive: true, force: true });
});

async function start(
  manifests: string,
  onEvent: (event: ClusterEvent) => void = () => {},
): Promise<LocalCluster> {
  const [definition] = defineClusters(parseManifests('test', manifests));
  cluster = new LocalCluster({ definition, directory, basePort: 0, onEvent });
  await cluster.start();
  return cluster;
}

/** Runs the printed line with `command` appended and `password` on standard input. Returns its output. */
async function paste(line: string, command: string, password = ''): Promise<string> {
  const shell = spawn('sh', ['-c', `${line} ${command} 2>&1`], { cwd: '/' });
  shell.stdin.end(`${password}\n`);
  const [answer] = await Promise.all([text(shell.stdout), once(shell, 'exit')]);
  return answer;
}

const PASSWORD = `it's "quoted" $HOME`;
const USERS = `
apiVersion: v1
kind: Secret
metadata: {name: password}
stringData: {password: ${JSON.stringify(PASSWORD)}}
---
apiVersion: holdfast.dev/v1alpha1
kind: User
metadata: {name: app}
spec:
  accessString: on ~* +@all -config
  authenticationMode: {type: password, passwords: [{name: password, key: password}]}
---
apiVersion: holdfast.dev/v1alpha1
kind: User
metadata: {name: guest}
spec: {accessString: on ~* +@all, authenticationMode: {type: no-password}}
---
apiVersion: holdfast.dev/v1alpha1
kind: User
metadata: {name: default}
spec:
  accessString: on ~* +@all
  authenticationMode: {type: password, passwords: [{name: password, key: password}]}
---
apiVersion: holdfast.dev/v1alpha1
kind: ACL
metadata: {name: people}
spec: {userNames: [app, guest, default]}
---
apiVersion: holdfast.dev/v1alpha1
kind: MemoryCluster
metadata: {name: shop}
spec: {aclName: people, numReplicasPerShard: 0}
`;

test(
  'the printed command logs in every kind of user, with TLS and a folder name that needs quoting',
  SLOW,
  async () => {
    const { endpoints, clusterMode, ca, caFile, users } = await start(USERS);
    for (const name of ['app', 'guest', 'default']) {
      const line = redisCli({
        endpoints,
        clusterMode,
        ca,
        caFile,
        users: users.filter((u) => u.name === name),
      });
      expect(await paste(line, 'ACL WHOAMI', PASSWORD)).toContain(name);
      expect(line).not.toContain(PASSWORD);
    }
    expect(redisCli({ endpoints, clusterMode, ca, caFile, users })).not.toContain('--user');
    const off = users.map((user) => ({ ...user, on: false }));
    expect(redisCli({ endpoints, clusterMode, ca, caFile, users: off })).toMatch(
      /^no client can log in/,
    );
  },
);

test('the printed command has no login or TLS flags if the cluster needs none', SLOW, async () => {
  const shop = await start(manifest('{tlsEnabled: false, numReplicasPerShard: 0}'));
  const line = redisCli(shop);
  expect(line).toBe(`redis-cli -c -p ${shop.endpoints[0].port}`);
  expect(await paste(line, 'SET greeting hello')).toBe('OK\n');
});

test(
  'in standalone mode the command has no -c, and multi-key commands accept any keys',
  SLOW,
  async () => {
    const spec = '{clusterMode: false, tlsEnabled: false, numReplicasPerShard: 0}';
    const shop = await start(manifest(spec));
    const line = redisCli(shop);
    expect(line).toBe(`redis-cli -p ${shop.endpoints[0].port}`);
    expect(await paste(line, 'MSET a 1 b 2 c 3')).toBe('OK\n');
    expect(await paste(line, 'INFO server')).toContain('redis_mode:standalone');
    // Enabling cluster mode must report the keys in other databases instead of silently hiding them.
    expect(await paste(line, '-n 3 SET a 1')).toBe('OK\n');
    await shop.stop();
    const events: ClusterEvent[] = [];
    await start(manifest('{tlsEnabled: false, numReplicasPerShard: 0}'), (event) =>
      events.push(event),
    );
    const message = expect.stringMatching(/^databases 1 to 15 have 1 keys/) as string;
    expect(events).toContainEqual({ type: 'refused', message });
  },
);

function manifest(spec: string): string {
  return `apiVersion: holdfast.dev/v1alpha1\nkind: MemoryCluster\nmetadata: {name: shop}\nspec: ${spec}`;
}

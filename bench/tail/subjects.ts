/** Starts the servers of the latency benchmark, and causes their background work. */
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { until } from '#base/testing/eventually.ts';
import { runBackupJob } from '#bench/servers/backup-job.ts';
import type { Endpoint } from '#bench/servers/dial.ts';
import {
  benchDefinition,
  holdfast,
  type HoldfastOptions,
  type HoldfastServer,
} from '#bench/servers/holdfast.ts';
import { type CertificateFiles, durableWithTls } from '#bench/servers/peers.ts';
import { request } from '#bench/servers/request.ts';
import type { Machines } from './machines.ts';
import { latin1 } from '#base/bytes.ts';
import { open } from '#bench/load/client-process.ts';

/** Each event resolves when its background work has ended. */
export interface Subject {
  readonly endpoint: Endpoint;
  readonly certificate: CertificateFiles;
  /** The primary's is first. */
  pids(): readonly number[];
  /** Ends the work that loading the data has caused, and moves the processes to their machines. */
  settle(): Promise<void>;
  /** Waits for the work that follows a backup, such as a log member's fetch. */
  rest?(): Promise<void>;
  snapshot(): Promise<void>;
  backup(): Promise<void>;
  /** Stops the replica, if there is one. Resolves with a function that starts it and waits until it has caught up. */
  prepareRejoin(): Promise<() => Promise<void>>;
  /** Resolves when a member that has never served clients is the primary. */
  failOver?(): Promise<void>;
  /** Adds a shard. Resolves when the first slots move, with a function that waits for the last ones. */
  startMigration?(): Promise<() => Promise<void>>;
  /** Returns the primary's Prometheus metrics. */
  metrics?(): Promise<string>;
  stop(): Promise<void>;
}

const SHARD = '0001';
const POLL_MS = 250;
const TIMEOUT_MS = 900_000;
/** A pod takes about this long to be replaced. */
const DOWN_MS = 3000;
/** A virtual machine may return the memory of a killed process to its host, which stalls all disks repeatedly. */
const MEMORY_RETURN_MS = 15_000;
const OPTIONS: HoldfastOptions = {
  title: 'Holdfast',
  voters: 3,
  durability: 'sync',
  tls: true,
  memory: '3Gi',
};

async function poll(what: string, isDone: () => Promise<boolean>): Promise<void> {
  await until(() => isDone().catch(() => false), what, POLL_MS, TIMEOUT_MS);
}

/** Polls on one connection, because TLS handshakes would delay the measured clients. */
export async function untilInfo(
  endpoint: Endpoint,
  section: string,
  isDone: (text: string) => boolean,
): Promise<void> {
  let text = '';
  const received = (bytes: Uint8Array, length: number): void => {
    text += latin1(bytes, 0, length);
  };
  const socket = await open(
    endpoint.port,
    { buffer: new Uint8Array(), received },
    endpoint.caFile ?? undefined,
  );
  await poll(`a change in INFO ${section}`, async () => {
    if (isDone(text)) return true;
    text = '';
    socket.write(`INFO ${section}\r\n`);
    return false;
  }).finally(() => socket.destroy());
}

export class HoldfastSubject implements Subject {
  readonly server: HoldfastServer;
  endpoint: Endpoint;
  readonly #machines: Machines;
  readonly #directory: string;
  #primary = '';

  private constructor(server: HoldfastServer, machines: Machines, directory: string) {
    this.server = server;
    this.endpoint = server;
    this.#machines = machines;
    this.#directory = directory;
  }

  static async start(
    machines: Machines,
    directory: string,
    memberProgram?: string,
  ): Promise<HoldfastSubject> {
    for (const member of ['001', '002', 'l01'])
      machines.mount(join(directory, 'bench', `bench-${SHARD}-${member}`));
    let subject: HoldfastSubject | null = null;
    const onStarted = (pid: number): void => {
      if (subject !== null) machines.place(pid, 'background');
    };
    const kind = holdfast({
      ...OPTIONS,
      onStarted,
      watchMs: 2000,
      ...(memberProgram !== undefined && { memberProgram }),
    });
    subject = new HoldfastSubject(await kind.start(directory), machines, directory);
    return subject;
  }

  get certificate(): CertificateFiles {
    return this.server.certificate;
  }

  pids(): readonly number[] {
    return [...new Set([this.#primary, ...this.#names])].map((name) => this.server.pidOf(name));
  }

  async settle(): Promise<void> {
    await this.snapshot();
    await this.#place();
  }

  async snapshot(): Promise<void> {
    const { cluster } = this.server;
    const { index } = await cluster.clientOf((await cluster.primaryOf(SHARD)) ?? '').checkpoint();
    await this.#untilAllHave(index);
  }

  async rest(): Promise<void> {
    const { files, running } = await this.server.cluster.clientOf(this.#primary).snapshots();
    await this.#untilAllHave((running ?? files.at(-1))?.index ?? 0);
  }

  async backup(): Promise<void> {
    const source = this.server.cluster.backupSource;
    if (source === null) throw new Error('the cluster has no backup source');
    const store = { kind: 'folder', path: join(this.#directory, 'backups') } as const;
    const { report } = await runBackupJob(
      this.#directory,
      { ...source, store, encryptionKeyFile: '', task: 'backup', backup: 'tail', source: 'manual' },
      (pid) => this.#machines.place(pid, 'background'),
    );
    if (report.type !== 'backup') throw new Error(JSON.stringify(report));
  }

  async prepareRejoin(): Promise<() => Promise<void>> {
    const { cluster } = this.server;
    const [{ name }] = cluster
      .members()
      .filter((one) => one.kind === 'data' && one.name !== this.#primary);
    const restart = await cluster.halt(name);
    await sleep(MEMORY_RETURN_MS);
    return async () => {
      await sleep(DOWN_MS);
      restart();
      await poll('the replica to be ready', async () => (await cluster.statusOf(name)).ready);
      this.#machines.place(this.server.pidOf(name), 'follower');
    };
  }

  async failOver(): Promise<void> {
    await this.server.cluster.switchover(SHARD);
    await this.#place();
  }

  async startMigration(): Promise<() => Promise<void>> {
    const { cluster } = this.server;
    await cluster.follow(benchDefinition({ ...OPTIONS, shards: 2 }));
    const isMoving = async (): Promise<boolean> =>
      ((await cluster.statusOf(this.#primary)).moves?.slotsToGo ?? 0) > 0;
    await poll('the migration to start', isMoving);
    return () => poll('the migration to end', async () => !(await isMoving()));
  }

  async metrics(): Promise<string> {
    return await (await fetch(`http://127.0.0.1:${this.#ports.metrics}/metrics`)).text();
  }

  stop(): Promise<void> {
    return this.server.stop();
  }

  get #names(): string[] {
    return this.server.cluster
      .members()
      .flatMap(({ name, shard }) => (shard === SHARD ? [name] : []));
  }

  get #ports(): { readonly client: number; readonly metrics: number } {
    return this.server.cluster.members().filter(({ name }) => name === this.#primary)[0].ports;
  }

  async #untilAllHave(index: number): Promise<void> {
    for (const name of this.#names) {
      await poll(`a snapshot on ${name}`, async () => {
        const { files } = await this.server.cluster.clientOf(name).snapshots();
        return files.some((file) => file.index >= index);
      });
    }
  }

  async #place(): Promise<void> {
    await poll('a primary', async () => {
      this.#primary = (await this.server.cluster.primaryOf(SHARD)) ?? '';
      return this.#primary !== '';
    });
    this.endpoint = { port: this.#ports.client, caFile: this.server.caFile };
    for (const [at, pid] of this.pids().entries())
      this.#machines.place(pid, at === 0 ? 'primary' : 'follower');
  }
}

/** Valkey with `appendfsync always`. It has a replica only during the rejoin, which is a full synchronization. */
export async function startValkey(
  machines: Machines,
  directory: string,
  certificate: CertificateFiles,
): Promise<Subject> {
  const kind = durableWithTls('valkey-server', certificate);
  for (const name of ['primary', 'replica']) machines.mount(join(directory, name));
  const server = await kind.start(join(directory, 'primary'));
  const inChild = async (command: string): Promise<void> => {
    await request(server, [command]);
    await untilInfo(server, 'persistence', (text) =>
      /rdb_bgsave_in_progress:0.*aof_rewrite_in_progress:0/s.test(text),
    );
  };
  await request(server, [
    'CONFIG',
    'SET',
    'auto-aof-rewrite-percentage',
    '0',
    'repl-diskless-sync-delay',
    '0',
  ]);
  return {
    endpoint: server,
    certificate,
    pids: () => server.pids(),
    settle: async () => machines.place(server.pids()[0], 'primary'),
    snapshot: () => inChild('BGREWRITEAOF'),
    backup: () => inChild('BGSAVE'),
    prepareRejoin: async () => async () => {
      await sleep(DOWN_MS);
      const replica = await kind.start(join(directory, 'replica'));
      try {
        machines.place(replica.pids()[0], 'background');
        await request(replica, ['CONFIG', 'SET', 'appendonly', 'no']);
        await request(replica, ['REPLICAOF', '127.0.0.1', String(server.port)]);
        await untilInfo(replica, 'replication', (text) => text.includes('master_link_status:up'));
      } finally {
        await replica.stop();
      }
    },
    stop: () => server.stop(),
  };
}

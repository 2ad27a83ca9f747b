/**
 * Manages the heartbeat thread from the command thread. It starts the thread (`heartbeat-worker.ts`), sends it the
 * addresses of the other members, and gives the member access to the shared memory (`command-side.ts`).
 *
 * If the thread dies, its promises not to vote stay valid, because they are stored in the shared memory. The member
 * logs the failure, relies on the heartbeats of its Raft core and starts a new thread.
 */
import { type MessagePort, Worker } from 'node:worker_threads';
import type { IoPath } from '#node/io/transport.ts';
import type { PeerIdentity } from '#node/net/hello.ts';
import { CELL_BYTES, SharedWords } from './cell.ts';
import { CommandSide } from './command-side.ts';
import { findEpochNs } from './epoch.ts';
import type { HeartbeatTiming } from './heartbeat-side.ts';

export interface HeartbeatThreadOptions {
  readonly self: PeerIdentity;
  readonly host: string;
  /** 0 selects any free port. */
  readonly port: number;
  readonly ioPath: IoPath;
  /** An empty string disables TLS, for tests. */
  readonly tlsDir: string;
  readonly tlsReloadMs: number;
  /** A link on which nothing arrived for this long is closed. */
  readonly silenceMs: number;
  readonly timing: HeartbeatTiming;
  readonly onEvent: (event: HeartbeatEvent) => void;
  /** Called at each thread start. Returns another program to run on the thread, if there is one. */
  readonly hostedProgram?: () => HostedProgram;
}

/** Another program that needs a responsive thread and runs on the heartbeat thread. It exports `run(data, port)`. */
export interface HostedProgram {
  readonly program: string;
  readonly data: unknown;
  readonly port: MessagePort;
}

/** The address of the heartbeat thread of another member of the shard. */
export interface HeartbeatTarget {
  readonly memberId: string;
  readonly name: string;
  readonly host: string;
  /** See `PeerTarget`. */
  readonly address?: string | undefined;
  readonly port: number;
}

/** The startup data of the heartbeat thread. */
export interface HeartbeatWorkerData
  extends Omit<HeartbeatThreadOptions, 'hostedProgram' | 'onEvent'> {
  readonly hostedProgram: HostedProgram | null;
  readonly cell: SharedArrayBuffer;
  /** The origin of the command thread's monotonic clock, as a `process.hrtime` value. */
  readonly epochNs: bigint;
}

/** All other members of the shard. */
export type HeartbeatMembers = readonly (HeartbeatTarget & { readonly slot: number })[];

/** A message from the command thread to the heartbeat thread. `leads` means that the member has become leader. */
export type HeartbeatCommand = HeartbeatMembers | 'leads';

/** A message from the heartbeat thread to the command thread. */
export type WorkerEvent =
  { readonly what: 'failed'; readonly reason: string; readonly code: string } | HeartbeatEvent;

/** An event of the heartbeat thread, for logging. */
export type HeartbeatEvent =
  | { readonly what: 'listening'; readonly port: number }
  | { readonly what: 'up'; readonly memberId: string; readonly name: string }
  | { readonly what: 'down'; readonly memberId: string; readonly reason: string }
  | { readonly what: 'refused'; readonly address: string; readonly reason: string }
  | { readonly what: 'certificates'; readonly reason: string }
  /** The thread has died. It sends and acknowledges nothing until the next `listening`. */
  | { readonly what: 'died'; readonly reason: string }
  /** This process has seen more memberIds than the cell has slots. */
  | { readonly what: 'left out'; readonly memberId: string };

/** The delay before a dead thread is restarted. */
const RESTART_MS = 1000;

export class HeartbeatThread {
  /** The member's access to the shared memory. */
  readonly command: CommandSide;
  readonly #options: HeartbeatThreadOptions;
  readonly #cell = new SharedArrayBuffer(CELL_BYTES);
  readonly #epochNs = findEpochNs();
  #members: HeartbeatMembers = [];
  /** memberIds to which the thread has a link. */
  readonly #linked = new Set<string>();
  #worker: Worker | null = null;
  #restart: NodeJS.Timeout | null = null;
  #port: number;
  #closed = false;

  constructor(options: HeartbeatThreadOptions) {
    this.#options = options;
    this.#port = options.port;
    this.command = new CommandSide(new SharedWords(this.#cell), () => this.#post('leads'));
  }

  /** Starts the thread and resolves with its TCP port. Rejects with the system error, such as `EADDRINUSE`. */
  async start(): Promise<number> {
    try {
      this.#port = await this.#run();
    } catch (error) {
      await this.close();
      throw error;
    }
    return this.#port;
  }

  /** Replaces the list of members that have a heartbeat thread. The list excludes this member. */
  setMembers(targets: readonly HeartbeatTarget[]): void {
    const members = targets.map((target) => ({
      ...target,
      slot: this.command.slotOf(target.memberId),
    }));
    for (const { slot, memberId } of members) {
      if (slot < 0) this.#report({ what: 'left out', memberId });
    }
    this.#members = members.filter(({ slot }) => slot >= 0);
    this.#post(this.#members);
  }

  /** Returns the link state (1 if connected) by name for each member with a heartbeat thread, for metrics. */
  linkStates(): Record<string, number> {
    const states: Record<string, number> = {};
    for (const { name, memberId } of this.#members)
      states[name] = this.#linked.has(memberId) ? 1 : 0;
    return states;
  }

  /** Stops the thread. No further events are reported. */
  async close(): Promise<void> {
    this.#closed = true;
    if (this.#restart !== null) clearTimeout(this.#restart);
    await this.#worker?.terminate();
  }

  #run(): Promise<number> {
    const { onEvent: _, hostedProgram: createHosted, ...options } = this.#options;
    const hostedProgram = createHosted?.() ?? null;
    const workerData: HeartbeatWorkerData = {
      ...options,
      self: { ...options.self, link: 'pulse' },
      port: this.#port,
      cell: this.#cell,
      epochNs: this.#epochNs,
      hostedProgram,
    };
    const url = new URL(import.meta.resolve('#node/net/heartbeat/heartbeat-worker.ts'));
    const worker = new Worker(url, {
      workerData,
      transferList: hostedProgram === null ? [] : [hostedProgram.port],
      execArgv: [],
    });
    this.#worker = worker;
    this.#post(this.#members);
    return new Promise((resolve, reject) => {
      let reason = 'the heartbeat thread exited';
      worker.on('message', (event: WorkerEvent) => {
        if (this.#closed) return;
        if (event.what === 'listening') resolve(event.port);
        if (event.what === 'failed') {
          ({ reason } = event);
          reject(Object.assign(new Error(reason), { code: event.code }));
          void worker.terminate();
        } else this.#report(event);
      });
      worker.on('error', (error) => {
        reason = (error as Error).message;
        reject(error);
      });
      worker.on('exit', () => {
        reject(new Error(reason));
        this.#ended(reason);
      });
    });
  }

  #post(command: HeartbeatCommand): void {
    this.#worker?.postMessage(command);
  }

  #report(event: HeartbeatEvent): void {
    if (event.what === 'up') this.#linked.add(event.memberId);
    if (event.what === 'down') this.#linked.delete(event.memberId);
    if (event.what === 'died') this.#linked.clear();
    this.#options.onEvent(event);
  }

  #ended(reason: string): void {
    this.#worker = null;
    if (this.#closed) return;
    this.#report({ what: 'died', reason });
    this.#restart = setTimeout(() => {
      // A failure is reported by the exit handler.
      this.#run().catch(() => undefined);
    }, RESTART_MS);
  }
}

/**
 * The entry point of the heartbeat thread (see `heartbeat.ts`). The thread has its own listener, its own links to the
 * other members of the shard, and one timer. `heartbeat-side.ts` decides what to send and acknowledge. For heartbeats,
 * the command thread supplies the shared memory, the member addresses, and a message when the member becomes leader.
 *
 * The thread also serves the health probes and metrics (`admin/probe-worker.ts`). They need a responsive thread too,
 * and a separate one would cost 10 MiB.
 */
import { parentPort, workerData } from 'node:worker_threads';
import { invariant } from '#base/invariant.ts';
import { transportOf } from '#node/io/paths.ts';
import { PeerLinks } from '#node/net/peers.ts';
import { TlsFiles } from '#node/net/tls-files.ts';
import { SharedWords } from './cell.ts';
import { cpuWaitUs } from './cpu-wait.ts';
import { msSince } from './epoch.ts';
import type {
  HostedProgram,
  HeartbeatCommand,
  HeartbeatWorkerData,
  WorkerEvent,
} from './heartbeat.ts';
import { HeartbeatSide } from './heartbeat-side.ts';
import { BEAT_BYTES, decodeBeat, encodeBeat, FRAME_ACK, FRAME_HEARTBEAT } from './message.ts';

invariant(parentPort !== null, 'heartbeat-worker.ts must run as a worker thread');
const parent = parentPort;
const given = workerData as HeartbeatWorkerData;
const { self, host, port, tlsDir, tlsReloadMs, silenceMs, timing, cell, epochNs, hostedProgram } =
  given;

/**
 * The send queue limit for a member that is not reading. Heartbeats queued beyond this would be too old to be useful.
 */
const QUEUED_BYTES = 1024;

const side = new HeartbeatSide(new SharedWords(cell), timing, cpuWaitUs);
/** The other members of the shard, and their slots in the cell. */
let slots: ReadonlyMap<string, number> = new Map();
/** The timer for the next heartbeat. It runs only on the leader. */
let nextBeat: NodeJS.Timeout | null = null;

const tls =
  tlsDir === ''
    ? null
    : new TlsFiles({
        directory: tlsDir,
        reloadMs: tlsReloadMs,
        onError: ({ message }) => postEvent({ what: 'certificates', reason: message }),
      });
tls?.start();

const links = new PeerLinks(
  {
    transport: transportOf(given.ioPath),
    self,
    host,
    port,
    tls,
    maxFrameBytes: BEAT_BYTES,
    maxQueuedBytes: QUEUED_BYTES,
    silenceMs,
    random: Math.random,
  },
  {
    frame: onFrame,
    linkUp: ({ memberId, name }) => postEvent({ what: 'up', memberId, name }),
    linkDown: (memberId, reason) => postEvent({ what: 'down', memberId, reason }),
    refused: (address, reason) => postEvent({ what: 'refused', address, reason }),
  },
);

parent.on('message', (command: HeartbeatCommand) => {
  if (command === 'leads') {
    if (nextBeat === null) beat();
    return;
  }
  slots = new Map(command.map(({ memberId, slot }) => [memberId, slot]));
  links.setMembers(command.map(({ name, ...at }) => ({ name, shard: self.shard, ...at })));
});

if (hostedProgram !== null) await serve(hostedProgram);

try {
  const listening = await links.listen(0);
  // The member may already be the leader if a previous heartbeat thread died.
  if (nextBeat === null) beat();
  postEvent({ what: 'listening', port: listening });
} catch (error) {
  const { message: reason, code = '' } = error as NodeJS.ErrnoException;
  postEvent({ what: 'failed', reason, code });
}

async function serve({ program, data, port: ownPort }: HostedProgram): Promise<void> {
  const { run } = (await import(program)) as {
    run: (data: unknown, port: HostedProgram['port']) => void;
  };
  run(data, ownPort);
}

function beat(): void {
  nextBeat = side.leads ? (nextBeat?.refresh() ?? setTimeout(beat, timing.heartbeatMs)) : null;
  const next = side.beat(msSince(epochNs));
  if (next === null) return;
  const bytes = encodeBeat(next);
  for (const memberId of slots.keys()) links.send(memberId, FRAME_HEARTBEAT, bytes);
}

function onFrame(from: string, type: number, payload: Uint8Array): void {
  const nowMs = msSince(epochNs);
  const received = decodeBeat(payload);
  const known = received !== null && (type === FRAME_HEARTBEAT || type === FRAME_ACK);
  if (!known) {
    links.drop(from, 'invalid heartbeat frame');
    return;
  }
  const slot = slots.get(from);
  if (slot === undefined) return;
  if (type === FRAME_HEARTBEAT) {
    if (side.onHeartbeat(received, nowMs)) links.send(from, FRAME_ACK, payload);
  } else if (!side.onAck(slot, received)) {
    links.drop(from, 'peer acknowledged a heartbeat that was never sent');
  }
}

function postEvent(event: WorkerEvent): void {
  parent.postMessage(event);
}

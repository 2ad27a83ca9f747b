/**
 * The child process of allocations.test.ts. It runs each case through a real session and prints the bytes allocated per
 * command as JSON. It needs --expose-gc, and semi-spaces large enough that no garbage collection runs during a
 * measurement.
 */
import { invariant } from '#base/invariant.ts';
import { CommandIndex } from '#engine/commands/command-index.ts';
import { admittedCommands } from '#engine/commands/table.ts';
import { raiseInliningLimits } from '#node/server/compiler-tuning.ts';
import type { Session } from '#node/session/session.ts';
import { Session as RealSession } from '#node/session/session.ts';
import { OPEN_USER, request, TestConnection, TestHost } from '#node/session/testing/host.ts';
import { CASES } from './cases.ts';

const PIPELINE = 16;
const COMMANDS_EACH = 16_000;
/**
 * The first rounds warm up the compiler. The best of the other rounds counts, because V8 still compiles occasionally.
 */
const WARM_ROUNDS = 16;
const ROUNDS = 8;

/** Counts reply bytes and discards them. */
class Sink extends TestConnection {
  bytes = 0;

  override send(_bytes: Uint8Array, start: number, end: number): void {
    this.bytes += end - start;
  }
}

/** Runs a chunk of input and commits its writes without the log, which allocates for each batch. */
function feed({ keyspace, serving }: TestHost, session: Session, chunk: Uint8Array): void {
  session.feed(chunk, 0, chunk.length);
  const batch = keyspace.openBatch;
  keyspace.effects.clear();
  keyspace.openBatch = batch + 1;
  keyspace.committed(batch);
  session.release(batch);
  serving.replies.clear();
}

function usedBytes(): number {
  const { heapUsed, arrayBuffers } = process.memoryUsage();
  return heapUsed + arrayBuffers;
}

function concat(parts: readonly Uint8Array[]): Uint8Array {
  return new Uint8Array(parts.flatMap((part) => [...part]));
}

function startCapture(host: TestHost): void {
  const { member, keyspace } = host;
  const filter = { name: 'all', prefixes: [], ops: [], values: 'New', partitions: 1 } as const;
  void member.propose({
    revision: member.users.revision + 1,
    users: [OPEN_USER],
    parameters: {},
    captures: [{ ...filter, groups: [], maxBytes: 2 ** 20, maxValueBytes: 1024, whenFull: 'Gap' }],
  });
  for (let ticks = 0; keyspace.captures.active.at(0)?.streams[0].isCurrent !== true; ticks++) {
    invariant(ticks < 100, 'the stream starts');
    host.nowMs += 100;
    member.tick();
    member.commit();
  }
}

function measure({
  accessString = OPEN_USER.accessString,
  engineVersion,
  isCaptured,
  before,
  command,
}: (typeof CASES)[number]): number {
  const { gc } = globalThis;
  invariant(gc !== undefined, 'started with --expose-gc');
  const sink = new Sink(1);
  const commands = engineVersion && new CommandIndex(admittedCommands(false, engineVersion));
  const host = new TestHost([{ ...OPEN_USER, accessString }], commands);
  if (isCaptured) startCapture(host);
  host.stopIntercepting();
  const session = new RealSession(sink, host.serving);
  const prepared = concat(before.map((words) => request(...words)));
  feed(host, session, prepared);
  const chunks = Array.from({ length: PIPELINE }, (_, chunk) =>
    concat(Array.from({ length: PIPELINE }, (_, i) => request(...command(chunk * PIPELINE + i)))),
  );
  let best = Infinity;
  for (let round = 0; round < WARM_ROUNDS + ROUNDS; round++) {
    gc();
    const bytesBefore = sink.bytes;
    const start = usedBytes();
    for (let done = 0; done < COMMANDS_EACH; done += PIPELINE) {
      const chunk = chunks[(done / PIPELINE) % PIPELINE];
      feed(host, session, chunk);
    }
    const each = (usedBytes() - start) / COMMANDS_EACH;
    invariant(sink.bytes > bytesBefore, 'replies came');
    if (round >= WARM_ROUNDS) best = Math.min(best, each);
  }
  const events = host.keyspace.captures.active.at(0)?.name.events ?? 0;
  invariant(!isCaptured || events >= ROUNDS * COMMANDS_EACH, 'the commands caused events');
  return best;
}

// Every member does so before it serves clients.
raiseInliningLimits();
const results = Object.fromEntries(CASES.map((one) => [one.name, measure(one)]));
process.stdout.write(JSON.stringify(results));

/**
 * The child process of allocations.test.ts. It runs each case through a real session and prints the bytes allocated per
 * command as JSON. It needs --expose-gc, and semi-spaces large enough that no garbage collection runs during a
 * measurement.
 */
import { invariant } from '#base/invariant.ts';
import { CommandIndex } from '#engine/commands/command-index.ts';
import { admittedCommands } from '#engine/commands/table.ts';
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

/** Commits the writes after each chunk of input, as the end of an event-loop iteration would. */
class Host extends TestHost {
  /** Like a member, it does not set the time for each command. V8 would box it unless the setter is inlined. */
  override beginUnit(): void {
    this.keyspace.beginCommand();
  }

  override endUnit(): void {
    // The batch stays open.
  }

  override awaitTurn(session: Session): void {
    const index = this.keyspace.openBatch;
    this.keyspace.effects.clear();
    this.keyspace.openBatch = index + 1;
    this.keyspace.committed(index);
    session.release(index);
    this.replies.clear();
  }
}

function usedBytes(): number {
  const { heapUsed, arrayBuffers } = process.memoryUsage();
  return heapUsed + arrayBuffers;
}

function concat(parts: readonly Uint8Array[]): Uint8Array {
  return new Uint8Array(parts.flatMap((part) => [...part]));
}

function measure({
  accessString = OPEN_USER.accessString,
  engineVersion,
  before,
  command,
}: (typeof CASES)[number]): number {
  const { gc } = globalThis;
  invariant(gc !== undefined, 'started with --expose-gc');
  const sink = new Sink(1);
  const commands = engineVersion && new CommandIndex(admittedCommands(false, engineVersion));
  const session = new RealSession(sink, new Host([{ ...OPEN_USER, accessString }], commands));
  const prepared = concat(before.map((words) => request(...words)));
  session.feed(prepared, 0, prepared.length);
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
      session.feed(chunk, 0, chunk.length);
    }
    const each = (usedBytes() - start) / COMMANDS_EACH;
    invariant(sink.bytes > bytesBefore, 'replies came');
    if (round >= WARM_ROUNDS) best = Math.min(best, each);
  }
  return best;
}

const results = Object.fromEntries(CASES.map((one) => [one.name, measure(one)]));
process.stdout.write(JSON.stringify(results));

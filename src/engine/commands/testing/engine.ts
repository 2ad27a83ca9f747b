/**
 * A minimal command runner for tests: decoder, command table, keyspace and replies, without a session or a log. It is
 * used to test commands that access only the keyspace, and to compare them with a real Redis.
 */
import { latin1 } from '#base/bytes.ts';
import { invariant } from '#base/invariant.ts';
import { slotOfKey } from '#base/slot.ts';
import { CommandIndex } from '#engine/commands/command-index.ts';
import { extractKeys, KeyPositions } from '#engine/commands/keys.ts';
import type { CommandLimits } from '#engine/commands/memory-limits.ts';
import type { NodePort } from '#engine/commands/node-port.ts';
import { ServerSettings } from '#engine/commands/server/settings.ts';
import type { SessionPort } from '#engine/commands/session-port.ts';
import type { CommandContext, CommandSpec } from '#engine/commands/spec.ts';
import type { EngineVersion } from '#base/engine-version.ts';
import { engineOf } from '#engine/commands/server/version.ts';
import { admittedCommands, COMMANDS } from '#engine/commands/table.ts';
import { testArena } from '#storage/data/testing/arena.ts';
import { Keyspace } from '#storage/keyspace/keyspace.ts';
import { testTier } from '#storage/keyspace/testing/memory-file.ts';
import { Arguments } from '#protocol/resp/arguments.ts';
import { RequestDecoder } from '#protocol/resp/decoder.ts';
import { ERRORS } from '#protocol/resp/errors.ts';
import { ReplyWriter } from '#protocol/resp/reply.ts';
import { MemoryGate } from '#engine/commands/memory-gate.ts';

const INDEX = new CommandIndex(COMMANDS);

/** Returns a stub port that fails if a command accesses any property outside `known`. */
function strictStub(name: string, known: Readonly<Record<string, unknown>> = {}): object {
  return new Proxy(known, {
    get: (target, property) => {
      const given = typeof property === 'string' && property in target;
      invariant(given, `${name}.${String(property)} is not needed here`);
      return target[property];
    },
  });
}

export class Engine {
  readonly keyspace: Keyspace;
  readonly reply = new ReplyWriter();
  /** The limits of a large member. */
  limits: CommandLimits = {
    bulkBytes: 512 << 20,
    keyBytes: 512 << 20,
    queryBufferBytes: 1 << 30,
    replyBytes: 1 << 30,
    writeBytes: 1 << 30,
    overshootBytes: 1 << 30,
  };
  engine = engineOf('redis', '7.2');
  readonly #index: CommandIndex;
  readonly #decoder = new RequestDecoder();
  readonly #keys = new KeyPositions();
  readonly #settings: ServerSettings;

  constructor(hashSeed: readonly [number, number] = [1, 2], level?: EngineVersion) {
    this.#index = level === undefined ? INDEX : new CommandIndex(admittedCommands(true, level));
    this.keyspace = new Keyspace({ hashSeed, arena: testArena(), tier: testTier() });
    this.#settings = new ServerSettings(this.keyspace.limits);
    this.keyspace.nowMs = 1_700_000_000_000;
  }

  /** Runs every command in `request` (RESP or inline) and returns the replies, one character per byte. */
  feed(request: Uint8Array): string {
    this.#decoder.feed(request, 0, request.length);
    for (;;) {
      const decoded = this.#decoder.next();
      if (decoded === 'more') break;
      invariant(decoded === 'command', this.#decoder.error);
      this.#run(this.#decoder.args);
    }
    return this.#take();
  }

  /** Runs one command and returns its reply, one character per byte. */
  call(...words: readonly (string | Uint8Array)[]): string {
    this.#run(Arguments.of(...words));
    return this.#take();
  }

  /** Returns a replica keyspace with all logged effects applied. */
  replica(): Keyspace {
    const replica = new Keyspace({ hashSeed: [3, 4], tier: testTier() });
    replica.role = 'replica';
    replica.recording = false;
    const effects = this.keyspace.effects.copy();
    replica.apply(effects, 0, effects.length);
    return replica;
  }

  #take(): string {
    const replies = latin1(this.reply.bytes, 0, this.reply.length);
    this.reply.clear();
    return replies;
  }

  #run(args: Arguments): void {
    const command = this.#index.find(args);
    invariant(command !== undefined, 'the command is in the table');
    const entry = command.subcommand(args) ?? command;
    const { spec } = entry;
    this.keyspace.beginCommand();
    this.keyspace.beginLookUps(!entry.isWrite, true);
    if (!entry.allowsCount(args.count)) {
      this.reply.error(ERRORS.wrongArity(entry.fullName));
      return;
    }
    if (spec.run === undefined) {
      const name = command.name.toUpperCase();
      this.reply.error(ERRORS.unknownSubcommand(args.latin1(1), name));
      return;
    }
    if (this.#crossesSlots(spec, args)) {
      this.reply.error(ERRORS.crossSlot);
      return;
    }
    spec.run(this.#context(args, spec));
    this.keyspace.tier?.relieve();
  }

  #crossesSlots(spec: CommandSpec, args: Arguments): boolean {
    extractKeys(spec, args, this.#keys);
    let slot = -1;
    for (const position of this.#keys.positions.slice(0, this.#keys.count)) {
      const keySlot = slotOfKey(args.bytes, args.start(position), args.end(position));
      if (slot >= 0 && keySlot !== slot) return true;
      slot = keySlot;
    }
    return false;
  }

  #context(args: Arguments, spec: CommandSpec): CommandContext {
    return {
      args,
      given: args,
      reply: this.reply,
      keyspace: this.keyspace,
      physicalDb: 0,
      session: strictStub(`${spec.name}: session`, {
        database: 0,
        inTransaction: false,
        libraryName: '',
        limits: this.limits,
      }) as SessionPort,
      node: strictStub(`${spec.name}: node`, {
        clusterMode: true,
        engine: this.engine,
        zone: '',
        functions: { running: null },
        settings: this.#settings,
        memory: new MemoryGate({
          keyspace: this.keyspace,
          limits: this.limits,
          settings: this.#settings,
          clientMemory: { borrowedBytes: 0, affordableReplyBytes: Infinity },
        }),
      }) as NodePort,
      runQueued: () => invariant(false, 'nothing is queued here'),
      keyInDatabase: (at) => args.view(at),
      swapDatabases: () => invariant(false, 'there is one database'),
    };
  }
}

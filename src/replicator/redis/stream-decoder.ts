/**
 * Splits a replication stream into steps, each a single command or a whole transaction, and finds the slot of each
 * command. A step is validated completely before any part of it is passed on, so no position lies inside MULTI.
 */
import { quote } from '#base/printable.ts';
import { SLOT_COUNT, slotOfKey } from '#base/slot.ts';
import { type CommandEntry, CommandIndex } from '#engine/commands/command-index.ts';
import { extractKeys, KeyPositions } from '#engine/commands/keys.ts';
import { admittedCommands } from '#engine/commands/table.ts';
import type { Arguments } from '#protocol/resp/arguments.ts';
import { NEWEST_ENGINE_VERSION } from '#base/engine-version.ts';
import { CommandParser, INCOMPLETE } from './command-parser.ts';
import type { Slots } from './discovery.ts';
import { invalidStream, sourceResharded, unsupportedCommand } from './stops.ts';

/** A route is a slot or one of these values. */
export const ROUTE_FLUSH = -1;
export const ROUTE_LIBRARIES = -2;
export const ROUTE_INDEXES = -3;
const ROUTE_NONE = -4;

export interface CommandSink {
  add(route: number, database: number, bytes: Uint8Array, start: number, end: number): void;
}

const COMMANDS = new CommandIndex(admittedCommands(false, NEWEST_ENGINE_VERSION));
const KEYS = new KeyPositions();
const WITHOUT_DATA = new Set(['PING', 'REPLCONF', 'PUBLISH', 'SPUBLISH', 'SCRIPT']);
const SLOT_MIGRATION = new Set(['RESTORE-ASKING', 'CLUSTER', 'TRIMSLOTS']);
/** Search modules replicate variants, such as `_FT._CREATEIFNX`. */
const INDEX_CHANGE = /^_?FT\._?(?:CREATE|ALTER|ALIAS(?:ADD|UPDATE|DEL)|INTERNAL_UPDATE)(?:IFN?X)?$/;
/** The replicator reads synonyms with the indexes, and warns about dictionaries. */
const WORD_LIST_CHANGE = /^_?FT\.(?:SYNUPDATE|DICTADD|DICTDEL)$/;
const INDEX_DROP = /^_?FT\._?DROP(INDEX)?(?:IFX)?$/;
const BUFFER_BYTES = 2 ** 20;

export class StreamDecoder {
  /** The offset and the selected database after the last complete step. */
  offset: number;
  database: number;
  readonly #parser = new CommandParser();
  readonly #isOwned = new Uint8Array(SLOT_COUNT);
  /** The route, database, start and end of each command of the step. The bounds are relative to `#stepStart`. */
  readonly #commands: number[] = [];
  #commandsLength = 0;
  #bytes = new Uint8Array(BUFFER_BYTES);
  #stepStart = 0;
  #at = 0;
  #end = 0;
  #selected: number;
  #isInMulti = false;

  constructor(offset: number, database: number, slots: Slots) {
    this.offset = offset;
    this.database = database;
    this.#selected = database;
    for (const [first, last] of slots) this.#isOwned.fill(1, first, last + 1);
  }

  /** The size of the incomplete step, once `next` has returned false. */
  get pendingBytes(): number {
    return this.#end - this.#stepStart;
  }

  feed(chunk: Uint8Array): void {
    if (this.#end + chunk.length > this.#bytes.length) {
      const pending = this.#bytes.subarray(this.#stepStart, this.#end);
      const size = Math.max(BUFFER_BYTES, 2 * pending.length + chunk.length);
      if (size !== this.#bytes.length) this.#bytes = new Uint8Array(size);
      this.#bytes.set(pending);
      this.#at -= this.#stepStart;
      this.#stepStart = 0;
      this.#end = pending.length;
    }
    this.#bytes.set(chunk, this.#end);
    this.#end += chunk.length;
  }

  /** Advances over one step, or returns false if more bytes are needed. */
  next(): boolean {
    if (!this.#isInMulti) {
      this.#stepStart = this.#at;
      this.#commandsLength = 0;
    }
    do {
      const end = this.#parser.parse(this.#bytes, this.#at, this.#end);
      if (end === INCOMPLETE) return false;
      const route = this.#route(this.#parser.args);
      if (route !== ROUTE_NONE) this.#record(route, end);
      this.#at = end;
    } while (this.#isInMulti);
    this.offset += this.#at - this.#stepStart;
    this.database = this.#selected;
    return true;
  }

  /** Passes on the commands of the step that `next` has just completed. */
  emit(sink: CommandSink): void {
    const commands = this.#commands;
    const base = this.#stepStart;
    for (let i = 0; i < this.#commandsLength; i += 4) {
      sink.add(
        commands[i],
        commands[i + 1],
        this.#bytes,
        base + commands[i + 2],
        base + commands[i + 3],
      );
    }
  }

  #record(route: number, end: number): void {
    this.#commands[this.#commandsLength++] = route;
    this.#commands[this.#commandsLength++] = this.#selected;
    this.#commands[this.#commandsLength++] = this.#at - this.#stepStart;
    this.#commands[this.#commandsLength++] = end - this.#stepStart;
  }

  #route(args: Arguments): number {
    const command = COMMANDS.find(args);
    const entry = command?.subcommand(args) ?? command;
    // PFCOUNT is replicated because it updates the cached cardinality.
    const changesKeys = entry?.hasKeys === true && (entry.isWrite || entry.name === 'pfcount');
    // The suggestions of RediSearch are another type than Holdfast's, and it replicates FT.DEL as DEL.
    if (changesKeys && entry.name !== 'restore-asking' && entry.spec.group !== 'search')
      return this.#slotOf(entry, args);
    return this.#routeByName((command?.name ?? args.text(0)).toUpperCase(), args);
  }

  /** Uses the first key. The target shard refuses the command if it does not own the other keys. */
  #slotOf(entry: CommandEntry, args: Arguments): number {
    const at = firstKeyAt(entry, args);
    if (at <= 0) throw unsupportedCommand(`an unknown form of ${entry.fullName.toUpperCase()}`);
    const slot = slotOfKey(args.bytes, args.start(at), args.end(at));
    if (this.#isOwned[slot] === 0) throw sourceResharded(`another shard wrote to slot ${slot}`);
    return slot;
  }

  #routeByName(name: string, args: Arguments): number {
    switch (name) {
      case 'MULTI':
      case 'EXEC':
        if (this.#isInMulti === (name === 'MULTI')) throw invalidStream();
        this.#isInMulti = !this.#isInMulti;
        return ROUTE_NONE;
      case 'SELECT':
        this.#selected = args.count === 2 ? (args.clampedInteger(1) ?? -1) : -1;
        if (this.#selected < 0) throw invalidStream();
        return ROUTE_NONE;
      case 'FLUSHALL':
        return ROUTE_FLUSH;
      case 'FLUSHDB':
        // A Valkey cluster can flush another database, which must not drop the slots of database 0.
        return this.#selected === 0 ? ROUTE_FLUSH : this.#isOwned.indexOf(1);
      case 'SWAPDB':
        return this.#isOwned.indexOf(1);
      case 'FUNCTION':
        return ROUTE_LIBRARIES;
      default:
        if (WITHOUT_DATA.has(name)) return ROUTE_NONE;
        if (changesOnlyIndexes(name, args)) return ROUTE_INDEXES;
        throw SLOT_MIGRATION.has(name)
          ? sourceResharded(`it sent ${name}`)
          : unsupportedCommand(
              name,
              args.count > 1 && !name.startsWith('EVAL') ? quote(args.latin1(1)) : '',
            );
    }
  }
}

/** Returns a number below 1 if the command has no key. */
function firstKeyAt(entry: CommandEntry, args: Arguments): number {
  if (!entry.allowsCount(args.count)) return -1;
  if (entry.keyAt !== 0) return entry.keyAt;
  return extractKeys(entry.spec, args, KEYS) && KEYS.count > 0 ? KEYS.positions[0] : -1;
}

/** Current versions replicate the deletion of an index's documents separately, as DEL commands. */
function changesOnlyIndexes(name: string, args: Arguments): boolean {
  const drop = INDEX_DROP.exec(name);
  if (drop === null) return INDEX_CHANGE.test(name) || WORD_LIST_CHANGE.test(name);
  const option = args.count > 2 ? args.text(2).toUpperCase() : '';
  return option.endsWith('KEEPDOCS') || (drop.at(1) !== undefined && option !== 'DD');
}

function parse(bytes: Uint8Array, start: number, end: number): Arguments {
  const parser = new CommandParser();
  parser.parse(bytes, start, end);
  return parser.args;
}

/** Returns the alias that a command with ROUTE_INDEXES defines, or null. */
export function aliasIn(bytes: Uint8Array, start: number, end: number): string | null {
  const args = parse(bytes, start, end);
  return args.count > 1 && /ALIAS(?:ADD|UPDATE)/i.test(args.text(0)) ? args.latin1(1) : null;
}

/** Returns the name and the key of the first command, for a message. */
export function describeCommand(bytes: Uint8Array): string {
  const args = parse(bytes, 0, bytes.length);
  const command = COMMANDS.find(args);
  const entry = command?.subcommand(args) ?? command;
  const at = entry === undefined ? -1 : firstKeyAt(entry, args);
  return `${args.text(0).toUpperCase()}${at > 0 ? ` ${quote(args.latin1(at))}` : ''}`;
}

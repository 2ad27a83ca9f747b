/**
 * Keeps the target's function libraries and search indexes equal to the source's. Several primaries send overlapping
 * commands for them, so the replicator copies their current state instead. It writes that state as a stream of its own,
 * whose position describes what each shard holds.
 */
import { createHash } from 'node:crypto';
import { Sequence } from '#service/concurrency/concurrency.ts';
import { pause } from '#service/retry/wait.ts';
import { ByteWriter, fromLatin1 } from '#base/bytes.ts';
import { EFFECT, EffectWriter } from '#storage/keyspace/effects/effects.ts';
import { storedCatalog, type StoredIndex } from '#engine/search/catalog/catalog.ts';
import type { RedisSourceConfig } from '#protocol/replicator/config.ts';
import type { Finding, Problem } from '#protocol/replicator/status.ts';
import type { ReceiverGroup } from '#replicator/redis/receiver-group.ts';
import { StopFollowing } from '#replicator/target/stop.ts';
import type { Target } from '#replicator/target/target.ts';
import type { AliasNames } from './aliases.ts';
import { readDefinitions, type SourceDefinitions } from './read.ts';

export const DEFINITIONS_STREAM = 'definitions';
const POLL_MS = 250;
const RETRY_MS = 2000;
const DISCONNECTED: Problem = {
  code: 'SourceUnreachable',
  message: 'the replicator is not connected to every primary of the source',
};

/** The detail of the stream's position. The aliases survive the loss of the spool here. */
interface Held {
  readonly libraries: string;
  readonly indexes: string;
  readonly aliases: readonly string[];
}

const NOTHING_HELD: Held = { libraries: digestOf(null), indexes: digestOf([]), aliases: [] };

export class DefinitionSync {
  readonly aliases: AliasNames;
  /** Set when a stream shows a command that may have changed the definitions. */
  isStale = true;
  warnings: readonly Finding[] = [];
  /** Why the target may lack definitions of the source. */
  problem: Problem | null = null;
  readonly #config: RedisSourceConfig;
  readonly #group: ReceiverGroup;
  readonly #target: Target;
  readonly #syncs = new Sequence();

  constructor(
    config: RedisSourceConfig,
    group: ReceiverGroup,
    target: Target,
    aliases: AliasNames,
  ) {
    this.#config = config;
    this.#group = group;
    this.#target = target;
    this.aliases = aliases;
  }

  /** Resolves when the receivers have ended. */
  async run(signal: AbortSignal): Promise<void> {
    while (!signal.aborted && this.#group.failure === null) {
      const isConnected = this.#primaries().every((address) => address !== '');
      if (isConnected && (this.isStale || this.problem !== null)) await this.sync();
      await pause(this.problem === null ? POLL_MS : RETRY_MS, signal);
    }
  }

  /** Resolves to null once the target has committed definitions that were read after this call. */
  sync(): Promise<Problem | null> {
    return this.#syncs.run(async () => {
      this.isStale = false;
      this.problem = await this.#copy().catch((error: Error) => {
        if (!(error instanceof StopFollowing)) {
          const message = `cannot copy the function libraries and search indexes: ${error.message}`;
          return { code: 'DefinitionsNotCopied', message };
        }
        this.isStale = true;
        throw error;
      });
      return this.problem;
    });
  }

  #primaries(): string[] {
    return this.#group.streams.map(({ receiver }) => receiver.address);
  }

  async #copy(): Promise<Problem | null> {
    const positions = (await this.#target.read()).map(({ positions: all }) =>
      DEFINITIONS_STREAM in all ? all[DEFINITIONS_STREAM] : null,
    );
    const held = positions.map((one) => (one ? (JSON.parse(one.detail) as Held) : NOTHING_HELD));
    for (const alias of held.flatMap(({ aliases }) => aliases)) this.aliases.add(alias);
    const primaries = this.#primaries();
    if (primaries.includes('')) return DISCONNECTED;
    const definitions = await readDefinitions(this.#config, primaries, this.aliases.all);
    // A primary that has restarted empty must not delete the definitions.
    if (this.#primaries().join() !== primaries.join()) return DISCONNECTED;
    this.warnings = definitions.findings.filter(({ severity }) => severity === 'warning');
    const conflict = definitions.findings.find(({ severity }) => severity === 'error');
    if (conflict !== undefined) return { code: conflict.code, message: conflict.message };
    // The offset is also the version of the catalog, which follows the clock.
    const offset = Math.max(Date.now(), ...positions.map((one) => (one?.offset ?? 0) + 1));
    await this.#write(definitions, held, offset);
    return null;
  }

  async #write(
    { libraries, indexes }: SourceDefinitions,
    held: readonly Held[],
    offset: number,
  ): Promise<void> {
    const wanted: Held = {
      libraries: digestOf(libraries),
      indexes: digestOf(indexes),
      aliases: indexes.flatMap(({ aliases }) => aliases),
    };
    const differs = (part: keyof Held): boolean => held.some((one) => one[part] !== wanted[part]);
    const commands = libraries !== null && differs('libraries') ? loadCommands(libraries) : null;
    const effects = differs('indexes') ? catalogEffect(indexes, offset) : null;
    if (commands === null && effects === null) return;
    const writer = this.#target.open(DEFINITIONS_STREAM);
    writer.begin(offset);
    for (const shard of held.keys()) {
      if (commands !== null) writer.commands(shard, 0, commands, 0, commands.length);
      if (effects !== null) writer.effects(shard, effects, 0, effects.length);
    }
    // An ended stream counts toward neither the lag nor the report of lost writes.
    const detail = JSON.stringify(wanted);
    await writer.commit({ offset, timeMs: Date.now(), detail, hasEnded: true });
  }
}

function digestOf(value: unknown): string {
  return createHash('sha256').update(JSON.stringify(value)).digest('base64');
}

function loadCommands(libraries: readonly string[]): Uint8Array {
  const commands = [['FUNCTION', 'FLUSH'], ...libraries.map((code) => ['FUNCTION', 'LOAD', code])];
  const bulk = (word: string): string => `$${word.length}\r\n${word}\r\n`;
  const encoded = commands.map((words) => `*${words.length}\r\n${words.map(bulk).join('')}`);
  return Buffer.from(encoded.join(''), 'latin1');
}

function catalogEffect(indexes: readonly StoredIndex[], version: number): Uint8Array {
  const [{ name, source }] = storedCatalog(version, { indexes, changeIds: [] }).values();
  const effects = new EffectWriter(new ByteWriter());
  effects.begin(EFFECT.catalogPut, fromLatin1(name), 0, name.length);
  effects.bytes(source, 0, source.length);
  return effects.writer.written;
}

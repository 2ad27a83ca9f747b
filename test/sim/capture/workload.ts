/**
 * Runs writers and consumers of a change capture during slot migrations and faults. The consumers rebuild the keys from
 * the events. Counters reveal each event that is lost, repeated, out of order, or describes a discarded write.
 */
import { utf8 } from '#base/bytes.ts';
import { slotOfKey } from '#base/slot.ts';
import type { CaptureDefinition } from '#protocol/capture/definition.ts';
import { streamKeyOf } from '#protocol/capture/names.ts';
import type { Reply } from '../clients/client.ts';
import { counter, type MigrationClients } from '../clients/migration-clients.ts';
import { ClusterClient } from '../migration/movers.ts';
import { OPEN_ACCESS } from '../parts/shard.ts';
import { captureOf, declare, type Event, eventsOf } from './events.ts';

const COUNTERS = Array.from({ length: 8 }, (_, at) => `in:count${at}`);
const TAGS = ['a', 'b', 'c'];
const OTHERS = TAGS.flatMap((tag) =>
  ['text', 'moved', 'hash', 'list'].map((name) => `in:{${tag}}${name}`),
);
const LONGEST_TTL_MS = 150;
const PADDING = 'x'.repeat(200);

/** Reads one partition through a group. */
class Consumer {
  /** The values by key, as of the current epoch. */
  readonly values = new Map<string, string>();
  epochs = 0;
  isIdle = false;
  /** The chance of a long pause before a read. */
  pauseChance: number;
  readonly #crew: MigrationClients;
  readonly #client: ClusterClient;
  readonly #key: string;
  /** The stream has every write, so a counter starts at 1. */
  readonly #isComplete: boolean;
  #last = [0, 0];
  #lastOp = '';

  constructor(crew: MigrationClients, key: string, isComplete: boolean, pauseChance: number) {
    this.#crew = crew;
    this.#client = new ClusterClient(crew.cluster);
    this.#key = key;
    this.#isComplete = isComplete;
    this.pauseChance = pauseChance;
    this.#read('0');
  }

  /** After an unknown outcome, it reads its pending entries first. */
  #read(from: '0' | '>'): void {
    const { world } = this.#crew.cluster;
    const words = ['XREADGROUP', 'GROUP', 'g', 'one', 'COUNT', '50', 'BLOCK', '50', 'STREAMS'];
    const next = (at: '0' | '>'): void =>
      world.after(world.random.chance(this.pauseChance) ? 800 : 1, () => this.#read(at));
    this.#client.send([...words, this.#key, from], (reply) => {
      const events = Array.isArray(reply) ? eventsOf((reply as Reply[][])[0][1]) : [];
      this.isIdle = reply === null;
      for (const event of events) this.#take(event);
      if (events.length === 0) next(reply === undefined ? '0' : '>');
      else
        this.#client.send(['XACK', this.#key, 'g', ...events.map(({ id }) => id)], () => next('0'));
    });
  }

  #take(event: Event): void {
    const [epoch, sequence] = event.id.split('-').map(Number);
    const [lastEpoch, lastSequence] = this.#last;
    if (epoch < lastEpoch || (epoch === lastEpoch && sequence <= lastSequence)) return;
    const isNext =
      event.op === 'start'
        ? sequence === 0
        : epoch === lastEpoch && sequence === lastSequence + 1 && this.#lastOp !== 'gap';
    if (!isNext) this.#report('IDs are consecutive from each start', event);
    this.#last = [epoch, sequence];
    this.#lastOp = event.op;
    if (event.op === 'start') {
      this.epochs++;
      this.values.clear();
    } else if (event.op === 'set' || event.op === 'read') {
      if (COUNTERS.includes(event.key)) this.#checkCounter(event);
      this.values.set(event.key, event.value);
    } else if (event.key !== '') {
      const known = this.values.get(event.key);
      if (event.type === 'string' && known !== undefined && known !== event.old)
        this.#report('a removal has the last value', event);
      this.values.delete(event.key);
    }
  }

  #checkCounter(event: Event): void {
    const known =
      this.values.get(event.key) ?? (this.#isComplete && this.epochs === 1 ? '0' : null);
    if (known !== null && Number(event.value) !== Number(known) + (event.op === 'set' ? 1 : 0))
      this.#report(`each committed write has one event, after ${known}`, event);
  }

  #report(rule: string, event: Event): void {
    this.#crew.reportViolation(`${rule}: ${JSON.stringify(event)}`);
  }
}

export class CaptureWorkload {
  /** The slots of the captured keys and of the streams. */
  readonly slots: readonly number[];
  readonly #crew: MigrationClients;
  readonly #definition: CaptureDefinition;
  /** The capture is declared while clients write, at another time on each shard. */
  readonly #isLate: boolean;
  readonly #consumers: readonly Consumer[];

  constructor(crew: MigrationClients) {
    const { cluster } = crew;
    const { world } = cluster;
    const { random } = world;
    const isSmall = random.chance(0.5);
    const partitions = 1 + random.below(3);
    const whenFull = isSmall && random.chance(0.5) ? 'Gap' : 'Refuse';
    const maxBytes = isSmall ? 16_000 * partitions : 4 << 20;
    const fields = { prefixes: ['in:'], groups: ['g'], partitions, maxBytes, whenFull } as const;
    const definition = captureOf(fields);
    const streams = Array.from({ length: partitions }, (_, at) => streamKeyOf('c', at));
    this.#crew = crew;
    this.#definition = definition;
    this.#isLate = random.chance(0.25);
    const settings = { ...OPEN_ACCESS, revision: 2, captures: [definition] };
    cluster.settings = settings;
    for (const shard of cluster.shards) {
      const delayMs = this.#isLate ? world.between(0, 800) : 0;
      world.after(delayMs, () => declare(shard, settings));
    }
    if (!this.#isLate) cluster.pass(100);
    const pauseChance = isSmall ? 0.02 : 0;
    this.#consumers = streams.map((key) => new Consumer(crew, key, !this.#isLate, pauseChance));
    const keys = [...COUNTERS, ...TAGS, ...streams, ...streams];
    this.slots = keys.map((key) => slotOfKey(utf8(key), 0, key.length));
    for (const key of [...COUNTERS, 'out:count']) counter(crew, key, 8);
    for (const tag of TAGS) this.#write(tag);
  }

  /** Compares the consumers' keys with the cluster's, after the writers have ended. Returns the violations. */
  finish(): string[] {
    const client = new ClusterClient(this.#crew.cluster);
    const keys = [...COUNTERS, ...OTHERS];
    for (const consumer of this.#consumers) consumer.pauseChance = 0;
    const epochs = (): number => this.#consumers.reduce((sum, one) => sum + one.epochs, 0);
    if (!this.#drain()) return ['the events reach their streams in the end'];
    if (
      epochs() > this.#consumers.length &&
      this.#definition.whenFull === 'Refuse' &&
      !this.#isLate
    )
      return ['failovers and migrations begin no epoch'];
    if (this.#isLate || epochs() > this.#consumers.length) {
      for (const key of keys) client.ask('CAPTURE', 'EMIT', 'c', key);
      this.#drain();
    }
    const rebuilt = new Map(this.#consumers.flatMap(({ values }) => [...values]));
    const differences = [...new Set([...keys, ...rebuilt.keys()])].flatMap((key) => {
      const [ours, theirs] = [rebuilt.get(key) ?? null, valueOf(client, key)];
      return ours === theirs
        ? []
        : [`the events rebuild every key: ["${key}", ${ours}, ${JSON.stringify(theirs)}]`];
    });
    return [...this.#crew.faults, ...differences];
  }

  #drain(): boolean {
    const { cluster } = this.#crew;
    const isDrained = (): boolean =>
      cluster.shards.every(({ primary }) => {
        const status = primary?.member?.captures.status().at(0);
        const areRead = status?.streams.every(
          (one) => one.state === 'open' && one.backlogEvents === 0,
        );
        return status?.outboxEvents === 0 && areRead === true;
      });
    for (let tries = 0, calm = 0; tries < 100; tries++) {
      cluster.pass(LONGEST_TTL_MS + 200);
      calm = isDrained() ? calm + 1 : 0;
      if (calm === 2) return true;
    }
    return false;
  }

  #write(tag: string): void {
    const { random } = this.#crew.cluster.world;
    const [text, moved, hash, list] = OTHERS.filter((key) => key.includes(`{${tag}}`));
    const rename =
      "if redis.call('EXISTS', KEYS[1]) == 1 then redis.call('RENAME', KEYS[1], KEYS[2]) end";
    this.#crew.join(10, (client, next) => {
      const value = `${random.uint32()}${PADDING}`;
      const units = [
        [['SET', text, value]],
        [['SET', text, value, 'PX', String(1 + random.below(LONGEST_TTL_MS))]],
        [['DEL', text, hash]],
        [['EVAL', rename, '2', text, moved]],
        [['MULTI'], ['DEL', hash], ['HSET', hash, 'f', value], ['SET', text, value], ['EXEC']],
        [['MULTI'], ['RPUSH', list, value], ['LTRIM', list, '-2', '-1'], ['EXEC']],
        [['LPOP', list]],
      ];
      client.sendAll(units[random.below(units.length)], next);
    });
  }
}

/** Returns the value as an event would have it. */
function valueOf(client: ClusterClient, key: string): Reply {
  const type = client.ask('TYPE', key);
  if (type === 'list') return JSON.stringify(client.ask('LRANGE', key, '0', '-1'));
  return type === 'hash'
    ? JSON.stringify({ f: client.ask('HGET', key, 'f') })
    : client.ask('GET', key);
}

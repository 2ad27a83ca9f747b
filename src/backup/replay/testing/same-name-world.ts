/**
 * Generates histories of clusters with one name in two namespaces, and restores by name after every step. The oracle
 * reads no archive: it knows each cluster's data, the eras that this data descends from, and which eras coexisted.
 */
import assert from 'node:assert/strict';
import type { RecoveryTarget } from '#protocol/backup/archive-tasks.ts';
import { lastReport } from '#backup/job/testing/made-backup.ts';
import { Prng } from '#base/prng.ts';
import { ALL, RecordedCluster } from './recorded-cluster.ts';
import type { RecordedShard } from './recorded-shard.ts';

const STEP_MS = 1000;
const NAMESPACES = ['prod', 'staging'];
const OPERATIONS =
  'create write write flush delete delete restore restore follow sync promote switch base unarchive restart'.split(
    ' ',
  );

type Data = Readonly<Record<string, string>>;
type Time = RecoveryTarget['time'];

/** A period in which one cluster accepts writes. */
interface Era {
  readonly cluster: Cluster;
  readonly fromMs: number;
  toMs: number;
  /** The cluster whose data it began with. */
  readonly parent: Cluster | null;
  readonly isPromotion: boolean;
  readonly ancestors: ReadonlySet<Era>;
  readonly rivals: Set<Era>;
}

interface Cluster {
  readonly id: string;
  readonly namespace: string;
  readonly recorder: RecordedCluster;
  readonly shard: RecordedShard;
  /** Each state with the time at which a client wrote it. */
  readonly states: { readonly timeMs: number; readonly data: Data }[];
  flushMs: number;
  isDeleted: boolean;
  /** It accepted writes after its archiving was switched off. */
  hasUnarchivedWrites: boolean;
  source: Cluster | null;
  era: Era | null;
  /** The eras that its data descends from. */
  heritage: ReadonlySet<Era>;
}

function dataAt({ states }: Cluster, timeMs: number): Data {
  return states.findLast((state) => state.timeMs <= timeMs)?.data ?? {};
}

export class World {
  readonly log: string[] = [];
  readonly outcomes = new Set<string>();
  readonly #random: Prng;
  readonly #location: RecordedCluster;
  readonly #clusters: Cluster[] = [];
  readonly #eras: Era[] = [];
  #nowMs = 0;

  constructor(seed: number, location: RecordedCluster) {
    this.#random = new Prng(seed);
    this.#location = location;
  }

  /** Performs the operation, or a random one. */
  async step(operation = this.#pick(OPERATIONS) ?? ''): Promise<void> {
    this.#nowMs += STEP_MS;
    await this.#operate(operation);
    const writing = this.#live().flatMap(({ era }) => era ?? []);
    for (const era of writing) {
      era.toMs = this.#nowMs + STEP_MS / 2;
      for (const other of writing) if (other !== era) era.rivals.add(other);
    }
    for (const { recorder } of this.#live()) await recorder.store(this.#nowMs + STEP_MS / 2);
    const past = (1 + this.#random.below(this.#nowMs / STEP_MS)) * STEP_MS + 100;
    for (const time of ['latest', 'beforeFlush', past] as const)
      await this.#restore(this.#pick(NAMESPACES) ?? '', time);
  }

  #pick<T>(items: readonly T[]): T | undefined {
    return items.length === 0 ? undefined : items[this.#random.below(items.length)];
  }

  /** Chooses how a history continues if no cluster is left. */
  #revival(): string {
    return this.#clusters.length > 0 && this.#random.chance(0.6) ? 'restore' : 'create';
  }

  #live(): Cluster[] {
    return this.#clusters.filter(({ isDeleted }) => !isDeleted);
  }

  async #operate(wanted: string): Promise<void> {
    const nowMs = this.#nowMs;
    const live = this.#live();
    const operation =
      this.#clusters.length === 0 || (live.length === 0 && !['create', 'restore'].includes(wanted))
        ? this.#revival()
        : wanted;
    // Several Kubernetes clusters can share a bucket, so a namespace is not always free.
    const free = NAMESPACES.filter((one) => !live.some(({ namespace }) => namespace === one));
    // Most clusters succeed one in the same namespace, where the choice is hardest.
    const preferred = this.#random.chance(0.7) ? free.at(0) : undefined;
    const namespace = preferred ?? this.#pick(NAMESPACES) ?? '';
    const writer = this.#pick(live.filter(({ era }) => era !== null));
    const standby = this.#pick(live.filter(({ source }) => source !== null));
    const any = this.#pick(live);
    this.log.push(`${nowMs} ${operation} ${namespace} ${writer?.id} ${standby?.id} ${any?.id}`);
    if (operation === 'create')
      await this.#add(namespace, { a: `created at ${nowMs}` }, null, false);
    if (operation === 'restore') {
      const restored = await this.#restore(
        namespace,
        this.#pick(['latest', 'latest', 'beforeFlush'] as const) ?? 0,
      );
      if (restored !== null) await this.#add(namespace, restored.data, restored.cluster, false);
    }
    if (operation === 'follow' && writer)
      await this.#add(namespace, dataAt(writer, nowMs), writer, true);
    if (operation === 'write' && writer) {
      const [key, value] = [this.#pick(['a', 'b']) ?? '', `${writer.id} at ${nowMs}`];
      writer.shard.write(nowMs, (keys) => keys.set(key, value));
      writer.states.push({ timeMs: nowMs, data: { ...dataAt(writer, nowMs), [key]: value } });
    }
    if (operation === 'flush' && writer) {
      writer.shard.write(nowMs, ({ keyspace }) => keyspace.flushAll());
      writer.states.push({ timeMs: nowMs, data: {} });
      writer.flushMs = nowMs;
    }
    if (operation === 'delete' && any) any.isDeleted = true;
    if (operation === 'unarchive' && writer) await this.#endWithoutArchive(writer);
    // The next archiver stores a range at the end of this step.
    if (operation === 'restart') await any?.recorder.outliveArchive();
    if (operation === 'base') await any?.recorder.takeBase(nowMs);
    if (operation === 'sync' && standby) this.#sync(standby);
    if (['promote', 'switch'].includes(operation) && standby)
      this.#promote(standby, operation === 'switch');
  }

  /** Switches archiving off, flushes and writes, and deletes the cluster. */
  async #endWithoutArchive(cluster: Cluster): Promise<void> {
    const timeMs = this.#nowMs;
    await cluster.recorder.outliveArchive();
    cluster.states.push({ timeMs: timeMs + 1, data: { a: 'not archived' } });
    Object.assign(cluster, { flushMs: timeMs + 1, isDeleted: true, hasUnarchivedWrites: true });
  }

  async #add(
    namespace: string,
    data: Data,
    parent: Cluster | null,
    follows: boolean,
  ): Promise<void> {
    const nowMs = this.#nowMs;
    const id = `c${this.#clusters.length}`;
    const recorder = await RecordedCluster.create(id, this.#location.folder);
    Object.assign(recorder, { namespace, restoredFrom: follows ? '' : (parent?.id ?? '') });
    const shard = await recorder.addShard('0001', ALL);
    const states = [{ timeMs: nowMs, data }];
    const cluster: Cluster = {
      id,
      namespace,
      recorder,
      shard,
      states,
      flushMs: 0,
      isDeleted: false,
      hasUnarchivedWrites: false,
      era: null,
      source: follows ? parent : null,
      heritage: parent?.heritage ?? new Set(),
    };
    this.#clusters.push(cluster);
    shard.write(nowMs, (keys) => Object.entries(data).map(([key, value]) => keys.set(key, value)));
    if (follows) {
      shard.setFollowing(nowMs, true);
      this.#sync(cluster);
    } else this.#beginEra(cluster, parent, false);
    await recorder.takeBase(nowMs);
  }

  #beginEra(cluster: Cluster, parent: Cluster | null, isPromotion: boolean): void {
    const fromMs = this.#nowMs;
    const era = {
      cluster,
      fromMs,
      toMs: fromMs,
      parent,
      isPromotion,
      ancestors: cluster.heritage,
      rivals: new Set<Era>(),
    };
    this.#eras.push(era);
    Object.assign(cluster, { era, source: null, heritage: new Set([...cluster.heritage, era]) });
  }

  /** A standby receives data only from a source that accepts writes. Otherwise it falls behind. */
  #sync(standby: Cluster): void {
    const { source, shard, states } = standby;
    if (source === null || source.era === null || source.isDeleted) return;
    const timeMs = this.#nowMs;
    const data = dataAt(source, timeMs);
    shard.receive(timeMs, { clusterId: source.id, timeMs }, (keys) =>
      ['a', 'b'].map((key) => (key in data ? keys.set(key, data[key]) : keys.delete(key))),
    );
    states.push({ timeMs, data });
    standby.heritage = source.heritage;
  }

  #promote(standby: Cluster, demotesSource: boolean): void {
    const { source } = standby;
    if (demotesSource && source !== null && source.era !== null && !source.isDeleted) {
      this.#sync(standby);
      source.shard.setFollowing(this.#nowMs, true);
      source.shard.receive(this.#nowMs, { clusterId: standby.id, timeMs: this.#nowMs });
      Object.assign(source, { era: null, source: standby });
    }
    standby.shard.setFollowing(this.#nowMs, false);
    this.#beginEra(standby, source, true);
  }

  /** Returns the cluster that the user means; null if only the user can know. */
  #intended(namespace: string, timeMs: number): { cluster: Cluster; isPlain: boolean } | null {
    const pool = this.#poolOf(namespace);
    const eras = this.#eras.filter(({ cluster }) => pool.includes(cluster));
    const era = eras.findLast(({ fromMs }) => fromMs <= timeMs) ?? eras.at(0);
    const hasMoved = this.#eras.some((one) => one.isPromotion && !pool.includes(one.cluster));
    const isWriting =
      era !== undefined && era.fromMs <= timeMs && (timeMs < era.toMs || timeMs === Infinity);
    if (pool.length === 1)
      return { cluster: pool[0], isPlain: !hasMoved && (isWriting || timeMs === Infinity) };
    const isOneDatabase = eras.every((one, at) =>
      eras
        .slice(0, at)
        .every((earlier) => !one.rivals.has(earlier) && descends(one, earlier, this.#eras)),
    );
    if (era === undefined || !isOneDatabase) return null;
    const isDirect = eras.slice(1).every(({ parent }, at) => parent === eras[at].cluster);
    const hasStray = pool.some(({ source }) => source !== null && !pool.includes(source));
    return { cluster: era.cluster, isPlain: isDirect && isWriting && !hasMoved && !hasStray };
  }

  /** True if the choice of the cluster or of the time depends on the unknown end of a cluster's writes. */
  #needsUnarchived(namespace: string, time: Time): boolean {
    const pool = this.#poolOf(namespace);
    const isNamedTime = pool.length === 1 && typeof time === 'number';
    return !isNamedTime && pool.some(({ hasUnarchivedWrites }) => hasUnarchivedWrites);
  }

  #poolOf(namespace: string): Cluster[] {
    const own = this.#clusters.filter((one) => one.namespace === namespace);
    return own.length > 0 ? own : this.#clusters;
  }

  /** Restores by name and checks the result. Returns null for a refusal. */
  async #restore(namespace: string, time: Time): Promise<{ cluster: Cluster; data: Data } | null> {
    const report = await lastReport({ ...this.#location.replayTask(time), namespace });
    const intended = this.#intended(namespace, typeof time === 'number' ? time : Infinity);
    const context = `${time} in ${namespace} gave ${JSON.stringify(report).slice(0, 900)} after\n${this.log.join('\n')}`;
    if (report?.type !== 'backup') {
      const code = report?.type === 'failed' ? report.code : '';
      assert.ok(['Ambiguous', 'NotRestorable', 'NoFlush'].includes(code), context);
      const { flushMs = 0, era = null } = intended?.cluster ?? {};
      const isPossible =
        (time !== 'beforeFlush' || (era !== null && flushMs > era.fromMs)) &&
        !this.#needsUnarchived(namespace, time);
      if (JSON.stringify(report).includes('kept running')) this.outcomes.add('outlived');
      assert.ok(intended?.isPlain !== true || !isPossible, `needless refusal: ${context}`);
      this.outcomes.add(code);
      return null;
    }
    if (intended === null) throw new Error(`an ambiguous name was restored: ${context}`);
    const { cluster } = intended;
    const timeMs =
      time === 'beforeFlush' ? cluster.flushMs - 1 : time === 'latest' ? Infinity : time;
    const data = dataAt(cluster, timeMs);
    const strings = Object.entries(data).map(([key, value]) => `0001 ${key}=${value}`);
    const { manifest } = report;
    assert.equal(manifest.cluster.clusterId, cluster.id, `wrong cluster: ${context}`);
    assert.deepEqual(
      this.#location.stringsIn(manifest),
      strings.toSorted(),
      `wrong data: ${context}`,
    );
    assert.deepEqual(
      dataAt(cluster, Date.parse(manifest.startedAt)),
      data,
      `wrong time: ${context}`,
    );
    this.outcomes.add(typeof time === 'number' ? 'time' : time);
    if (cluster.era !== null && cluster.era.parent !== null)
      this.outcomes.add(cluster.era.isPromotion ? 'promoted' : 'restored');
    if (cluster.source !== null) this.outcomes.add('standby');
    return { cluster, data };
  }
}

/** A copy of a cluster also succeeds the eras that this cluster had after the copy was made. */
function descends(era: Era, earlier: Era, all: readonly Era[]): boolean {
  if (era.cluster === earlier.cluster || era.ancestors.has(earlier)) return true;
  const parent = all.findLast(
    ({ cluster, fromMs }) => cluster === era.parent && fromMs < era.fromMs,
  );
  return parent !== undefined && descends(parent, earlier, all);
}

/**
 * Runs the clients and records their operations. All clients share a few objects of each workload. Checking a history
 * takes exponential time in its unanswered writes, so an object is soon retired and replaced. A round of faults later,
 * a client reads it once more, which detects a lost write, and deletes it, which keeps the data size constant.
 * The audit at the end detects a lost deletion.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import { Prng } from '#base/prng.ts';
import { pick, ROUND_MS } from '../plan.ts';
import type { Timeline } from '../report/timeline.ts';
import { eventually, type Route } from '../systems/system.ts';
import { Client, type Outcome } from './client.ts';
import type { History } from './history.ts';
import {
  deletionOf,
  existenceOf,
  type Operation,
  type Workload,
  type WorkloadName,
  WORKLOADS,
} from './workloads.ts';

const CLIENTS = 16;
/** These clients only read, so no unanswered write makes them leave an isolated primary. */
const READERS = 4;
const LONGEST_PAUSE_MS = 40;
const ACTIVE_OBJECTS = 12;
const OPERATIONS_PER_OBJECT = 60;
const DOCUMENTS = 16_000;
const DOCUMENT_SHARE = 0.15;
const READ_SHARE = 0.25;
const SUCCESSES_OF_A_HEALTHY_SYSTEM = 300;
/** The errors that the faults may cause. */
const EXPECTED =
  /^(?:NOCONNECTION|MOVED|TRYAGAIN|CLUSTERDOWN|LOADING|MASTERDOWN|READONLY|NOREPLICAS|UNBLOCKED|OOM|BUSYGROUP)$/;

interface Item {
  readonly workload: Workload;
  readonly name: string;
  isCreated: boolean;
  operationsLeft: number;
  retiredMs: number;
  isAudited: boolean;
}

export interface LoadOptions {
  readonly route: Route;
  readonly seed: number;
  readonly workloads: readonly WorkloadName[];
  readonly history: History;
  readonly timeline: Timeline;
}

export class Load {
  readonly #options: LoadOptions;
  readonly #clients: Client[];
  readonly #documents: Item[];
  readonly #active: Item[];
  readonly #retired: Item[] = [];
  readonly #deleted: Item[] = [];
  #loops: Promise<unknown> = Promise.resolve();
  #isRunning = false;
  #lastNumber = 0;
  #successesInARow = 0;

  constructor(options: LoadOptions) {
    this.#options = options;
    this.#clients = Array.from({ length: CLIENTS }, () => new Client(options.route));
    const shared = options.workloads.filter((name) => name !== 'documents');
    const create = (length: number, names: readonly WorkloadName[]): Item[] =>
      Array.from({ length }, (_, at) => this.#newItem(WORKLOADS[names[at % names.length]]));
    this.#documents = create(options.workloads.includes('documents') ? DOCUMENTS : 0, [
      'documents',
    ]);
    this.#active = create(shared.length > 0 ? ACTIVE_OBJECTS : 0, shared);
  }

  /** Writes all documents, and then starts the clients. */
  async start(): Promise<void> {
    const random = new Prng(this.#options.seed);
    await this.#onEach('the first write', this.#documents, ({ workload, name }) =>
      workload.change(name, ++this.#lastNumber, random),
    );
    this.#isRunning = true;
    this.#loops = Promise.all(
      this.#clients.map((_, client) => this.#loop(client, new Prng(random.uint32()))),
    );
  }

  /** Resolves when many operations in a row have succeeded. */
  untilServed(): Promise<void> {
    this.#successesInARow = 0;
    return eventually('the clients to be served', () =>
      this.#successesInARow >= SUCCESSES_OF_A_HEALTHY_SYSTEM ? '' : 'operations keep failing',
    );
  }

  async stop(): Promise<void> {
    this.#isRunning = false;
    await this.#loops;
  }

  /** Reads every remaining object, and checks that no deleted one has returned. */
  async audit(): Promise<void> {
    const items = [...this.#retired, ...this.#active, ...this.#documents];
    const due = items.filter(({ isCreated, isAudited }) => isCreated && !isAudited);
    await this.#onEach('the last read', due, ({ workload, name }) => workload.read(name));
    await this.#onEach('the last check', this.#deleted, ({ workload, name }) =>
      existenceOf(workload.keysOf(name)),
    );
  }

  close(): void {
    for (const client of this.#clients) client.close();
  }

  #newItem(workload: Workload): Item {
    const name = workload.nameOf(++this.#lastNumber);
    const isCreated = workload.create === undefined;
    return {
      workload,
      name,
      isCreated,
      operationsLeft: OPERATIONS_PER_OBJECT,
      retiredMs: 0,
      isAudited: false,
    };
  }

  async #onEach(
    what: string,
    items: readonly Item[],
    operationOf: (item: Item) => Operation,
  ): Promise<void> {
    const queue = items.values();
    const work = async (client: number): Promise<void> => {
      for (const item of queue) {
        await eventually(`${what} of ${item.name}`, async () => {
          const outcome = await this.#perform(client, item, operationOf(item));
          return outcome.type === 'reply' ? '' : JSON.stringify(outcome);
        });
      }
    };
    await Promise.all(this.#clients.map((_, client) => work(client)));
  }

  async #loop(client: number, random: Prng): Promise<void> {
    while (this.#isRunning) {
      const isDue = performance.now() - (this.#retired[0]?.retiredMs ?? Infinity) > ROUND_MS;
      const [old] =
        client >= READERS && isDue && random.chance(0.2) ? this.#retired.splice(0, 1) : [];
      await (old === undefined ? this.#step(client, random) : this.#remove(client, old));
      await sleep(random.below(LONGEST_PAUSE_MS));
    }
  }

  async #step(client: number, random: Prng): Promise<void> {
    const isDocument =
      this.#documents.length > 0 && (this.#active.length === 0 || random.chance(DOCUMENT_SHARE));
    const item = pick(random, isDocument ? this.#documents : this.#active);
    const { workload, name } = item;
    if (!item.isCreated && workload.create !== undefined) {
      const outcome = await this.#send(client, item, [workload.create(name)]);
      if (outcome.type === 'reply' || (outcome.type === 'refused' && outcome.code === 'BUSYGROUP'))
        item.isCreated = true;
      return;
    }
    const isRead = client < READERS || random.chance(READ_SHARE);
    const operation = isRead
      ? workload.read(name)
      : workload.change(name, ++this.#lastNumber, random);
    const { type } = await this.#perform(client, item, operation);
    const isExhausted = type === 'reply' && --item.operationsLeft === 0;
    const at = this.#active.indexOf(item);
    if (at < 0 || !(isExhausted || (type === 'unknown' && !isRead))) return;
    item.retiredMs = performance.now();
    this.#retired.push(item);
    this.#active[at] = this.#newItem(workload);
  }

  async #remove(client: number, item: Item): Promise<void> {
    const { workload, name } = item;
    item.isAudited ||= (await this.#perform(client, item, workload.read(name))).type === 'reply';
    const deletion = deletionOf(workload.keysOf(name));
    const isGone = item.isAudited && (await this.#perform(client, item, deletion)).type === 'reply';
    (isGone ? this.#deleted : this.#retired).push(item);
  }

  async #perform(client: number, item: Item, operation: Operation): Promise<Outcome> {
    const { name, args, commands, resultOf } = operation;
    const startUs = Math.floor(performance.now() * 1000);
    const outcome = await this.#send(client, item, commands);
    const endUs = Math.ceil(performance.now() * 1000);
    if (outcome.type === 'refused' || (outcome.type === 'unknown' && name.endsWith('.read')))
      return outcome;
    const result = outcome.type === 'reply' ? resultOf(outcome.value) : null;
    if (result?.every(Number.isInteger) === false) {
      this.#options.timeline.violation(
        `${name} of ${item.name} returned ${JSON.stringify(outcome)}`,
        name,
      );
    } else
      this.#options.history.add({ object: item.name, client, name, args, result, startUs, endUs });
    return outcome;
  }

  async #send(client: number, item: Item, commands: Operation['commands']): Promise<Outcome> {
    const { timeline } = this.#options;
    const startMs = performance.now();
    const outcome = await this.#clients[client].send(item.name, commands);
    const isServed =
      outcome.type === 'reply' || (outcome.type === 'refused' && outcome.code === 'BUSYGROUP');
    this.#successesInARow = isServed ? this.#successesInARow + 1 : 0;
    // An empty queue delays BLPOP on purpose.
    if (isServed) timeline.served(commands[0][0] === 'BLPOP' ? null : performance.now() - startMs);
    else timeline.failed(outcome.type === 'refused' ? outcome.code : 'no reply');
    if (outcome.type === 'refused' && !EXPECTED.test(outcome.code)) {
      timeline.violation(
        `${commands[0][0]} ${item.name} failed with an unexpected error: ${outcome.text}`,
        outcome.code,
      );
    }
    return outcome;
  }
}

/**
 * Records Kubernetes Events. Each occurrence gets its own Event, so that the Events show the history in order. Frequent
 * repetitions (the same object, type, reason and note) are counted in a series instead. An Event that cannot be written
 * is dropped, because the conditions carry the same information.
 */
import { createHash } from 'node:crypto';
import type { KubeClient } from '#kube/client.ts';
import { PATCH } from '#kube/client.ts';
import { errorCode, isNotFound } from '#kube/errors.ts';
import { pathOf } from '#kube/kinds.ts';
import type { KubeObject } from '#kube/object.ts';
import type { EventInput } from '#control/status/event.ts';
import { microTime } from './election.ts';

/** The state of a group of identical Events. */
interface Written {
  /** The time of the first Event in the current period. */
  readonly sinceMs: number;
  readonly count: number;
  /** The name of the last Event. */
  readonly name: string;
  readonly occasion: string;
}

/** The maximum number of identical Events in a period. The last Event counts further repetitions. */
const MAX_IDENTICAL = 10;
const PERIOD_MS = 600_000;
const KEPT = 2000;

export class Recorder {
  readonly #client: KubeClient;
  readonly #instance: string;
  readonly #log: { debug(fields: object, message: string): void };
  readonly #written = new Map<string, Written>();

  constructor(
    client: KubeClient,
    instance: string,
    log: { debug(fields: object, message: string): void },
  ) {
    this.#client = client;
    this.#instance = instance;
    this.#log = log;
  }

  /** Records `event` about `object`. Never throws. */
  async record(object: KubeObject, event: EventInput): Promise<void> {
    const { uid = '', name, namespace = 'default', resourceVersion = '' } = object.metadata;
    const { occasion = resourceVersion } = event;
    const note = event.note.slice(0, 1000);
    const key = [uid, event.type, event.reason, note].join('\0');
    const nowMs = Date.now();
    const written = this.#written.get(key);
    if (written?.occasion === occasion) return;
    const isRecent = written !== undefined && nowMs - written.sinceMs < PERIOD_MS;
    const count = isRecent ? written.count + 1 : 1;
    try {
      if (isRecent && count > MAX_IDENTICAL) {
        this.#remember(key, { ...written, count, occasion });
        await this.#again(namespace, written.name, count - MAX_IDENTICAL + 1, nowMs);
        return;
      }
      const suffix = createHash('sha256')
        .update(key)
        .update(`${occasion}/${nowMs}`)
        .digest('hex')
        .slice(0, 16);
      const sinceMs = isRecent ? written.sinceMs : nowMs;
      const entry = { name: `${name}.${suffix}`, sinceMs, count, occasion };
      this.#remember(key, entry);
      await this.#client.create(
        {
          apiVersion: 'events.k8s.io/v1',
          kind: 'Event',
          metadata: { name: entry.name, namespace },
          eventTime: microTime(nowMs),
          reportingController: 'holdfast.dev/operator',
          reportingInstance: this.#instance,
          regarding: {
            apiVersion: object.apiVersion,
            kind: object.kind,
            name,
            namespace,
            uid,
            resourceVersion,
          },
          type: event.type,
          reason: event.reason,
          action: event.action,
          note,
        },
        'holdfast-operator',
      );
    } catch (error) {
      if (isNotFound(error)) this.#written.delete(key);
      this.#log.debug(
        { reason: event.reason, code: errorCode(error) },
        'failed to record the event',
      );
    }
  }

  async #again(namespace: string, name: string, count: number, nowMs: number): Promise<void> {
    await this.#client.request({
      method: 'PATCH',
      path: pathOf('Event', namespace, name),
      contentType: PATCH.merge,
      body: { series: { count, lastObservedTime: microTime(nowMs) } },
    });
  }

  #remember(key: string, entry: Written): void {
    this.#written.set(key, entry);
    if (this.#written.size <= KEPT) return;
    const oldest = this.#written.keys().next();
    if (oldest.done !== true) this.#written.delete(oldest.value);
  }
}

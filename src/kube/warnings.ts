/**
 * Looks up the latest Warning Event about an object. Only Events explain why a StatefulSet creates no pod or a claim
 * gets no volume. They are not watched; the caller requests them for one object at a time.
 */
import type { KubeClient } from './client.ts';
import type { KindName } from './kinds.ts';
import { stringAt } from './object.ts';
import type { KubeObject } from './object.ts';

const FRESH_MS = 5000;
const KEPT = 200;

interface Entry {
  readonly note: string;
  readonly readAtMs: number;
}

export class Warnings {
  readonly #client: KubeClient;
  readonly #nowMs: () => number;
  readonly #entries = new Map<string, Entry>();

  constructor(client: KubeClient, nowMs: () => number = () => performance.now()) {
    this.#client = client;
    this.#nowMs = nowMs;
  }

  /**
   * Returns the Warning's text, cached for at most five seconds; '' if there is none or Events cannot be read.
   *
   * @param uid excludes the Events of an earlier object with the same name
   */
  async about(kind: KindName, namespace: string, name: string, uid = ''): Promise<string> {
    const key = `${kind}/${namespace}/${name}/${uid}`;
    const entry = this.#entries.get(key);
    const readAtMs = this.#nowMs();
    if (entry !== undefined && readAtMs - entry.readAtMs < FRESH_MS) return entry.note;
    const ofUid = uid === '' ? '' : `,regarding.uid=${uid}`;
    const fieldSelector = `regarding.kind=${kind},regarding.name=${name}${ofUid},type=Warning`;
    let note = '';
    try {
      const { items } = await this.#client.list('Event', namespace, { fieldSelector });
      const [last] = items.toSorted((one, other) => (lastSeen(one) > lastSeen(other) ? -1 : 1));
      note = stringAt(last, 'note');
    } catch {
      // The Warning is only an explanation, so a failure to read it is not an error.
    }
    this.#entries.delete(key);
    this.#entries.set(key, { note, readAtMs });
    const oldest = this.#entries.keys().next();
    if (this.#entries.size > KEPT && oldest.done !== true) this.#entries.delete(oldest.value);
    return note;
  }
}

/** Returns the time when the Event was last seen (RFC 3339), whichever of the two Event APIs wrote it. */
function lastSeen(event: KubeObject): string {
  return (
    stringAt(event, 'series', 'lastObservedTime') ||
    stringAt(event, 'deprecatedLastTimestamp') ||
    stringAt(event, 'eventTime')
  );
}

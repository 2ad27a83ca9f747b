/**
 * Collects the keys that change in a Holdfast source from the streams of a change capture. It uses no consumer group,
 * so an abandoned copy cannot fill the capture. IDs are consecutive, so it notices every event that it has missed.
 */
import { setTimeout as delay } from 'node:timers/promises';
import { quote } from '#base/printable.ts';
import { hasCode, orNull, RefusedError } from '#clients/redis/errors.ts';
import { Backlog } from '#copy/backlog.ts';
import { type Key, retrying, type Sides } from '#copy/client/client.ts';
import { CopyError } from '#copy/errors.ts';
import type { StartReason } from '#protocol/capture/status.ts';
import { reportsOf, untilRelayed } from './reports.ts';

const PAGE_EVENTS = 1000;
/** Limits one call of {@link CapturedChanges.receive}, so that it ends under any load. */
const MAX_PAGES = 16;
const GAP_WAIT_MS = 250;
/** After these, the source may lack writes that the target has. */
const LOSSES: readonly string[] = [
  'recovery',
  'restore',
  'forced-promotion',
] satisfies StartReason[];

type Entry = [id: string, fields: string[]];
/** The ID of the last event that was read, by stream. */
export type Positions = Record<string, string>;

export class CapturedChanges {
  /** The number of events that describe changes. */
  writeCount = 0;
  /** Describes why changes may be missing since the last {@link restart}; '' if none are. */
  interruption = '';
  positions: Positions = {};
  readonly #sides: Sides;
  readonly #name: string;
  readonly #backlog = new Backlog();

  constructor(sides: Sides, name: string) {
    this.#sides = sides;
    this.#name = name;
  }

  get size(): number {
    return this.#backlog.size;
  }

  /** Continues after the newest events. It waits while a stream discards events. */
  async restart(onWait: () => void): Promise<void> {
    for (; ; await delay(GAP_WAIT_MS)) {
      const newest = await this.#firstEntries('XREVRANGE', '+', '-');
      if (newest.every(([, entry]) => fieldOf(entry, 'op') !== 'gap')) {
        this.positions = Object.fromEntries(newest.map(([stream, [id]]) => [stream, id]));
        this.interruption = '';
        return;
      }
      onWait();
    }
  }

  /** Continues after the promotion, or after the positions that an earlier run has saved. */
  async restartAtPromotion(saved: Positions | undefined): Promise<void> {
    const oldest = await this.#firstEntries('XRANGE', '-', '+');
    const late = oldest.find(
      ([stream, entry]) =>
        saved?.[stream] === undefined && fieldOf(entry, 'reason') !== 'promotion',
    );
    if (late !== undefined) {
      throw new RefusedError(
        `${late[0]} does not begin at the promotion, so deleted keys are unknown: copy with --mirror instead of --since-promotion`,
      );
    }
    this.positions = Object.fromEntries(
      oldest.map(([stream, [id]]) => [stream, saved?.[stream] ?? id]),
    );
  }

  /** Reads new events into the backlog. Returns true if none are left in the streams. */
  async receive(): Promise<boolean> {
    const ends = await Promise.all(Object.keys(this.positions).map((stream) => this.#read(stream)));
    return !ends.includes(false);
  }

  /** Waits until the events of all earlier writes are in the streams. */
  async flush(): Promise<void> {
    await untilRelayed(this.#sides.source, this.#name, () => this.receive());
  }

  take(): Key[] {
    return this.#backlog.take();
  }

  async #read(stream: string): Promise<boolean> {
    const access = this.#sides.source.key({ database: 0, name: stream });
    for (let page = 0; page < MAX_PAGES && !this.#backlog.isFull; page++) {
      if (this.interruption !== '') return true;
      const reading = retrying(this.#sides, () =>
        access<Entry[]>('XRANGE', this.positions[stream], '+', 'COUNT', PAGE_EVENTS + 1),
      );
      // The first entry is the last one of the previous page. Its absence shows that the stream was trimmed or
      // replaced.
      const [known, ...entries] =
        (await orNull(reading, (error) => hasCode(error, 'TRIMMED'))) ?? [];
      if (known?.[0] !== this.positions[stream])
        this.interruption = `${stream} was trimmed before the copy read it`;
      for (const entry of entries) this.#add(stream, entry);
      if (entries.length < PAGE_EVENTS) return true;
    }
    return false;
  }

  #add(stream: string, entry: Entry): void {
    const [op, reason] = [fieldOf(entry, 'op'), fieldOf(entry, 'reason')];
    this.positions[stream] = entry[0];
    if (op === 'start' && LOSSES.includes(reason)) {
      throw new CopyError(
        `the source may have lost data (${reason}): check the source; the target keeps its keys`,
      );
    }
    if (op === 'start' || op === 'gap')
      this.interruption ||= `${stream} has a ${op} event (${reason})`;
    if (op === 'start' || op === 'gap' || op === 'read' || op === 'synced') return;
    this.writeCount++;
    this.#backlog.add({ database: Number(fieldOf(entry, 'db')), name: fieldOf(entry, 'key') });
  }

  /** Returns the first entry of a range for each stream, after it has checked that the capture omits no change. */
  async #firstEntries(command: string, from: string, to: string): Promise<[string, Entry][]> {
    const reports = await reportsOf(this.#sides.source, this.#name);
    if (reports.some(({ definition }) => definition.prefixes.length + definition.ops.length > 0)) {
      throw new RefusedError(
        `change capture ${quote(this.#name)} omits changes: use a capture without prefixes and ops`,
      );
    }
    return await Promise.all(
      reports
        .flatMap(({ streams }) => streams)
        .map(async ({ key }): Promise<[string, Entry]> => {
          const access = this.#sides.source.key({ database: 0, name: key });
          const [entry] = await retrying(this.#sides, () =>
            access<Entry[]>(command, from, to, 'COUNT', 1),
          );
          return [key, entry];
        }),
    );
  }
}

function fieldOf([, fields]: Entry, name: string): string {
  for (let at = 0; at < fields.length; at += 2) if (fields[at] === name) return fields[at + 1];
  return '';
}

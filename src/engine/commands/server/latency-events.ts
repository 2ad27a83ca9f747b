/**
 * Stores the samples for LATENCY LATEST, HISTORY and GRAPH. For each event type, it keeps the slowest occurrence in
 * each second that took at least `latency-monitor-threshold` milliseconds.
 */

/** The maximum number of samples per event. */
const MAX_SAMPLES = 160;
/** The event names, which are defined by the server and never by clients. */
export type LatencyEventName = 'command' | 'fast-command';

export interface LatencySample {
  /** Seconds since the Unix epoch. */
  readonly atSeconds: number;
  readonly milliseconds: number;
}

export interface LatencyEvent {
  readonly name: LatencyEventName;
  /** Oldest first; at least one. */
  readonly samples: readonly LatencySample[];
  /** The highest latency since the last reset, in milliseconds. */
  readonly highest: number;
}

interface Series {
  readonly samples: LatencySample[];
  highest: number;
}

export class LatencyEvents {
  /** Shorter events are not recorded. 0 disables recording. */
  thresholdMs = 0;
  readonly #events = new Map<string, Series & LatencyEvent>();

  /** @param nowMs the wall-clock time since the epoch. */
  add(name: LatencyEventName, durationMs: number, nowMs: number): void {
    const milliseconds = Math.floor(durationMs);
    if (this.thresholdMs === 0 || milliseconds < this.thresholdMs) return;
    let event = this.#events.get(name);
    if (event === undefined) {
      event = { name, samples: [], highest: 0 };
      this.#events.set(name, event);
    }
    event.highest = Math.max(event.highest, milliseconds);
    const atSeconds = Math.floor(nowMs / 1000);
    const { samples } = event;
    const last = samples.at(-1);
    if (last?.atSeconds === atSeconds) {
      if (last.milliseconds >= milliseconds) return;
      samples.pop();
    }
    samples.push({ atSeconds, milliseconds });
    if (samples.length > MAX_SAMPLES) samples.shift();
  }

  get all(): readonly LatencyEvent[] {
    return [...this.#events.values()];
  }

  find(name: string): LatencyEvent | undefined {
    return this.#events.get(name);
  }

  /** Deletes the samples of an event. Returns false if there were none. */
  forget(name: string): boolean {
    return this.#events.delete(name);
  }
}

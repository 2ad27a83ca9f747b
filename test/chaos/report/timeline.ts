/** Collects what happens during a run: faults, one sample for each second, passed checks and violations. */
import { readdirSync } from 'node:fs';
import { ownBytes } from '#bench/measure/process-memory.ts';
import type { FaultKind } from '../plan.ts';
import type { ProcessInfo } from '../systems/system.ts';

export interface FaultRecord {
  readonly kind: FaultKind;
  readonly description: string;
  readonly fromSeconds: number;
  toSeconds: number;
}

export interface Usage {
  readonly pid: number;
  /** Anonymous resident memory. */
  readonly bytes: number;
  readonly openFiles: number;
}

export interface Sample {
  readonly seconds: number;
  readonly served: number;
  readonly failed: number;
  /** Of the served operations; null if there was none. */
  readonly medianMs: number | null;
  readonly p99Ms: number | null;
  readonly usage: Readonly<Record<string, Usage>>;
}

export class Timeline {
  readonly faults: FaultRecord[] = [];
  readonly samples: Sample[] = [];
  readonly violations: string[] = [];
  readonly passed: string[] = [];
  /** The number of failed operations for each error code. */
  readonly errors = new Map<string, number>();
  readonly #startMs = performance.now();
  readonly #print: (line: string) => void;
  readonly #violated = new Set<string>();
  #latenciesMs: number[] = [];
  #served = 0;
  #failed = 0;

  constructor(print: (line: string) => void) {
    this.#print = print;
  }

  get seconds(): number {
    return Math.round((performance.now() - this.#startMs) / 100) / 10;
  }

  log(text: string): void {
    this.#print(
      `${new Date().toISOString().slice(11, 23)} ${this.seconds.toFixed(1).padStart(7)} s  ${text}`,
    );
  }

  /** Returns the function that records the end of the fault. */
  beginFault(kind: FaultKind, description: string): () => void {
    const record = { kind, description, fromSeconds: this.seconds, toSeconds: this.seconds };
    this.faults.push(record);
    this.log(`${kind}: ${description}`);
    return () => {
      record.toSeconds = this.seconds;
    };
  }

  /** Records only the first violation with each key, so that a repeated one does not bury the others. */
  violation(text: string, key = text): void {
    if (this.#violated.has(key)) return;
    this.#violated.add(key);
    this.violations.push(`At ${this.seconds} s: ${text}`);
    this.log(`VIOLATION: ${text}`);
  }

  pass(text: string): void {
    this.passed.push(text);
    this.log(`passed: ${text}`);
  }

  served(latencyMs: number | null): void {
    this.#served++;
    if (latencyMs !== null) this.#latenciesMs.push(latencyMs);
  }

  failed(code: string): void {
    this.#failed++;
    this.errors.set(code, (this.errors.get(code) ?? 0) + 1);
  }

  sample(processes: readonly ProcessInfo[]): void {
    const sorted = this.#latenciesMs.toSorted((a, b) => a - b);
    const quantile = (share: number): number | null =>
      sorted.length === 0 ? null : Number(sorted[Math.floor(share * sorted.length)].toFixed(2));
    const usage: Record<string, Usage> = {};
    for (const { name, pid, limitBytes } of processes) {
      const used = usageOf(pid);
      if (used === null) continue;
      usage[name] = used;
      if (used.bytes <= limitBytes) continue;
      this.violation(
        `${name} uses ${used.bytes} bytes, but its memory limit is ${limitBytes}`,
        `memory ${pid}`,
      );
    }
    const counts = { served: this.#served, failed: this.#failed };
    this.samples.push({
      seconds: this.seconds,
      ...counts,
      medianMs: quantile(0.5),
      p99Ms: quantile(0.99),
      usage,
    });
    [this.#latenciesMs, this.#served, this.#failed] = [[], 0, 0];
  }
}

/** Returns null if the process has exited. */
function usageOf(pid: number): Usage | null {
  try {
    return { pid, bytes: ownBytes(pid), openFiles: readdirSync(`/proc/${pid}/fd`).length };
  } catch {
    return null;
  }
}

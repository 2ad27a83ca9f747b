/** Checks the ledger, the record of writes and reads that a test client prints, for lost writes and stale reads. */
import { Registers } from '../history/registers.ts';

export interface LedgerResult {
  readonly acknowledged: number;
  readonly unknown: number;
  readonly reads: number;
  /** Descriptions of inconsistent reads and of acknowledged keys that could not be read at the end. */
  readonly violations: readonly string[];
  /** The longest interval between two acknowledged writes of a worker. Each worker uses one shard. */
  readonly refusedWriteMs: number;
  /** The distinct errors of the writes whose outcome is unknown. */
  readonly errors: readonly string[];
}

type Line =
  | {
      readonly op: 'write';
      readonly key: string;
      readonly value: number;
      readonly startMs: number;
      readonly ackMs: number | null;
      readonly error?: string;
    }
  | {
      readonly op: 'read';
      readonly key: string;
      readonly value: number;
      readonly startMs: number;
      readonly endMs: number;
    }
  | { readonly op: 'end'; readonly unread: number };

/** Parses a ledger line. The error quotes an invalid line, which was probably corrupted on its way from the pod. */
function parse(text: string): Line {
  try {
    return JSON.parse(text) as Line;
  } catch (cause) {
    throw new Error(`invalid ledger line: ${JSON.stringify(text.slice(0, 300))}`, { cause });
  }
}

/** Evaluates the ledger of one program. All timestamps must come from the same clock. */
export function evaluateLedger(lines: readonly string[]): LedgerResult {
  const registers = new Registers();
  const acks = new Map<string, number[]>();
  const errors = new Set<string>();
  let unread: number | null = null;
  for (const text of lines) {
    const line = parse(text);
    if (line.op === 'end') unread = line.unread;
    else if (line.op === 'read') registers.read(line.key, line.value, line.startMs, line.endMs);
    else {
      const write = registers.writing(line.key, line.value, line.startMs);
      if (line.ackMs === null) {
        errors.add((line.error ?? '').slice(0, 60));
        continue;
      }
      write.ackMs = line.ackMs;
      const worker = line.key.slice(0, line.key.indexOf('}'));
      const times = acks.get(worker);
      if (times === undefined) acks.set(worker, [line.ackMs]);
      else times.push(line.ackMs);
    }
  }
  const violations = registers.violations();
  if (unread === null) violations.push('the program did not finish');
  else if (unread > 0) violations.push(`${unread} acknowledged keys could not be read at the end`);
  let refusedWriteMs = 0;
  for (const times of acks.values()) {
    for (let at = 1; at < times.length; at++) {
      refusedWriteMs = Math.max(refusedWriteMs, times[at] - times[at - 1]);
    }
  }
  return {
    acknowledged: registers.acknowledged,
    unknown: registers.writes.length - registers.acknowledged,
    reads: registers.reads.length,
    violations,
    refusedWriteMs: Math.round(refusedWriteMs),
    errors: [...errors],
  };
}

/** Injects a fault under load. Writers record every acknowledged write during the fault and for a while afterward. */
import { eventually } from '#base/testing/eventually.ts';
import type { ClientPod, RunningProgram } from './client-pod.ts';
import type { Namespace } from './cluster.ts';
import { evaluateLedger } from './ledger.ts';
import type { LedgerResult } from './ledger.ts';
import { sleep } from './shell.ts';
import { IS_FULL } from './size.ts';

/** The minimum duration of the load after a fault begins, long enough to observe its effect. */
const SECONDS = Number(process.env['E2E_SECONDS'] ?? 12);
/** The minimum duration of the load after `fault` resolves, long enough for clients to notice the recovery. */
const SECONDS_AFTER = 4;
/** The minimum number of writes for each fault, across both clients. Set E2E_KEYS=20000 for the full-length test. */
const KEYS = Number(process.env['E2E_KEYS'] ?? 1000);
/** The pause after each write. Faster writers saturate a small machine and prolong every change of the cluster. */
const PACE_MS = process.env['E2E_PACE_MS'] ?? '80';

export interface Load {
  readonly namespace: Namespace;
  readonly pod: ClientPod;
  /** The clients' connection settings, as environment variables. */
  readonly settings: Readonly<Record<string, string>>;
  /** True for standalone mode, in which clients do not discover members and connect only through the Service. */
  readonly standalone?: boolean;
}

/** Returns the load for a sudden fault, which must hit writes in flight. */
export function withFastWriters(load: Load): Load {
  return { ...load, settings: { ...load.settings, PACE_MS: '10' } };
}

/** The result of probe.mjs for one shard. */
interface Served {
  readonly refusedMs: number;
}

/** A data member as a client sees it. */
export interface KnownMember {
  readonly member: string;
  readonly role: 'master' | 'replica';
  /** The IP address of the member's advertised hostname, or '' if it does not resolve. */
  readonly address: string;
}

/** Returns the members as a new client discovers them. */
export async function knownMembers({ pod, settings }: Load): Promise<readonly KnownMember[]> {
  const lines = await pod.exec(['node', 'members.mjs'], settings);
  return lines
    .split('\n')
    .filter((line) => line !== '')
    .map((line) => JSON.parse(line) as KnownMember);
}

/** Waits until every member is advertised at its Service's address, which does not change when the pod is recreated. */
export async function waitForStableAddresses(load: Load): Promise<readonly KnownMember[]> {
  return eventually('members are advertised at stable addresses', 120_000, async () => {
    const services = await load.namespace.list('services');
    const addresses = new Map(
      services.map(({ metadata, spec }) => [metadata.name, spec?.['clusterIP']]),
    );
    const members = await knownMembers(load);
    const others = members.filter(({ member, address }) => addresses.get(member) !== address);
    if (others.length === 0) return members;
    throw new Error(JSON.stringify(others));
  });
}

/** Runs `fault` while an ioredis and a redis-py program write. Prints and returns their results, in that order. */
export async function underLoad(
  load: Load,
  what: string,
  fault: () => Promise<unknown>,
): Promise<readonly LedgerResult[]> {
  const { pod, standalone = false } = load;
  const settings = { PACE_MS, ...load.settings, ...(standalone ? { PLAIN: '1' } : {}) };
  if (!standalone) await waitForStableAddresses(load);
  const run = `${what}-${Date.now()}`;
  const js = pod.start(['node', 'ledger.mjs'], { ...settings, PREFIX: `js-${run}`, WORKERS: '6' });
  const py = pod.start(['python3', 'ledger.py'], {
    ...settings,
    PREFIX: `py-${run}`,
    WORKERS: '3',
  });
  // Skip the probe in the full-size tests, which change most of the members and slots that it discovers at startup.
  const probe = standalone || IS_FULL ? null : pod.start(['node', 'probe.mjs'], settings);
  const programs: readonly RunningProgram[] = [js, py];
  for (const program of programs) {
    await eventually('writes are acknowledged', 60_000, async () =>
      acknowledgedBy([program]) > 0 ? true : undefined,
    );
  }
  await eventually('a quarter of the keys are written', 600_000, async () =>
    acknowledgedBy(programs) >= KEYS / 4 ? true : undefined,
  );
  const beganMs = performance.now();
  await fault();
  const leftMs = beganMs + SECONDS * 1000 - performance.now();
  await sleep(Math.max(leftMs, SECONDS_AFTER * 1000));
  await eventually('all keys are written', 600_000, async () =>
    acknowledgedBy(programs) >= KEYS ? true : undefined,
  );
  if (probe !== null) {
    const served = (await probe.stop()).map((line) => JSON.parse(line) as Served);
    const longest = Math.max(...served.map(({ refusedMs }) => refusedMs));
    console.log(`e2e: ${what}: longest time in which a shard acknowledged no write: ${longest} ms`);
  }
  const results: LedgerResult[] = [];
  for (const program of programs) {
    const result = evaluateLedger(await program.stop());
    const { acknowledged, unknown, reads, refusedWriteMs, violations, errors } = result;
    console.log(
      `e2e: ${what}, ${program === js ? 'ioredis' : 'redis-py'}: ${acknowledged} acknowledged, ${unknown} unknown, ` +
        `${reads} reads, writes of a shard refused for at most ${refusedWriteMs} ms, ${violations.length} violations`,
      ...errors.slice(0, 4),
    );
    results.push(result);
  }
  return results;
}

function acknowledgedBy(programs: readonly RunningProgram[]): number {
  return programs
    .flatMap(({ lines }) => lines)
    .filter((line) => line.includes('"ackMs"') && !line.includes('null')).length;
}

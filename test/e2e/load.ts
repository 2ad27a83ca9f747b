/** A fault under load: writers keep a ledger of what was acknowledged, over the fault and for a while after it. */
import type { ClientPod, RunningProgram } from './client-pod.ts';
import type { Namespace } from './cluster.ts';
import { judgeLedger } from './ledger.ts';
import type { Verdict } from './ledger.ts';
import { eventually, sleep } from './shell.ts';
import { IS_FULL } from './size.ts';

/** Long enough after the beginning of a fault to see it. */
const SECONDS = Number(process.env['E2E_SECONDS'] ?? 12);
/** And after one that was waited for, as long as clients need to notice its end. */
const SECONDS_AFTER = 4;
/** Writes of each fault's run, both clients together: E2E_KEYS=20000 for the full length. */
const KEYS = Number(process.env['E2E_KEYS'] ?? 1000);

export interface Load {
  readonly namespace: Namespace;
  readonly pod: ClientPod;
  /** How the clients get in. */
  readonly settings: Readonly<Record<string, string>>;
  /** The cluster is a plain one: clients know no members, and go where the Service leads them. */
  readonly plain?: boolean;
}

/** What probe.mjs saw of a shard. */
interface Served {
  readonly refusedMs: number;
}

/** A data member as a client sees it. */
export interface KnownMember {
  readonly member: string;
  readonly role: 'master' | 'replica';
  /** '' when the name that clients are told has none. */
  readonly address: string;
}

/** What a new client learns of the members. */
export async function knownMembers({ pod, settings }: Load): Promise<readonly KnownMember[]> {
  const lines = await pod.exec(['node', 'members.mjs'], settings);
  return lines
    .split('\n')
    .filter((line) => line !== '')
    .map((line) => JSON.parse(line) as KnownMember);
}

/** Waits until clients find every member at its Service, whose address stays when the pod is made again. */
export async function addressesStay(load: Load): Promise<readonly KnownMember[]> {
  return eventually('clients are told addresses that stay', 120_000, async () => {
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

/** The ledgers of an ioredis and a redis-py program, in this order; what they saw is printed. */
export async function underLoad(
  load: Load,
  what: string,
  fault: () => Promise<unknown>,
): Promise<readonly Verdict[]> {
  const { pod, plain = false } = load;
  const settings = { ...load.settings, ...(plain ? { PLAIN: '1' } : {}) };
  if (!plain) await addressesStay(load);
  const run = `${what}-${Date.now()}`;
  const js = pod.start(['node', 'ledger.mjs'], { ...settings, PREFIX: `js-${run}`, WORKERS: '6' });
  const py = pod.start(['python3', 'ledger.py'], {
    ...settings,
    PREFIX: `py-${run}`,
    WORKERS: '3',
  });
  // In the full sizes most members and slots are others by the end than those that the probe knows.
  const probe = plain || IS_FULL ? null : pod.start(['node', 'probe.mjs'], settings);
  const programs: readonly RunningProgram[] = [js, py];
  for (const program of programs) {
    await eventually('writes are acknowledged', 60_000, async () =>
      acknowledgedBy([program]) > 0 ? true : undefined,
    );
  }
  await eventually('a quarter is written', 600_000, async () =>
    acknowledgedBy(programs) >= KEYS / 4 ? true : undefined,
  );
  const beganMs = performance.now();
  await fault();
  const leftMs = beganMs + SECONDS * 1000 - performance.now();
  await sleep(Math.max(leftMs, SECONDS_AFTER * 1000));
  await eventually('enough is written', 600_000, async () =>
    acknowledgedBy(programs) >= KEYS ? true : undefined,
  );
  if (probe !== null) {
    const served = (await probe.stop()).map((line) => JSON.parse(line) as Served);
    const longest = Math.max(...served.map(({ refusedMs }) => refusedMs));
    console.log(`e2e: ${what}: no member of a shard acknowledged for at most ${longest} ms`);
  }
  const verdicts: Verdict[] = [];
  for (const program of programs) {
    const verdict = judgeLedger(await program.stop());
    const { acknowledged, unknown, reads, refusedWriteMs, violations, errors } = verdict;
    console.log(
      `e2e: ${what}, ${program === js ? 'ioredis' : 'redis-py'}: ${acknowledged} acknowledged, ${unknown} unknown, ` +
        `${reads} reads, writes of a shard refused for at most ${refusedWriteMs} ms, ${violations.length} violations`,
      ...errors.slice(0, 4),
    );
    verdicts.push(verdict);
  }
  return verdicts;
}

function acknowledgedBy(programs: readonly RunningProgram[]): number {
  return programs
    .flatMap(({ lines }) => lines)
    .filter((line) => line.includes('"ackMs"') && !line.includes('null')).length;
}

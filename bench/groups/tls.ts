/**
 * Measures the cost of TLS by running the same loads with and without it. Redis and Valkey use Holdfast's certificate.
 */
import {
  compare,
  LEGEND,
  describeGenerator,
  type Ratio,
  renderComparison,
  type Row,
} from '#bench/load/comparison.ts';
import { baselineRatios, withBaseline } from '#bench/servers/baseline.ts';
import { holdfast, type HoldfastOptions } from '#bench/servers/holdfast.ts';
import { withTls } from '#bench/servers/peers.ts';
import { startWithPeers, stopAll } from '#bench/servers/server.ts';
import { type Group, type GroupContext, progress } from './group.ts';
import { throughputCase } from './throughput.ts';
import { ALL } from './throughput-cases.ts';

const PLAIN = 'Holdfast, async';
const TLS = 'Holdfast, async, TLS';

const SINGLE = { voters: 1, durability: 'async' } as const;
const CONFIGURATIONS: readonly HoldfastOptions[] = [{ ...SINGLE, title: TLS, tls: true }];

const RATIOS: readonly Ratio[] = [
  { heading: 'TLS: Holdfast ÷ Redis', ours: TLS, theirs: 'Redis, TLS' },
  { heading: 'TLS: Holdfast ÷ Valkey', ours: TLS, theirs: 'Valkey, TLS' },
  { heading: 'Holdfast: TLS ÷ plaintext', ours: TLS, theirs: PLAIN },
];

const NAMES = ['get', 'set'].flatMap((command) => [1, 16, 64].map((at) => `${command}-p${at}`));

export const tls: Group = {
  name: 'tls',
  usual: NAMES,
  all: [...NAMES, 'get-p1-1k', 'get-p16-1k'],
  comparesBuilds: true,
  run,
};

async function run({ settings, cases, directory, peers, baseline }: GroupContext): Promise<string> {
  const servers = await startWithPeers(
    [...withBaseline(CONFIGURATIONS, baseline), { ...SINGLE, title: PLAIN }].map(holdfast),
    ({ certificate }) => peers.map((peer) => withTls(peer, certificate)),
    directory,
  );
  const rows: Row[] = [];
  try {
    progress(`started ${servers.map(({ title }) => title).join('; ')}`);
    for (const one of ALL.filter(({ name }) => cases.includes(name))) {
      rows.push(await compare(servers, throughputCase(one), settings));
    }
  } finally {
    await stopAll(servers);
  }
  const ratios = [...RATIOS, ...baselineRatios(CONFIGURATIONS, baseline)];
  const titles = servers.map(({ title }) => title);
  return `50 connections, values of 64 bytes unless stated otherwise; ${LEGEND}. ${describeGenerator(rows)}\n\n${renderComparison(titles, rows, ratios)}`;
}

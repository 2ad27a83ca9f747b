/** Compares vector search through the network with hnswlib in process, at equal recall. */
import { formatNumber, ratio, table } from '#bench/measure/markdown.ts';
import type { Measurement, Plan, QueryMeasurement } from '#bench/search/measurement.ts';
import { installPackages, loadDataset, measureHnswlib } from '#bench/search/python.ts';
import { PIPELINE, SearchLoad } from '#bench/search/search-load.ts';
import { holdfast } from '#bench/servers/holdfast.ts';
import { type Group, type GroupContext, progress, scaled } from './group.ts';

const COUNTS: Readonly<Record<string, number>> = { synthetic: 200_000, embeddings: 20_000 };
const MIN_COUNT = 100;
const RECALLS = [0.95, 0.99];
/** From 10 to about 1,000, in steps of 10%. */
const EFS = Array.from({ length: 50 }, (_, step) => Math.round(10 * 1.1 ** step));

export const search: Group = { name: 'search', usual: [], all: Object.keys(COUNTS), run };

async function run({ cases, directory, settings }: GroupContext): Promise<string> {
  const plan: Plan = { ...settings, m: 16, efConstruction: 200, recalls: RECALLS, efs: EFS };
  const parts = [
    `The 10 nearest vectors by cosine distance, with M ${plan.m} and EF_CONSTRUCTION ${plan.efConstruction}. ` +
      `Holdfast has one voter, logs each insert and receives ${PIPELINE} queries at a time. ` +
      'Its index bytes exclude the hashes, which hold the exact vectors.',
  ];
  installPackages();
  for (const kind of cases) parts.push(await compare(kind, plan, `${directory}/${kind}`));
  return parts.join('\n\n');
}

async function compare(kind: string, plan: Plan, directory: string): Promise<string> {
  const count = Math.max(MIN_COUNT, scaled(COUNTS[kind], plan));
  progress(`search: ${kind}, hnswlib`);
  const data = loadDataset(kind, count);
  const theirs = measureHnswlib(data, plan);
  progress(`search: ${kind}, Holdfast`);
  const server = await holdfast({ title: 'Holdfast', voters: 1, durability: 'sync' }).start(
    directory,
  );
  const load = new SearchLoad(server, data, plan);
  try {
    const ours = await load.measure();
    const recalls = await load.recallsAfterReplacement(ours.queries.map(({ ef }) => ef));
    const title = `${kind}, ${formatNumber(count)} × ${data.dimensions}`;
    return table(
      [title, 'Holdfast', 'hnswlib', 'Holdfast ÷ hnswlib'],
      [
        ...rowsOf(ours, theirs, count),
        [
          'recalls after replacing half, at the same ef',
          recalls.map(formatNumber).join(', '),
          '',
          '',
        ],
      ],
    );
  } finally {
    load.close();
    await server.stop();
  }
}

function rowsOf(ours: Measurement, theirs: Measurement, count: number): string[][] {
  return [
    row('inserts per CPU-second', ours.insertRate, theirs.insertRate),
    row('index bytes per vector', ours.indexBytes / count, theirs.indexBytes / count),
    ...RECALLS.map((recall, at) => [
      `queries per CPU-second, recall ${recall}`,
      queryCell(ours.queries[at]),
      queryCell(theirs.queries[at]),
      ratio(ours.queries[at].rate, theirs.queries[at].rate),
    ]),
  ];
}

function row(title: string, ours: number, theirs: number): string[] {
  return [title, formatNumber(ours), formatNumber(theirs), ratio(ours, theirs)];
}

function queryCell({ rate, ef, recall }: QueryMeasurement): string {
  return `${formatNumber(rate)} (ef ${ef}: ${formatNumber(recall)})`;
}

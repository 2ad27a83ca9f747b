/** Compares vector search through the network with hnswlib in process, at equal recall. */
import { formatNumber, ratio, table } from '#bench/measure/markdown.ts';
import { median } from '#bench/measure/median.ts';
import type { Engine, Plan, QueryMeasurement } from '#bench/search/measurement.ts';
import { installPackages, loadDataset, startHnswlib } from '#bench/search/python.ts';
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
  const data = loadDataset(kind, count);
  const server = await holdfast({ title: 'Holdfast', voters: 1, durability: 'sync' }).start(
    directory,
  );
  const ours = new SearchLoad(server, data, plan);
  const theirs = startHnswlib(data, plan);
  try {
    const rows: string[][] = [];
    for await (const cells of measureRows(ours, theirs, plan, count)) {
      progress(`search: ${kind}, ${cells.join(' | ')}`);
      rows.push(cells);
    }
    const title = `${kind}, ${formatNumber(count)} × ${data.dimensions}`;
    return table([title, 'Holdfast', 'hnswlib', 'Holdfast ÷ hnswlib'], rows);
  } finally {
    ours.close();
    theirs.close();
    await server.stop();
  }
}

/** The builds run at the same time and the query rounds alternate, so that other load affects both sides. */
async function* measureRows(
  ours: SearchLoad,
  theirs: Engine,
  plan: Plan,
  count: number,
): AsyncGenerator<string[]> {
  const [ourBuild, theirBuild] = await Promise.all([ours.build(), theirs.build()]);
  yield row('inserts per CPU-second', ourBuild.insertRate, theirBuild.insertRate);
  yield row('index bytes per vector', ourBuild.indexBytes / count, theirBuild.indexBytes / count);
  await ours.warmUp();
  const efs: number[] = [];
  for (const recall of plan.recalls) {
    const [our, their] = await measureQueries([ours, theirs], recall, plan);
    efs.push(our.ef);
    const title = `queries per CPU-second, recall ${recall}`;
    yield [title, queryCell(our), queryCell(their), ratio(our.rate, their.rate)];
  }
  const recalls = await ours.recallsAfterReplacement(efs);
  yield [
    'recalls after replacing half, at the same ef',
    recalls.map(formatNumber).join(', '),
    '',
    '',
  ];
}

async function measureQueries(
  engines: readonly Engine[],
  recall: number,
  { efs, rounds }: Plan,
): Promise<QueryMeasurement[]> {
  const tuned = await Promise.all(engines.map((engine) => tune(engine, recall, efs)));
  const rates = engines.map((): number[] => []);
  for (let round = 0; round < rounds; round++) {
    for (const [at, engine] of engines.entries())
      rates[at].push(await engine.queryRate(tuned[at].ef));
  }
  return tuned.map((setting, at) => ({ ...setting, rate: median(rates[at]) }));
}

/** Finds the first ef that reaches the recall, by bisection. */
async function tune(
  engine: Engine,
  recall: number,
  efs: readonly number[],
): Promise<Omit<QueryMeasurement, 'rate'>> {
  let low = 0;
  for (let high = efs.length - 1; low < high;) {
    const middle = (low + high) >>> 1;
    if ((await engine.recall(efs[middle])) >= recall) high = middle;
    else low = middle + 1;
  }
  return { ef: efs[low], recall: await engine.recall(efs[low]) };
}

function row(title: string, ours: number, theirs: number): string[] {
  return [title, formatNumber(ours), formatNumber(theirs), ratio(ours, theirs)];
}

function queryCell({ rate, ef, recall }: QueryMeasurement): string {
  return `${formatNumber(rate)} (ef ${ef}: ${formatNumber(recall)})`;
}

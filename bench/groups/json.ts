/** Measures how the cost of reading or changing one field depends on the size of a JSON document. */
import {
  compare,
  type ComparedCase,
  LEGEND,
  renderComparison,
  type Row,
} from '#bench/load/comparison.ts';
import { runLoad } from '#bench/load/run.ts';
import { request } from '#bench/servers/request.ts';
import { startAll, stopAll } from '#bench/servers/server.ts';
import type { Group, GroupContext } from './group.ts';
import { comparedServers } from './throughput.ts';

const COMMANDS: Readonly<Record<string, string>> = {
  set: 'JSON.SET document $.m__rand_int__ "__next_int__"',
  get: 'JSON.GET document $.m__rand_int__',
};
const SIZES = { '1 kB': 1000, '1 MB': 1_000_000 };
/** The text of one member with its comma. */
const MEMBER_BYTES = 31;

export const json: Group = { name: 'json', usual: ['set'], all: Object.keys(COMMANDS), run };

/** One flat object is the worst shape, because a lookup checks a filter for each of its pages. */
function documentOf(members: number): string {
  const numbers = Array.from({ length: members }, (_, i) => String(i).padStart(12, '0'));
  return JSON.stringify(Object.fromEntries(numbers.map((number) => [`m${number}`, number])));
}

function caseOf(command: string, size: string, bytes: number): ComparedCase {
  const keys = Math.round(bytes / MEMBER_BYTES);
  return {
    title: `${command.split(' ')[0]}, ${size}`,
    on: (server) => ({
      prepare: async () => {
        await request(server, ['JSON.SET', 'document', '$', documentOf(keys)]);
      },
      run: (seconds) => {
        const { port, caFile } = server;
        return runLoad({
          port,
          caFile,
          commands: [command],
          connections: 50,
          pipeline: 16,
          keys,
          seconds,
        });
      },
    }),
  };
}

async function run({ settings, cases, directory }: GroupContext): Promise<string> {
  const servers = await startAll(comparedServers([]), directory);
  const rows: Row[] = [];
  try {
    for (const name of cases) {
      for (const [size, bytes] of Object.entries(SIZES)) {
        rows.push(await compare(servers, caseOf(COMMANDS[name], size, bytes), settings));
      }
    }
  } finally {
    await stopAll(servers);
  }
  const titles = servers.map(({ title }) => title);
  return `A random member of one flat object, 50 connections with pipelines of 16; ${LEGEND}.\n\n${renderComparison(titles, rows, [])}`;
}

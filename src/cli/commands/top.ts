/**
 * `holdfast top`: prints the load of each shard of a cluster: command rate, memory, keys, connections and disk latency.
 * On request, it logs in as a user and also prints the hottest and the largest keys.
 */
import { readFile } from 'node:fs/promises';
import { printable } from '#base/printable.ts';
import { TERMINAL_STYLES } from '#cli/colors.ts';
import { hotKeyLines, largeKeyLines } from '#cli/format/key-ranks.ts';
import { loadLines } from '#cli/format/load.ts';
import { KUBE_OPTIONS, oneCluster, wantsJson, withKube, writeJson } from '#cli/kube.ts';
import { CommandError, EXIT, type ParsedFlags, type Subcommand } from '#cli/subcommand.ts';
import type { ChosenCluster } from '#kube/kubeconfig.ts';
import { HOT_KEY_SECONDS, measureHotKeys } from '#management/data/hot-keys.ts';
import { findLargeKeys, LARGE_KEY_SECONDS } from '#management/data/large-keys.ts';
import { DataSessions } from '#management/data/sessions.ts';
import type { Kube } from '#management/kube.ts';
import { measureLoad } from '#management/load.ts';
import type { HotKeys, LargeKeys } from '#management/model/data/views.ts';

interface TopKeys {
  hotKeys?: HotKeys;
  largeKeys?: LargeKeys;
}

export const top: Subcommand = {
  group: 'inspect',
  summary: 'Show the load and memory use of each shard',
  synopsis: 'top CLUSTER',
  description: [
    'Show the commands per second, memory use, keys and connections of each shard, and the sync time of its slowest disk while there are writes. The values come from the metrics of the members.',
    'With `--hot-keys` or `--large-keys`, also log in as a user and list keys that the user may read.',
  ],
  examples: ['top shop', 'top shop --hot-keys --large-keys'],
  options: {
    'hot-keys': {
      type: 'boolean',
      help: `List the keys with the most CPU time and traffic during ${HOT_KEY_SECONDS} seconds.`,
    },
    'large-keys': {
      type: 'boolean',
      help: `List the largest keys of database 0 that a scan finds within ${LARGE_KEY_SECONDS} seconds.`,
    },
    user: {
      type: 'string',
      value: 'NAME',
      help: 'The user to log in as.',
      fallback: '`default`, or else the first user in the ACL',
    },
    'password-file': {
      type: 'string',
      value: 'FILE',
      help: 'A file with the password or token of that user.',
      fallback: 'the Secret of the user',
    },
    ...KUBE_OPTIONS,
  },
  async run(options, operands) {
    const name = oneCluster('top', operands);
    const asJson = wantsJson(options);
    await withKube(options, async (kube, chosen) => {
      const { shards: load, hidden } = await measureLoad(kube, name);
      if (!asJson) print([...loadLines(load, TERMINAL_STYLES), ...hidden]);
      const wantsKeys = options['hot-keys'] === true || options['large-keys'] === true;
      const keys = wantsKeys ? await findKeys(kube, chosen, name, options) : {};
      if (asJson) writeJson({ shards: load, hidden, ...keys });
      else printKeys(keys);
    });
  },
};

function print(lines: readonly string[]): void {
  process.stdout.write(lines.map((line) => `${line}\n`).join(''));
}

function printKeys({ hotKeys, largeKeys }: TopKeys): void {
  if (hotKeys !== undefined) print(hotKeyLines(hotKeys, TERMINAL_STYLES));
  if (largeKeys !== undefined) print(largeKeyLines(largeKeys, TERMINAL_STYLES));
  for (const { member, reason } of [hotKeys, largeKeys].flatMap((one) => one?.unread ?? []))
    process.stderr.write(`warning: cannot read ${member}: ${printable(reason)}\n`);
}

async function findKeys(
  kube: Kube,
  { config }: ChosenCluster,
  name: string,
  options: ParsedFlags,
): Promise<TopKeys> {
  const { KubernetesPlatform } = await import('#management/kubernetes/platform.ts');
  const sessions = new DataSessions(new KubernetesPlatform(kube, config));
  const id = { namespace: kube.namespace, name };
  try {
    let { user } = await sessions.view(id);
    if (user === null) {
      user = String(options['user'] ?? (await sessions.users(id)).at(0) ?? 'default');
      await sessions.logIn(id, user, await passwordOf(options));
    }
    const client = await sessions.client({ ...id, user, database: 0 });
    const keys: TopKeys = {};
    // The scan must not count as load.
    if (options['hot-keys'] === true) keys.hotKeys = await measureHotKeys(client);
    if (options['large-keys'] === true) keys.largeKeys = await findLargeKeys(client);
    return keys;
  } finally {
    sessions.close();
  }
}

/** Returns '' without `--password-file`. */
async function passwordOf({ 'password-file': file }: ParsedFlags): Promise<string> {
  if (file === undefined) return '';
  const content = await readFile(String(file), 'utf8').catch((error: Error) => {
    throw new CommandError(
      `cannot read --password-file: ${printable(error.message)}`,
      EXIT.unknown,
    );
  });
  return content.replace(/\r?\n$/, '');
}

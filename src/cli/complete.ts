/**
 * Shell completion. kubectl runs `kubectl_complete-holdfast` with the arguments typed so far, and the bash and zsh
 * scripts run `holdfast __complete` in the same way. The output has one suggestion per line. The last line is `:0` if
 * the shell should also complete file names, and `:4` otherwise.
 */
import { parseArgs, type ParseArgsOptionsConfig } from 'node:util';
import { listAt, stringAt } from '#kube/object.ts';
import { listClusters } from '#management/kube.ts';
import { whyNotRestorable } from '#management/model/progress.ts';
import { withKube } from './kube.ts';
import { optionsOf, type ParsedFlags, type Subcommand, UsageError } from './subcommand.ts';

const SCRIPTS: Readonly<Record<string, string>> = {
  bash: `_holdfast() {
  local reply
  reply=$(holdfast __complete "\${COMP_WORDS[@]:1:COMP_CWORD}" 2>/dev/null)
  COMPREPLY=($(compgen -W "$(grep -v '^:' <<<"$reply")" -- "\${COMP_WORDS[COMP_CWORD]}"))
}
complete -o default -F _holdfast holdfast
`,
  zsh: `#compdef holdfast
_holdfast() {
  local -a output
  output=("\${(@f)$(holdfast __complete "\${(@)words[2,CURRENT]}" 2>/dev/null)}")
  compadd -- \${output:#:*}
  [[ \${output[-1]} == :4 ]] || _files
}
compdef _holdfast holdfast
`,
};

export const completion: Subcommand = {
  group: 'other',
  summary: 'Print a shell completion script',
  synopsis: 'completion bash|zsh',
  description: [
    'Print the completion script for bash or zsh. To enable it, run `source <(holdfast completion bash)`. The kubectl plugin needs no script: it uses the completion of kubectl.',
  ],
  examples: ['completion zsh'],
  options: {},
  run(_, [shell = '', ...others]) {
    const script = Object.hasOwn(SCRIPTS, shell) ? SCRIPTS[shell] : undefined;
    if (script === undefined || others.length > 0) {
      return Promise.reject(new UsageError('completion requires a shell name: bash or zsh'));
    }
    process.stdout.write(script);
    return Promise.resolve();
  },
};

/** @param typed the arguments so far. The last one is being completed and may be ''. */
export async function complete(
  subcommands: ReadonlyMap<string, Subcommand>,
  typed: readonly string[],
): Promise<void> {
  const word = typed.at(-1) ?? '';
  const { options, operands } = parsePartial(subcommands, typed.slice(0, -1));
  const [name, ...given] = operands;
  const subcommand = subcommands.get(name ?? '');
  const usesKube = subcommand !== undefined && 'kubeconfig' in subcommand.options;
  const suggestions =
    subcommand === undefined
      ? [...subcommands.keys(), 'help']
      : word.startsWith('-')
        ? [...Object.keys(optionsOf(subcommand)), 'help'].map((option) => `--${option}`)
        : usesKube
          ? // If the Kubernetes request fails, suggest nothing.
            await names(subcommand, given, options).catch(() => [])
          : [];
  const matching = suggestions.filter((one) => one.startsWith(word));
  const takesFiles = subcommand !== undefined && (!usesKube || subcommand.local !== undefined);
  process.stdout.write(`${[...matching, takesFiles ? ':0' : ':4'].join('\n')}\n`);
}

/** Parses a command line that may be incomplete or invalid. */
export function parsePartial(
  subcommands: ReadonlyMap<string, Subcommand>,
  typed: readonly string[],
): { options: ParsedFlags; operands: readonly string[] } {
  const args = [...typed];
  const { values, positionals } = parseArgs({
    args,
    options: Object.assign(
      {},
      ...[...subcommands.values()].map(optionsOf),
    ) as ParseArgsOptionsConfig,
    strict: false,
    allowPositionals: true,
  });
  return { options: values, operands: positionals };
}

/** Suggests Snapshots or clusters, and after a cluster its shards and members, according to the synopsis. */
async function names(
  { synopsis }: Subcommand,
  given: readonly string[],
  options: ParsedFlags,
): Promise<string[]> {
  let found: string[] = [];
  await withKube(options, async (kube) => {
    // A flag whose value is still missing is parsed as a boolean.
    const isModel = options['like'] === true;
    const hasTarget = 'at' in options || 'before-flush' in options;
    if (synopsis.includes('SNAPSHOT') && given.length === 0 && !isModel && !hasTarget) {
      const { items } = await kube.client.list('Snapshot', kube.namespace);
      const restorable = items.filter((one) => whyNotRestorable(one) === null);
      found = restorable.map(({ metadata }) => metadata.name);
      return;
    }
    const clusters = await listClusters(kube, kube.namespace);
    if (given.length === 0 || isModel) {
      if (synopsis.includes('CLUSTER')) found = clusters.map(({ metadata }) => metadata.name);
      return;
    }
    const cluster = clusters.find(({ metadata }) => metadata.name === given[0]);
    const shards = listAt(cluster, 'status', 'shards');
    const members = shards.flatMap((shard) =>
      listAt(shard, 'members').map((member) => stringAt(member, 'name')),
    );
    if (synopsis.includes('SHARD')) found = shards.map((shard) => stringAt(shard, 'name'));
    if (synopsis.includes('MEMBER')) found.push(...members);
  });
  return found;
}

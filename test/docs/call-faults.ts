/**
 * Validates a command from the manual without Kubernetes. It checks resource kinds, fields, conditions, labels,
 * annotations, chart values, npm scripts and the options of each program.
 */
import { spawnSync } from 'node:child_process';
import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { parseArgs, type ParseArgsOptionsConfig } from 'node:util';
import { parse } from 'yaml';
import { CONDITIONS } from '#api/conditions/page.ts';
import { CATEGORY, type KindDefinition, KINDS } from '#api/kinds.ts';
import {
  archiverName,
  clientServiceName,
  companionName,
  LABELS,
  memberServiceName,
  PATHS,
  podName,
  primaryServiceName,
} from '#api/names.ts';
import type { Node } from '#api/schema/schema.ts';
import { IMPLEMENTED_COMMANDS } from '#control/shards/commands.ts';
import { readCommandLine } from '../../src/cli/command-line.ts';
import { CHART, chartValueFaults } from './chart.ts';
import { manifestFaults, specFaults } from './manifest-faults.ts';
import { PAGES, ROOT } from './pages.ts';
import type { Call } from './recording-shell.ts';

export type Faults = readonly string[];

/** Returns the faults of a command. It never throws: a command that cannot be parsed is a fault. */
export function faultsOf(call: Call): Faults {
  const [first = ''] = call.args;
  try {
    switch (call.program) {
      case 'kubectl':
        return first === 'holdfast' ? holdfastFaults(call.args.slice(1)) : kubectlFaults(call);
      case 'holdfast':
        return holdfastFaults(call.args);
      case 'npx':
        return first === 'holdfast'
          ? holdfastFaults(call.args.slice(1))
          : [`npx ${first} is not a Holdfast command`];
      case 'helm':
        return helmFaults(call.args);
      case 'npm':
        return npmFaults(call.args);
      case 'redis-cli':
        return redisCliFaults(call.args);
      case 'docker':
        return unless(existsSync(join(ROOT, 'Dockerfile')) && first === 'build', 'no Dockerfile');
      case 'kind':
        return kindClusterFaults(call.args);
      case 'grep':
        return [];
      default:
        return [`no check exists for ${call.program}`];
    }
  } catch (error) {
    return [error instanceof Error ? error.message : String(error)];
  }
}

function unless(isRight: boolean, fault: string): Faults {
  return isRight ? [] : [fault];
}

/** Checks a command of kind, the tool that runs Kubernetes in Docker. */
function kindClusterFaults(args: Faults): Faults {
  const { values, positionals } = parseArgs({
    args: [...args],
    options: { config: { type: 'string' }, name: { type: 'string' } },
    allowPositionals: true,
  });
  const command = positionals.slice(0, 2).join(' ');
  const known = ['create cluster', 'delete cluster', 'load docker-image'];
  return [
    ...unless(known.includes(command), `no check exists for kind ${command}`),
    ...unless(existsSync(join(ROOT, values.config ?? '.')), `there is no ${values.config}`),
  ];
}

function holdfastFaults(args: Faults): Faults {
  const line = readCommandLine(args);
  if (!('options' in line)) return [];
  const files = line.operands.filter((word) => word.endsWith('.yaml'));
  return files
    .filter((file) => !existsSync(join(ROOT, file.replace(/^node_modules\/holdfast\//, ''))))
    .map((file) => `there is no ${file}`);
}

/** The options that the manual uses. Check `kubectl --help` before you add one. */
const KUBECTL_OPTIONS = {
  filename: { type: 'string', short: 'f' },
  audience: { type: 'string' },
  clusterrole: { type: 'string' },
  serviceaccount: { type: 'string' },
  for: { type: 'string' },
  force: { type: 'boolean' },
  'from-file': { type: 'string' },
  'from-literal': { type: 'string' },
  namespace: { type: 'string', short: 'n' },
  output: { type: 'string', short: 'o' },
  overwrite: { type: 'boolean' },
  patch: { type: 'string' },
  previous: { type: 'boolean' },
  replicas: { type: 'string' },
  selector: { type: 'string', short: 'l' },
  stdin: { type: 'boolean', short: 'i' },
  tail: { type: 'string' },
  timeout: { type: 'string' },
  tty: { type: 'boolean', short: 't' },
  type: { type: 'string' },
  wait: { type: 'string' },
} as const satisfies ParseArgsOptionsConfig;

/** The built-in Kubernetes kinds, as the manual spells them. */
const OTHER_KINDS = [
  'configmap',
  'events',
  'nodes',
  'pod',
  'pods',
  'pvc',
  'resourcequota',
  'statefulset',
  'secret',
];
const MEMBERS = ['shop-0001-001', 'shop-0001-002'];
const TARGETS = [
  `deployment/${archiverName('shop')}`,
  `deployment/${companionName('shop', 'replicator')}`,
  `svc/${clientServiceName('shop')}`,
  `svc/${primaryServiceName('shop')}`,
  ...MEMBERS.flatMap((member) => [
    `svc/${memberServiceName(member)}`,
    `pod/${podName(member)}`,
    podName(member),
  ]),
];

const NAMED_ALONE = ['apply', 'autoscale', 'describe', 'get', 'port-forward'];

function kubectlFaults({ args, input }: Call): Faults {
  const { values, positionals } = parseArgs({
    args: [...args],
    options: KUBECTL_OPTIONS,
    allowPositionals: true,
  });
  const [verb = '', what = '', ...words] = positionals;
  // A sentence can name a verb without arguments, such as `kubectl port-forward`.
  if (args.length === 1 && NAMED_ALONE.includes(verb)) return [];
  switch (verb) {
    case 'apply':
      // FILE is a placeholder for the reader's manifest.
      if (what === 'set-last-applied' && values.filename === 'FILE') return [];
      // The production page has the reader create these files. It also pipes the first one, which is then checked.
      if (['production.yaml', 'secrets.yaml'].includes(values.filename ?? '')) return [];
      return values.filename === '-' ? manifestFaults(input) : [`apply of ${values.filename}`];
    case 'create':
      return unless(
        [...OTHER_KINDS, 'rolebinding', 'token'].includes(what),
        `cannot create ${what}`,
      );
    case 'rollout':
      return unless(['restart', 'status'].includes(what), `there is no kubectl rollout ${what}`);
    case 'logs':
    case 'port-forward':
      return unless(TARGETS.includes(what), `a cluster has no ${what}`);
    case 'exec': {
      const [program = '', ...rest] = words;
      return [
        ...unless(TARGETS.includes(what), `a cluster has no ${what}`),
        ...unless(program === 'redis-cli', `members have no ${program}`),
        ...redisCliFaults(rest),
      ];
    }
    case 'annotate':
    case 'delete':
    case 'describe':
    case 'get':
    case 'patch':
    case 'scale':
    case 'wait':
      return [
        ...labelFaults(values.selector),
        ...kindFaults(what.split('/')[0], (kind) =>
          customResourceFaults(kind, verb, values, words),
        ),
      ];
    default:
      return [`no check exists for kubectl ${verb}`];
  }
}

function kindFaults(name: string, check: (kind: KindDefinition) => Faults): Faults {
  if (name === CATEGORY || OTHER_KINDS.includes(name)) return [];
  const found = Object.values(KINDS).find(({ kind, plural, singular, shortName }) =>
    [kind.toLowerCase(), plural, singular, shortName].includes(name),
  );
  return found === undefined ? [`there is no kind ${name}`] : check(found);
}

function labelFaults(selector = ''): Faults {
  const known: Faults = Object.values(LABELS);
  const labels = selector.split(',').map((term) => term.split('=')[0]);
  return labels
    .filter((label) => label !== '' && !known.includes(label))
    .map((label) => `no object has the label ${label}`);
}

interface KubectlValues {
  readonly for?: string | undefined;
  readonly output?: string | undefined;
  readonly patch?: string | undefined;
}

function customResourceFaults(
  definition: KindDefinition,
  verb: string,
  { for: until = '', output = '', patch }: KubectlValues,
  words: Faults,
): Faults {
  const { kind, scale } = definition;
  const [, condition] = /^condition=(\w+)/.exec(until) ?? [];
  const [, path = ''] = /^jsonpath=\{(.+)\}$/.exec(output) ?? [];
  const types = [...path.matchAll(/@\.type=="(\w+)"/g)].map(([, type]) => type);
  const annotations = words.filter((word) => word.includes('='));
  const commands: Faults = IMPLEMENTED_COMMANDS.map((name) => `holdfast.dev/${name}`);
  return [
    ...[...types, ...(condition === undefined ? [] : [condition])]
      .filter((type) => !(type in CONDITIONS[kind]))
      .map((type) => `${kind} has no condition ${type}`),
    ...(path === '' ? [] : fieldFaults(definition, path)),
    ...(patch === undefined ? [] : specFaults(kind, (parse(patch) as { spec: unknown }).spec)),
    ...unless(verb !== 'scale' || scale !== undefined, `${kind} has no scale`),
    ...annotations
      .filter((word) => !commands.includes(word.split('=')[0]) || !/@\w+$/.test(word))
      .map((word) => `the operator does not read ${word}`),
  ];
}

function fieldFaults({ kind, spec, status }: KindDefinition, path: string): Faults {
  const [root = '', ...names] = path
    .replaceAll(/\[.*?\]/g, '')
    .split('.')
    .slice(1);
  let node: Node | undefined = { spec, status }[root];
  for (const name of names) {
    const schema = node?.schema.type === 'list' ? node.schema.item.schema : node?.schema;
    node = schema?.type === 'object' ? schema.fields[name] : undefined;
  }
  return unless(node !== undefined, `${kind} has no field ${path}`);
}

function helmFaults(args: Faults): Faults {
  const { values, positionals } = parseArgs({
    args: [...args],
    options: {
      'create-namespace': { type: 'boolean' },
      namespace: { type: 'string', short: 'n' },
      'reset-then-reuse-values': { type: 'boolean' },
      'reuse-values': { type: 'boolean' },
      set: { type: 'string', multiple: true },
      values: { type: 'string', short: 'f' },
    },
    allowPositionals: true,
  });
  const [verb = '', release, chart] = positionals;
  // A command without a release only names the verb.
  const misplaced = unless(
    release === undefined || (release === 'holdfast' && values.namespace === 'holdfast-system'),
    'the manual uses the release holdfast in the namespace holdfast-system',
  );
  if (['rollback', 'test', 'uninstall'].includes(verb)) return misplaced;
  return [
    ...misplaced,
    ...unless(
      ['install', 'template', 'upgrade'].includes(verb),
      `no check exists for helm ${verb}`,
    ),
    ...unless(chart === CHART, `${chart} is not the chart`),
    ...(values.set ?? []).flatMap((pair) => chartValueFaults(pair.split('=')[0].split('.'))),
    ...unless(
      values.values === undefined || isOnPage(values.values),
      `no ${values.values} is shown`,
    ),
  ];
}

/** Returns whether a code block shows the file. Such a block starts with a comment that has the file name. */
function isOnPage(file: string): boolean {
  return PAGES.some(({ blocks }) => blocks.some(({ text }) => text.startsWith(`# ${file}\n`)));
}

interface Package {
  readonly version: string;
  readonly scripts: Readonly<Record<string, string>>;
}

const { version, scripts } = JSON.parse(
  readFileSync(join(ROOT, 'package.json'), 'utf8'),
) as Package;

function npmFaults([verb = '', ...words]: Faults): Faults {
  if (verb === 'test' || verb === 'pack') return [];
  if (verb === 'run') return unless(words[0] in scripts, `there is no script ${words[0]}`);
  const [source] = words.filter((word) => word !== '--global');
  return [
    ...unless(verb === 'install', `no check exists for npm ${verb}`),
    ...unless(
      source === undefined || source.startsWith('git+') || source === `./holdfast-${version}.tgz`,
      `npm pack writes no ${source}`,
    ),
  ];
}

let redisCliHelp = '';

function redisCliFaults(args: Faults): Faults {
  if (redisCliHelp === '') {
    const { stdout, stderr } = spawnSync('redis-cli', ['--help'], { encoding: 'utf8' });
    redisCliHelp = stdout + stderr;
  }
  const options = args.filter((word) => word.startsWith('-'));
  const [, ca] = / --cacert (\/\S+)/.exec(` ${args.join(' ')}`) ?? [];
  return [
    ...options
      .filter((option) => !redisCliHelp.includes(`  ${option} `))
      .map((option) => `redis-cli has no ${option}`),
    ...unless(ca === undefined || ca === `${PATHS.clientTls}/ca.crt`, `members have no ${ca}`),
  ];
}

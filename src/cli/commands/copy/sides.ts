/** Resolves the operands and flags that `copy` and `compare` share. */
import type { CompareOptions } from '#copy/compare.ts';
import { readFileSync } from 'node:fs';
import { printable } from '#base/printable.ts';
import { loginOf } from '#cli/commands/connect.ts';
import { KUBE_OPTIONS, withKube } from '#cli/kube.ts';
import { CommandError, EXIT, type Flags, type ParsedFlags, UsageError } from '#cli/subcommand.ts';
import { type Access, type Endpoint, urlEndpoint } from '#clients/redis/endpoint.ts';
import { CopyError } from '#copy/errors.ts';
import { memberEndpoint } from '#copy/member-endpoint.ts';
import { RedisClientError, RefusedError } from '#clients/redis/errors.ts';
import { DEFAULT_PARALLEL, PAGE_KEYS } from '#copy/scan.ts';
import { findCluster } from '#management/kube.ts';

type Side = 'source' | 'target';

export const SIDES_HELP =
  'Each side is the name of a cluster in Kubernetes, or a URL: `redis://[USER@]HOST[:PORT]`, or `rediss://` for TLS. Cluster mode is detected. For a Sentinel, append `?master=NAME`.';

export function flagsOf(side: Side): Flags {
  return {
    [`${side}-user`]: {
      type: 'string',
      value: 'NAME',
      help: `The user of the ${side}.`,
      fallback: 'the user in the URL, or as for `connect`',
    },
    [`${side}-password-file`]: {
      type: 'string',
      value: 'FILE',
      help: 'A file with the password of that user.',
      fallback: `\`$HOLDFAST_${side.toUpperCase()}_PASSWORD\``,
    },
    [`${side}-ca`]: {
      type: 'string',
      value: 'FILE',
      help: `The CA certificate for the URL of the ${side}.`,
      fallback: 'the public CAs',
    },
  };
}

export const SIDE_OPTIONS: Flags = {
  ...flagsOf('source'),
  ...flagsOf('target'),
  'skip-indexes': {
    type: 'boolean',
    help: 'Neither create nor compare search indexes, synonyms and spelling dictionaries.',
  },
  'index-aliases': {
    type: 'string',
    value: 'NAMES',
    help: "The aliases of the source's search indexes, separated by commas, or `none`. Required if the source has indexes and cannot list their aliases, like RediSearch.",
    fallback: 'those that the source lists',
  },
  parallel: {
    type: 'string',
    value: 'N',
    help: 'The number of keys to process at a time.',
    fallback: String(DEFAULT_PARALLEL),
  },
  ...KUBE_OPTIONS,
};

export function parallelOf(options: ParsedFlags): number {
  const count = Number(options['parallel'] ?? DEFAULT_PARALLEL);
  if (Number.isInteger(count) && count >= 1 && count <= PAGE_KEYS) return count;
  throw new UsageError(`invalid --parallel: expected a number from 1 to ${PAGE_KEYS}`);
}

/** Runs `work` with both sides, and converts its errors to exit codes. */
export async function withEndpoints(
  options: ParsedFlags,
  operands: readonly string[],
  work: (source: Endpoint, target: Endpoint) => Promise<void>,
): Promise<void> {
  if (operands.length !== 2) throw new UsageError('expected a source and a target');
  await withEndpoint(options, 'source', operands[0], (source) =>
    withEndpoint(options, 'target', operands[1], (target) =>
      work(source, target).catch(rethrow),
    ).catch(rethrow),
  ).catch(rethrow);
}

/** Like {@link withEndpoints}, for a command that has only a source. */
export async function withSource(
  options: ParsedFlags,
  operand: string,
  work: (source: Endpoint) => Promise<void>,
): Promise<void> {
  await withEndpoint(options, 'source', operand, (source) => work(source).catch(rethrow)).catch(
    rethrow,
  );
}

function rethrow(error: unknown): never {
  const isFileError = error instanceof Error && 'syscall' in error;
  const isExpected = error instanceof CopyError || error instanceof RedisClientError;
  if (!isExpected && !isFileError) throw error;
  throw new CommandError(
    printable(error.message),
    error instanceof RefusedError ? EXIT.usage : EXIT.unknown,
  );
}

function accessOf(options: ParsedFlags, side: Side): Required<Access> {
  const read = (flag: string): string | undefined => {
    const file = options[`${side}-${flag}`];
    return file === undefined ? undefined : readFileSync(String(file), 'utf8');
  };
  const variable = (name: string): string =>
    process.env[`HOLDFAST_${side.toUpperCase()}_${name}`] ?? '';
  return {
    user: String(options[`${side}-user`] ?? ''),
    password: read('password-file')?.replace(/\r?\n$/, '') ?? variable('PASSWORD'),
    sentinelPassword: variable('SENTINEL_PASSWORD'),
    ca: read('ca') ?? '',
  };
}

async function withEndpoint(
  options: ParsedFlags,
  side: Side,
  operand: string,
  work: (endpoint: Endpoint) => Promise<void>,
): Promise<void> {
  const access = accessOf(options, side);
  if (!/^[a-z0-9-]+$/.test(operand)) {
    await work(urlEndpoint(operand, access));
    return;
  }
  const { KubernetesPlatform } = await import('#management/kubernetes/platform.ts');
  await withKube(options, async (kube, { config }) => {
    const cluster = await findCluster(kube, operand);
    const login = await loginOf(kube, cluster, access.user);
    const password = access.password || (login.password ?? '');
    if (login.asks && password === '') {
      throw new CommandError(
        `cannot read a password for ${operand}: set --${side}-user and --${side}-password-file`,
        EXIT.unknown,
      );
    }
    await work(memberEndpoint(new KubernetesPlatform(kube, config), cluster, login.user, password));
  });
}

export function indexOptionsOf(
  options: ParsedFlags,
): Pick<CompareOptions, 'skipsIndexes' | 'indexAliases'> {
  const given = options['index-aliases'];
  const names = given === undefined ? undefined : String(given).split(',');
  return {
    skipsIndexes: options['skip-indexes'] === true,
    indexAliases: given === 'none' ? [] : names,
  };
}

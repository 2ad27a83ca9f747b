/**
 * Connects a subcommand to Kubernetes with the same kubeconfig, context and namespace as kubectl. The client package is
 * large, so it is loaded on demand.
 */
import type { KubeClient } from '#kube/client.ts';
import type { ChosenCluster } from '#kube/kubeconfig.ts';
import { ManagementError, type ManagementErrorCode } from '#management/errors.ts';
import { describeKubeError, type Kube } from '#management/kube.ts';
import {
  CommandError,
  EXIT,
  type Flags,
  type ParsedFlags,
  programName,
  UsageError,
} from './subcommand.ts';

export const KUBE_OPTIONS = {
  namespace: {
    type: 'string',
    short: 'n',
    value: 'NAME',
    help: 'The namespace of the cluster.',
    fallback: 'the namespace of the context',
  },
  context: {
    type: 'string',
    value: 'NAME',
    help: 'The kubeconfig context to use.',
    fallback: 'the current context',
  },
  kubeconfig: {
    type: 'string',
    value: 'FILE',
    help: 'The kubeconfig file to use.',
    fallback: '`$KUBECONFIG`, or `~/.kube/config`',
  },
  output: {
    type: 'string',
    short: 'o',
    value: 'json',
    help: 'Print JSON for scripts.',
    fallback: 'text',
  },
} as const satisfies Flags;

/** Runs `work` with a client, and converts its errors to messages and exit codes. */
export async function withKube(
  options: ParsedFlags,
  work: (kube: Kube, chosen: ChosenCluster) => Promise<void>,
): Promise<void> {
  const { chooseCluster, KubeConfigError } = await import('#kube/kubeconfig.ts');
  const { KubeClient } = await import('#kube/client.ts');
  let server = 'the API server';
  let client: KubeClient | null = null;
  try {
    const { kubeconfig = '', context = '', namespace } = options;
    const chosen = chooseCluster({ kubeconfig: String(kubeconfig), context: String(context) });
    ({ server } = chosen);
    client = new KubeClient({ config: chosen.config, userAgent: 'holdfast-cli' });
    const scope = {
      fieldManager: 'holdfast-cli',
      namespace: String(namespace ?? chosen.namespace),
    };
    await work({ client, ...scope }, chosen);
  } catch (error) {
    if (error instanceof CommandError || error instanceof UsageError) throw error;
    if (error instanceof ManagementError) throw toCommandError(error);
    if (error instanceof KubeConfigError) throw new CommandError(error.message, EXIT.unknown);
    const text = describeKubeError(error, server);
    if (text === null) throw error;
    throw new CommandError(text, EXIT.unknown);
  } finally {
    client?.close();
  }
}

export const EXIT_CODES: Readonly<Record<ManagementErrorCode, number>> = {
  'invalid-argument': EXIT.usage,
  'invalid-spec': EXIT.usage,
  'acl-required': EXIT.usage,
  'not-found': EXIT.unknown,
  'wrong-namespace': EXIT.unknown,
  unavailable: EXIT.unknown,
  'already-exists': EXIT.failed,
  'invalid-state': EXIT.failed,
  timeout: EXIT.failed,
  failed: EXIT.failed,
};

/** Adds the exit code, and any advice that names flags or subcommands. */
function toCommandError({ code, message, cluster }: ManagementError): Error {
  if (code === 'invalid-argument') return new UsageError(message);
  const advice: Partial<Record<ManagementErrorCode, string>> = {
    'wrong-namespace': ': set --namespace',
    'acl-required':
      '. Use --like CLUSTER to copy the spec of another cluster, or --acl NAME to set the ACL (generated-password on Kubernetes, or open-access to admit every client).',
  };
  const details = cluster === '' ? '' : `; for details, run ${programName()} status ${cluster}`;
  return new CommandError(`${message}${advice[code] ?? ''}${details}`, EXIT_CODES[code]);
}

/** Returns true for `-o json`, and rejects any other output format. */
export function wantsJson({ output }: ParsedFlags): boolean {
  if (output === undefined) return false;
  if (output === 'json') return true;
  throw new UsageError(`invalid --output ${String(output)}: expected json`);
}

export function writeJson(value: unknown): void {
  process.stdout.write(`${JSON.stringify(value, null, 2)}\n`);
}

/** Returns the only operand, which is a cluster name. */
export function oneCluster(subcommand: string, operands: readonly string[]): string {
  const [name, ...others] = operands;
  if (name === undefined) throw new UsageError(`${subcommand} requires a cluster name`);
  if (others.length > 0) throw new UsageError(`${subcommand} accepts only one cluster name`);
  return name;
}

/**
 * Connects a subcommand to Kubernetes with the same kubeconfig, context and namespace as kubectl. The client package is
 * large, so it is loaded on demand.
 */
import { describeApiFailure } from '#cli/words/api-failure.ts';
import type { KubeClient } from '#kube/client.ts';
import { ApiError, DeadlineError, errorMessage, isConflict, isNotFound } from '#kube/errors.ts';
import type { KubeObject } from '#kube/object.ts';
import { CommandError, EXIT, type Flags, type ParsedFlags, UsageError } from './subcommand.ts';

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

export interface Kube {
  readonly client: KubeClient;
  readonly namespace: string;
  readonly server: string;
}

/** Runs `work` with a client, and converts its errors to messages and exit codes. */
export async function withKube(
  options: ParsedFlags,
  work: (kube: Kube) => Promise<void>,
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
    await work({ client, server, namespace: String(namespace ?? chosen.namespace) });
  } catch (error) {
    if (error instanceof CommandError || error instanceof UsageError) throw error;
    if (error instanceof KubeConfigError) throw new CommandError(error.message, EXIT.unknown);
    const text = describeKubeError(error, server);
    if (text === null) throw error;
    throw new CommandError(text, EXIT.unknown);
  } finally {
    client?.close();
  }
}

/** Error codes of node:net, node:tls and node:dns that mean the connection failed. */
const CONNECTION_ERRORS =
  /^(?:E(?:CONN|HOST|NET|TIMEDOUT|NOTFOUND|AI_AGAIN|PROTO|PIPE)|CERT_|ERR_TLS|ERR_SSL|UNABLE_TO|SELF_SIGNED|DEPTH_ZERO)/;

/** Describes a failed Kubernetes request. Returns null for any other error. */
export function describeKubeError(error: unknown, server: string): string | null {
  if (error instanceof ApiError) return describeApiFailure(error);
  if (error instanceof DeadlineError) return `${server} did not respond: ${error.message}`;
  const code = error instanceof Error && 'code' in error ? String(error.code) : '';
  return CONNECTION_ERRORS.test(code) ? `cannot reach ${server}: ${errorMessage(error)}` : null;
}

/** Lists the MemoryClusters in `namespace`, or in all namespaces if it is ''. */
export async function listClusters({ client }: Kube, namespace: string): Promise<KubeObject[]> {
  try {
    return [...(await client.list('MemoryCluster', namespace)).items];
  } catch (error) {
    if (!isNotFound(error)) throw error;
    const message =
      'Holdfast is not installed in this Kubernetes cluster: the MemoryCluster CRD is missing. Install the Helm chart.';
    throw new CommandError(message, EXIT.unknown);
  }
}

/** Returns the named MemoryCluster. If it does not exist, the error lists the alternatives. */
export async function findCluster(kube: Kube, name: string): Promise<KubeObject> {
  const { client, namespace } = kube;
  try {
    return await client.get('MemoryCluster', namespace, name);
  } catch (error) {
    if (!isNotFound(error)) throw error;
  }
  const inNamespace = (await listClusters(kube, namespace)).map(({ metadata }) => metadata.name);
  const elsewhere = await listClusters(kube, '').catch(() => []);
  const namespaces = elsewhere
    .filter(({ metadata }) => metadata.name === name)
    .map(({ metadata }) => metadata.namespace ?? '');
  const hint =
    namespaces.length > 0
      ? `it exists in namespace ${namespaces.join(', ')}: set --namespace`
      : inNamespace.length > 0
        ? `available clusters: ${inNamespace.join(', ')}`
        : 'the namespace has no clusters';
  const message = `MemoryCluster ${name} not found in namespace ${namespace}; ${hint}`;
  throw new CommandError(message, EXIT.unknown);
}

/** Creates the object. It never modifies an existing object with the same name. */
export async function createNew({ client }: Kube, object: KubeObject): Promise<KubeObject> {
  try {
    return await client.create(object, 'holdfast-cli');
  } catch (error) {
    throw isConflict(error) ? nameTaken(object.kind, object.metadata.name) : error;
  }
}

export function nameTaken(kind: string, name: string): CommandError {
  return new CommandError(
    `${kind} ${name} already exists and was not changed: choose another name`,
  );
}

/** Returns the result of `read`. If the Kubernetes request fails, returns null and adds the reason to `hidden`. */
export async function tryRead<T>(
  what: string,
  hidden: string[],
  read: () => Promise<T>,
): Promise<T | null> {
  try {
    return await read();
  } catch (error) {
    const text = describeKubeError(error, 'the API server');
    if (text === null) throw error;
    const line = `${what}: ${text}`;
    if (!hidden.includes(line)) hidden.push(line);
    return null;
  }
}

/** Returns true for `-o json`, and rejects any other output format. */
export function wantsJson({ output }: ParsedFlags): boolean {
  if (output === undefined) return false;
  if (output === 'json') return true;
  throw new UsageError(`--output ${String(output)} must be json`);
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

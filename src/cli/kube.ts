/**
 * The way of a verb to Kubernetes: with the kubeconfig, context and namespace that kubectl would take, and with errors
 * in words. The client's package is large, so it is loaded only by who needs it.
 */
import type { ParseArgsOptionsConfig } from 'node:util';
import type { KubeClient } from '#kube/client.ts';
import { ApiError, DeadlineError, errorMessage, isConflict, isNotFound } from '#kube/errors.ts';
import type { KubeObject } from '#kube/object.ts';
import { EXIT, type GivenOptions, UsageError, VerbError } from './verb.ts';
import { refusalText } from './words/refusal.ts';

export const KUBE_OPTIONS = {
  namespace: { type: 'string', short: 'n' },
  context: { type: 'string' },
  kubeconfig: { type: 'string' },
  output: { type: 'string', short: 'o' },
} as const satisfies ParseArgsOptionsConfig;

export const KUBE_HELP = `What looks at clusters on Kubernetes takes the options of kubectl:

  -n, --namespace NAME  where the cluster is (default: the namespace of the context)
  --context NAME        another context than the current one
  --kubeconfig FILE     another file than $KUBECONFIG or ~/.kube/config
  -o, --output json     for programs
`;

export interface Kube {
  readonly client: KubeClient;
  readonly namespace: string;
  readonly server: string;
}

/** Runs `work` with a client, and says in words what Kubernetes refused it. */
export async function withKube(
  options: GivenOptions,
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
    if (error instanceof VerbError || error instanceof UsageError) throw error;
    if (error instanceof KubeConfigError) throw new VerbError(error.message, EXIT.unknown);
    const words = wordsOf(error, server);
    if (words === null) throw error;
    throw new VerbError(words, EXIT.unknown);
  } finally {
    client?.close();
  }
}

/** Codes of node:net, node:tls and node:dns that say that nobody was reached. */
const UNREACHED =
  /^(?:E(?:CONN|HOST|NET|TIMEDOUT|NOTFOUND|AI_AGAIN|PROTO|PIPE)|CERT_|ERR_TLS|ERR_SSL|UNABLE_TO|SELF_SIGNED|DEPTH_ZERO)/;

/** What `error` means for who asked; null when it is none of Kubernetes. */
export function wordsOf(error: unknown, server: string): string | null {
  if (error instanceof ApiError) return refusalText(error);
  if (error instanceof DeadlineError) return `${server} does not answer: ${error.message}`;
  const code = error instanceof Error && 'code' in error ? String(error.code) : '';
  return UNREACHED.test(code) ? `${server} is not reached: ${errorMessage(error)}` : null;
}

/** All MemoryClusters of `namespace`; of every one when it is ''. */
export async function clustersIn({ client }: Kube, namespace: string): Promise<KubeObject[]> {
  try {
    return [...(await client.list('MemoryCluster', namespace)).items];
  } catch (error) {
    if (!isNotFound(error)) throw error;
    const message =
      'Holdfast is not installed in this Kubernetes: it does not know the kind MemoryCluster. The chart brings it.';
    throw new VerbError(message, EXIT.unknown);
  }
}

/** The MemoryCluster of that name, or an error that says which ones there are. */
export async function findCluster(kube: Kube, name: string): Promise<KubeObject> {
  const { client, namespace } = kube;
  try {
    return await client.get('MemoryCluster', namespace, name);
  } catch (error) {
    if (!isNotFound(error)) throw error;
  }
  const there = (await clustersIn(kube, namespace)).map(({ metadata }) => metadata.name);
  const elsewhere = await clustersIn(kube, '').catch(() => []);
  const places = elsewhere
    .filter(({ metadata }) => metadata.name === name)
    .map(({ metadata }) => metadata.namespace ?? '');
  const hint =
    places.length > 0
      ? `it is in namespace ${places.join(', ')}: add --namespace`
      : there.length > 0
        ? `there are: ${there.join(', ')}`
        : 'there is none at all';
  const message = `there is no MemoryCluster ${name} in namespace ${namespace}; ${hint}`;
  throw new VerbError(message, EXIT.unknown);
}

/** Never changes an object that is there. */
export async function createNew({ client }: Kube, object: KubeObject): Promise<KubeObject> {
  try {
    return await client.create(object, 'holdfast-cli');
  } catch (error) {
    throw isConflict(error) ? nameTaken(object.kind, object.metadata.name) : error;
  }
}

export function nameTaken(kind: string, name: string): VerbError {
  return new VerbError(
    `there is a ${kind} ${name} already, which stays as it is: choose another name`,
  );
}

/** What `read` gives, or null and a line in `hidden` where it may not be read. */
export async function ifAllowed<T>(
  what: string,
  hidden: string[],
  read: () => Promise<T>,
): Promise<T | null> {
  try {
    return await read();
  } catch (error) {
    const words = wordsOf(error, 'the API server');
    if (words === null) throw error;
    const line = `${what}: ${words}`;
    if (!hidden.includes(line)) hidden.push(line);
    return null;
  }
}

/** Do people read what is written, or a program? */
export function wantsJson({ output }: GivenOptions): boolean {
  if (output === undefined) return false;
  if (output === 'json') return true;
  throw new UsageError(`--output ${String(output)} must be json`);
}

export function writeJson(value: unknown): void {
  process.stdout.write(`${JSON.stringify(value, null, 2)}\n`);
}

/** The one operand of a verb that takes a cluster. */
export function oneCluster(verb: string, operands: readonly string[]): string {
  const [name, ...others] = operands;
  if (name === undefined) throw new UsageError(`${verb} needs the name of a cluster`);
  if (others.length > 0) throw new UsageError(`${verb} takes one cluster`);
  return name;
}

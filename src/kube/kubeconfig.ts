/**
 * Loads the kubeconfig as kubectl does, to select the API server, the credentials and the namespace. A missing
 * kubeconfig is an error; there is no default address.
 */
import { existsSync } from 'node:fs';
import { homedir } from 'node:os';
import { delimiter, join } from 'node:path';
import { KubeConfig } from '@kubernetes/client-node';
import { errorMessage } from './errors.ts';

export interface KubeConfigOptions {
  /** A file that overrides $KUBECONFIG and ~/.kube/config; '' for no override. */
  readonly kubeconfig: string;
  /** The context to use; '' for the current context. */
  readonly context: string;
}

export interface ChosenCluster {
  readonly config: KubeConfig;
  readonly server: string;
  /** The namespace of the context. */
  readonly namespace: string;
}

/** The kubeconfig is missing or unusable. The message is meant for the user. */
export class KubeConfigError extends Error {
  override readonly name = 'KubeConfigError';
}

const IN_CLUSTER_TOKEN = '/var/run/secrets/kubernetes.io/serviceaccount/token';

export function chooseCluster(options: KubeConfigOptions): ChosenCluster {
  const config = load(options.kubeconfig);
  const contexts = config.getContexts().map(({ name }) => name);
  if (options.context !== '') {
    if (!contexts.includes(options.context)) {
      throw new KubeConfigError(
        `the kubeconfig has no context ${options.context}; available contexts: ${contexts.join(', ') || 'none'}`,
      );
    }
    config.setCurrentContext(options.context);
  }
  const context = config.getContextObject(config.getCurrentContext());
  const cluster = config.getCurrentCluster();
  if (context === null || cluster === null) {
    throw new KubeConfigError(
      contexts.length === 0
        ? 'the kubeconfig has no contexts; add one with kubectl config set-context'
        : `the kubeconfig has no current context; choose one with --context: ${contexts.join(', ')}`,
    );
  }
  return { config, server: cluster.server, namespace: context.namespace || 'default' };
}

function load(given: string): KubeConfig {
  const config = new KubeConfig();
  const named = given === '' ? (process.env['KUBECONFIG'] ?? '').split(delimiter) : [given];
  const asked = named.filter((file) => file !== '');
  const files = asked.length > 0 ? asked : [join(homedir(), '.kube', 'config')];
  const [first, ...others] = files.filter((file) => existsSync(file));
  if (first === undefined) {
    if (asked.length === 0 && existsSync(IN_CLUSTER_TOKEN)) {
      config.loadFromCluster();
      return config;
    }
    throw new KubeConfigError(
      `there is no kubeconfig: ${files.join(', ')} does not exist; specify one with --kubeconfig or $KUBECONFIG`,
    );
  }
  try {
    config.loadFromFile(first);
    for (const file of others) addMissing(config, file);
  } catch (error) {
    throw new KubeConfigError(`the kubeconfig cannot be read: ${errorMessage(error)}`);
  }
  return config;
}

/** Merges another kubeconfig file. If several files define the same name, the first one wins. */
function addMissing(config: KubeConfig, file: string): void {
  const next = new KubeConfig();
  next.loadFromFile(file);
  for (const cluster of next.getClusters()) {
    if (config.getCluster(cluster.name) === null) config.addCluster(cluster);
  }
  for (const user of next.getUsers()) {
    if (config.getUser(user.name) === null) config.addUser(user);
  }
  for (const context of next.getContexts()) {
    if (config.getContextObject(context.name) === null) config.addContext(context);
  }
  if (!config.getCurrentContext()) config.setCurrentContext(next.getCurrentContext());
}

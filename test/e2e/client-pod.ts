/** Starts a pod that has Redis client libraries installed, and runs test programs in it. */
import { spawn } from 'node:child_process';
import type { ChildProcess } from 'node:child_process';
import { createInterface } from 'node:readline';
import type { Namespace } from './cluster.ts';
import { clientsImage } from './images.ts';
import { kubectl, run } from './shell.ts';

export interface ClientPodOptions {
  readonly name?: string;
  /** The ConfigMap to mount at /ca, normally `<cluster>-ca`. '' if TLS is disabled. */
  readonly caConfigMap: string;
  /** A connection Secret, whose keys become variables with the prefix `REDIS_`. */
  readonly connectionSecret?: string;
  /** Fields of the pod and of its only container that replace the usual ones. */
  readonly podSpec?: { readonly containers?: readonly object[] };
  readonly environment?: Readonly<Record<string, string>>;
  /** The node to run on. '' lets the scheduler choose. */
  readonly node?: string;
  readonly serviceAccount?: string;
  /** The audience of each ServiceAccount token to mount, by its file name in /tokens. */
  readonly tokens?: Readonly<Record<string, string>>;
}

export class ClientPod {
  readonly name: string;
  readonly #namespace: Namespace;

  private constructor(namespace: Namespace, name: string) {
    this.#namespace = namespace;
    this.name = name;
  }

  /** Starts the pod and waits until it is ready. */
  static async start(namespace: Namespace, options: ClientPodOptions): Promise<ClientPod> {
    const { name = 'client', caConfigMap, environment = {}, node = '' } = options;
    const { containers = [], ...podFields } = options.podSpec ?? {};
    const ca = caConfigMap === '' ? [] : [{ name: 'ca', configMap: { name: caConfigMap } }];
    const sources = Object.entries(options.tokens ?? {}).map(([path, audience]) => ({
      serviceAccountToken: { path, audience },
    }));
    const volumes = sources.length === 0 ? ca : [...ca, { name: 'tokens', projected: { sources } }];
    await namespace.apply({
      apiVersion: 'v1',
      kind: 'Pod',
      metadata: { name },
      spec: {
        ...(node === '' ? {} : { nodeSelector: { 'kubernetes.io/hostname': node } }),
        terminationGracePeriodSeconds: 0,
        serviceAccountName: options.serviceAccount,
        automountServiceAccountToken: false,
        securityContext: {
          runAsNonRoot: true,
          runAsUser: 1000,
          seccompProfile: { type: 'RuntimeDefault' },
        },
        containers: [
          {
            name: 'client',
            image: clientsImage(),
            imagePullPolicy: 'IfNotPresent',
            args: ['--eval', 'setInterval(() => undefined, 1e6)'],
            env: Object.entries(environment).map(([name, value]) => ({ name, value })),
            envFrom:
              options.connectionSecret === undefined
                ? []
                : [{ prefix: 'REDIS_', secretRef: { name: options.connectionSecret } }],
            // Without a CPU request, starting members starve the clients, and the delay looks like cluster downtime.
            resources: { requests: { cpu: '250m' } },
            securityContext: { allowPrivilegeEscalation: false, capabilities: { drop: ['ALL'] } },
            volumeMounts: volumes.map(({ name }) => ({ name, mountPath: `/${name}` })),
            ...containers.at(0),
          },
        ],
        volumes,
        ...podFields,
      },
    });
    await namespace.kubectl('wait', '--for=condition=Ready', `pod/${name}`, '--timeout=120s');
    return new ClientPod(namespace, name);
  }

  /** Runs a program in the pod until it exits, and returns its output. */
  exec(
    words: readonly string[],
    environment: Readonly<Record<string, string>> = {},
  ): Promise<string> {
    return run('kubectl', this.#words(words, environment));
  }

  /** Runs a program given as text: `python3 -` or `node --input-type=module -`. */
  script(
    interpreter: readonly string[],
    text: string,
    environment: Readonly<Record<string, string>> = {},
  ): Promise<string> {
    return kubectl(this.#words(interpreter, environment), { input: text });
  }

  /** Starts a program that runs until it is stopped. */
  start(words: readonly string[], environment: Readonly<Record<string, string>>): RunningProgram {
    return new RunningProgram(spawn('kubectl', this.#words(words, environment)));
  }

  #words(words: readonly string[], environment: Readonly<Record<string, string>>): string[] {
    const settings = Object.entries(environment).map(([name, value]) => `${name}=${value}`);
    const target = ['-n', this.#namespace.name, 'exec', '-i', this.name, '--'];
    return [...target, 'env', ...settings, ...words];
  }
}

/** A program in a pod that prints lines and exits when it receives a line on stdin. */
export class RunningProgram {
  readonly lines: string[] = [];
  /** The error message if the program has failed, otherwise ''. */
  failure = '';
  readonly #child: ChildProcess;
  readonly #ended: Promise<void>;

  constructor(child: ChildProcess) {
    this.#child = child;
    let stderr = '';
    child.stderr?.on('data', (chunk) => {
      stderr += String(chunk);
    });
    if (child.stdout !== null) {
      createInterface({ input: child.stdout }).on('line', (line) => this.lines.push(line));
    }
    this.#ended = new Promise((resolve, reject) => {
      child.on('error', reject);
      child.on('close', (code) => {
        if (code === 0) resolve();
        else reject(new Error(`the program exited with code ${String(code)}: ${stderr}`));
      });
    });
    // `stop` reports the failure. This handler prevents an unhandled rejection until then.
    this.#ended.catch((error: Error) => (this.failure = error.message));
  }

  /** Asks the program to stop, waits for it to exit, and returns all its output lines. */
  async stop(): Promise<readonly string[]> {
    this.#child.stdin?.write('stop\n');
    await this.#ended;
    return this.lines;
  }
}

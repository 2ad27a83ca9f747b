/**
 * `holdfast connect`: runs an authenticated redis-cli inside a member's pod. Unlike a port-forward, the pod can resolve
 * the host names in cluster redirects, and the user needs no local redis-cli.
 */
import { spawn } from 'node:child_process';
import { randomUUID } from 'node:crypto';
import { aclNameOf } from '#api/acl.ts';
import { CONTAINERS, LABELS, PATHS } from '#api/names.ts';
import { type Login, redisCliArguments } from '#cli/format/redis-cli-arguments.ts';
import { KUBE_OPTIONS, withKube } from '#cli/kube.ts';
import {
  CommandError,
  EXIT,
  type ParsedFlags,
  programName,
  type Subcommand,
  UsageError,
} from '#cli/subcommand.ts';
import { fieldAt, type KubeObject, numberAt, stringAt } from '#kube/object.ts';
import { admittedUsers, storedPassword } from '#management/data/credentials.ts';
import { findCluster, type Kube } from '#management/kube.ts';
import { listMemberPods, mayRespond } from '#management/members.ts';
import { isOpenAccess } from '#management/model/access.ts';
import { podView } from '#management/model/pods.ts';

export const connect: Subcommand = {
  group: 'inspect',
  summary: 'Open an authenticated redis-cli session',
  synopsis: 'connect CLUSTER [--user NAME] [-- ARGUMENT…]',
  description: [
    'Run redis-cli inside a member of the cluster, with TLS, the user and the password already set. Arguments after `--` are passed to redis-cli, and the exit code is that of redis-cli.',
    'This command requires kubectl and permission to create `pods/exec`.',
  ],
  examples: ['connect shop', 'connect shop --user app-user -- get greeting'],
  options: {
    ...KUBE_OPTIONS,
    output: { ...KUBE_OPTIONS.output, help: 'Accepted, but has no effect on this command.' },
    user: {
      type: 'string',
      value: 'NAME',
      help: 'The user to log in as. The password is read from its Secret; if that is not possible, redis-cli prompts for it.',
      fallback: '`default`, or else the first user in the ACL',
    },
  },
  async run(options, operands) {
    const [name, ...typed] = operands;
    if (name === undefined) throw new UsageError('connect requires a cluster name');
    await withKube(options, async (kube) => {
      const cluster = await findCluster(kube, name);
      const pod = await servingPod(kube, name);
      if (stringAt(cluster, 'spec', 'tls', 'clientAuth') === 'Required') {
        process.stderr.write(
          `warning: ${name} has tls.clientAuth: Required, so it refuses a redis-cli without --cert and --key\n`,
        );
      }
      const login = await loginOf(kube, cluster, options['user']);
      const target = { pod, flags: kubectlFlags(kube, options) };
      const port = numberAt(cluster, 'spec', 'port') || 6379;
      const args = redisCliArguments({
        port,
        clusterMode: fieldAt(cluster, 'spec', 'clusterMode') !== false,
        caFile: fieldAt(cluster, 'spec', 'tlsEnabled') === false ? '' : `${PATHS.clientTls}/ca.crt`,
        login,
      });
      const all = [...args, ...typed];
      process.exitCode =
        login.password === null
          ? await exec(target, ['redis-cli', ...all])
          : await execWithPassword(target, login.password, all);
    });
  },
};

interface Target {
  readonly pod: string;
  readonly flags: readonly string[];
}

function kubectlFlags({ namespace }: Kube, { context, kubeconfig }: ParsedFlags): string[] {
  return [
    ...(kubeconfig === undefined ? [] : ['--kubeconfig', String(kubeconfig)]),
    ...(context === undefined ? [] : ['--context', String(context)]),
    '--namespace',
    namespace,
  ];
}

/** Prefers a ready primary, because a replica cannot redirect a write without keys, such as FLUSHALL. */
async function servingPod(kube: Kube, cluster: string): Promise<string> {
  const hidden: string[] = [];
  const pods = await listMemberPods(kube, kube.namespace, cluster, hidden);
  if (pods === null) throw new CommandError(hidden.join('; '), EXIT.unknown);
  const data = [...pods.values()].filter(
    ({ metadata }) => metadata.labels?.[LABELS.component] === 'data',
  );
  const ready = data.filter((pod) => podView(pod).ready);
  const primary = ready.find(({ metadata }) => metadata.labels?.[LABELS.role] === 'primary');
  const found = primary ?? ready.at(0) ?? data.find(mayRespond);
  if (found !== undefined) return found.metadata.name;
  throw new CommandError(
    `no member of ${cluster} is running; for details, run ${programName()} status ${cluster}`,
  );
}

/** Chooses a user from the cluster's ACL and reads its password. */
export async function loginOf(
  { client }: Kube,
  cluster: KubeObject,
  asked: ParsedFlags[string],
): Promise<Login> {
  let user = String(asked ?? '');
  if (isOpenAccess(cluster)) return { user, password: null, asks: false };
  if (user === '') {
    const admitted = await admittedUsers(client, cluster);
    if (admitted === null) return { user, password: null, asks: true };
    if (admitted.length === 0) {
      throw new CommandError(`ACL ${aclNameOf(cluster)} has no existing users: add a User to it`);
    }
    [user] = admitted;
  }
  const stored = await storedPassword(client, cluster, user);
  if (typeof stored === 'string') return { user, password: null, asks: stored !== 'none' };
  const password = Buffer.from(stored).toString('utf8');
  // The password is passed as one line, so redis-cli prompts for one that contains a line feed.
  return password.includes('\n')
    ? { user, password: null, asks: true }
    : { user, password, asks: false };
}

function kubectl(
  { flags }: Target,
  args: readonly string[],
  stdio: 'inherit' | ['pipe', 'pipe', 'inherit'],
) {
  return spawn('kubectl', [...flags, 'exec', ...args], { stdio });
}

function ended(child: ReturnType<typeof kubectl>): Promise<number> {
  return new Promise((resolve, reject) => {
    child.on('error', (error: NodeJS.ErrnoException) => {
      const isMissing = error.code === 'ENOENT';
      reject(
        isMissing ? new CommandError('connect requires kubectl on the PATH', EXIT.unknown) : error,
      );
    });
    child.on('close', (code) => resolve(code ?? EXIT.failed));
  });
}

async function exec(target: Target, command: readonly string[]): Promise<number> {
  const terminal = process.stdin.isTTY && process.stdout.isTTY ? ['-t'] : [];
  // kubectl handles all terminal input, including Ctrl-C.
  const ignore = (): void => undefined;
  process.on('SIGINT', ignore);
  try {
    const where = ['-i', ...terminal, target.pod, '-c', CONTAINERS.member, '--'];
    return await ended(kubectl(target, [...where, ...command], 'inherit'));
  } finally {
    process.off('SIGINT', ignore);
  }
}

const SEND_PASSWORD = 'umask 077 && mkfifo "$0" && echo ready && cat > "$0"';
const RECEIVE_PASSWORD =
  'IFS= read -r REDISCLI_AUTH < "$0"; rm -f "$0"; export REDISCLI_AUTH; exec redis-cli "$@"';

/**
 * Passes the password through a named pipe in the pod. It is never written to disk and appears in no argument, where
 * the API server's audit log and other processes could see it. Standard input stays available to redis-cli.
 */
async function execWithPassword(
  target: Target,
  password: string,
  args: readonly string[],
): Promise<number> {
  const pipe = `${PATHS.temporary}/holdfast-${randomUUID()}`;
  const give = [
    '-i',
    target.pod,
    '-c',
    CONTAINERS.member,
    '--',
    'timeout',
    '30',
    'sh',
    '-c',
    SEND_PASSWORD,
    pipe,
  ];
  const sender = kubectl(target, give, ['pipe', 'pipe', 'inherit']);
  const gone = ended(sender);
  const ready = new Promise<'ready'>((resolve) => {
    sender.stdout?.once('data', () => resolve('ready'));
  });
  sender.stdin?.on('error', () => undefined);
  sender.stdin?.end(`${password}\n`);
  if ((await Promise.race([ready, gone])) !== 'ready') return EXIT.unknown;
  const code = await exec(target, ['sh', '-c', RECEIVE_PASSWORD, pipe, ...args]);
  sender.kill();
  return code;
}

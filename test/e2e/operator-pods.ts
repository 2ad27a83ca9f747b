/** Finds and kills the leading operator. */
import { eventually } from '#base/testing/eventually.ts';
import { SYSTEM_NAMESPACE } from './setup.ts';
import { kubectl } from './shell.ts';

/** A shell command that kills every Node process. In the operator's pod, the operator is the only one. */
const KILL = `for p in /proc/[0-9]*; do case $(readlink $p/exe) in */node) kill -9 \${p#/proc/};; esac; done`;

export function system(...words: string[]): Promise<string> {
  return kubectl(['-n', SYSTEM_NAMESPACE, ...words]);
}

/**
 * Makes the operator killable. Deleting a pod shuts it down gracefully, and PID 1 cannot be killed from inside its
 * container, so a shared process namespace gives Node another PID.
 */
export async function setKillable(shareProcessNamespace: true | null): Promise<void> {
  const deployment = (await system('get', 'deployments', '-o', 'name')).trim();
  const patch = { spec: { template: { spec: { shareProcessNamespace } } } };
  await system('patch', deployment, '-p', JSON.stringify(patch));
  await system('rollout', 'status', deployment, '--timeout=180s');
}

/** Returns the name of the leading pod, or ''. */
export function holder(): Promise<string> {
  return system('get', 'leases', '-o', 'jsonpath={.items[0].spec.holderIdentity}');
}

export async function kill(pod: string): Promise<void> {
  // The shell may die with the container, so check the pod's status to see whether the kill worked.
  await system('exec', pod, '--', 'sh', '-c', KILL).catch(() => '');
  await eventually(`${pod} was killed`, 60_000, async () => {
    const codes = await system('get', 'pod', pod, '-o', 'jsonpath={..terminated.exitCode}');
    return codes.includes('137') ? true : undefined;
  });
  // Delete the pod and release its Lease. Otherwise Kubernetes restarts it with a growing backoff, and the change
  // progresses unobserved until the Lease expires.
  await system('delete', 'pod', pod, '--grace-period=1');
  const path = '/spec/holderIdentity';
  const release = JSON.stringify([
    { op: 'test', path, value: pod },
    { op: 'replace', path, value: '' },
  ]);
  const lease = (await system('get', 'leases', '-o', 'name')).trim();
  await eventually('its Lease is free', 60_000, async () =>
    (await holder()) === pod ? system('patch', lease, '--type=json', '-p', release) : true,
  );
}

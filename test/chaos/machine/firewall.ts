/**
 * Drops the packets from one host to another with iptables, in the network namespace of the run. All hosts use the
 * loopback address, so a group ID identifies the sender. A packet's receiver is the host that listens on its
 * destination port, or the host that opened its connection. The clients belong to no host and reach all of them.
 */
import { run } from './run.ts';

export interface Station {
  /** The group ID of all its processes. */
  readonly gid: number;
  readonly ports: readonly number[];
}

/** Marks the connections that a group opens. Call it before the group's first process starts. */
export function admit(gid: number): Promise<void> {
  return change('-I', [`--syn -m owner --gid-owner ${gid} -j CONNMARK --set-mark ${gid}`]);
}

/** Starts to drop the packets from the first to the second host of each pair. Returns the function that stops it. */
export async function cut(pairs: readonly (readonly Station[])[]): Promise<() => Promise<void>> {
  const rules = pairs.flatMap(([from, to]) =>
    [`multiport --dports ${to.ports.join(',')}`, `connmark --mark ${to.gid}`].map(
      (match) => `-m owner --gid-owner ${from.gid} -m ${match} -j DROP`,
    ),
  );
  await change('-A', rules);
  return () => change('-D', rules);
}

let latest: Promise<void> = Promise.resolve();

/** Applies all rules at once. Concurrent changes of one chain can fail, so they wait for each other. */
function change(action: string, rules: readonly string[]): Promise<void> {
  const lines = ['*filter', ...rules.map((rule) => `${action} OUTPUT -p tcp ${rule}`), 'COMMIT'];
  const script = 'printf "%s\\n" "$@" | iptables-restore --noflush';
  latest = latest.then(() => run('sh', '-c', script, 'change', ...lines)).then(() => undefined);
  return latest;
}

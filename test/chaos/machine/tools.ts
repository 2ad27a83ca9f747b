/** Checks that this machine can run the chaos test. */
import { spawnSync } from 'node:child_process';

/** The programs that a run needs, and the packages that have them. */
const TOOLS = {
  go: 'Go',
  ip: 'iproute2',
  'iptables-restore': 'iptables',
  'mkfs.ext4': 'e2fsprogs',
  unshare: 'util-linux',
};

/** Returns what the user has to provide, or ''. */
export function missingForChaos(): string {
  if (process.platform !== 'linux' || process.getuid?.() !== 0) {
    return 'root on Linux, for loop devices and namespaces';
  }
  const isMissing = (tool: string): boolean =>
    spawnSync('sh', ['-c', `command -v ${tool}`]).status !== 0;
  return Object.entries(TOOLS)
    .flatMap(([tool, name]) => (isMissing(tool) ? name : []))
    .join(', ');
}

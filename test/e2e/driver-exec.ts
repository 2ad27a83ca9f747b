/** Implements the test driver by calling the external executable that `E2E_DRIVER` names. */
import type { Driver } from './driver.ts';
import { listNodes } from './driver-nodes.ts';
import { kubectl, run } from './shell.ts';

/** Read before the setup replaces the variable. */
const GIVEN_KUBECONFIG = process.env['KUBECONFIG'] ?? '';

export function execDriver(executable: string): Driver {
  const call = async (...words: string[]): Promise<void> => {
    await run(executable, words, { timeoutMs: 900_000 });
  };
  return {
    name: executable,
    async kubeconfig() {
      if (GIVEN_KUBECONFIG === '') {
        throw new Error('E2E_DRIVER needs KUBECONFIG to name the test cluster');
      }
      const environment = { KUBECONFIG: GIVEN_KUBECONFIG };
      return await kubectl(['config', 'view', '--raw', '--flatten', '--minify'], { environment });
    },
    buildAndLoadImage: (image, folder) => call('build-image', image, folder),
    stopNode: (node) => call('node', 'stop', node),
    startNode: (node) => call('node', 'start', node),
    freezeNode: (node) => call('node', 'freeze', node),
    thawNode: (node) => call('node', 'thaw', node),
    cutLink: (node, other) => call('cut', node, other),
    heal: () => call('heal'),
    nodes: listNodes,
  };
}

/** Waits for a promotion or demotion from the command line. */
import { untilInterrupted } from '#cli/terminal.ts';
import { waitForRoleChange } from '#management/following.ts';
import type { Clusters } from '#management/kube.ts';
import type { FollowView } from '#management/model/following.ts';
import type { OperationRequest } from '#management/operations.ts';

/** Sends the request and prints its progress. Ctrl-C withdraws a request that has not begun. */
export async function requestAndWait(
  kube: Clusters,
  send: () => Promise<OperationRequest>,
): Promise<FollowView> {
  const abort = new AbortController();
  void untilInterrupted().then(() => abort.abort());
  return await waitForRoleChange(kube, await send(), printProgress, abort.signal);
}

function printProgress(text: string): void {
  process.stderr.write(`waiting: ${text}\n`);
}

/** The program of a link thread. It runs one job for each message, and replies when the job is complete. */
import { parentPort } from 'node:worker_threads';
import { instantiate, type Kernel } from '#engine/vectors/kernel.ts';
import type { LinkJob } from '#engine/vectors/platform.ts';

export interface JobMessage extends Pick<LinkJob, 'workspace' | 'count'> {
  /** The position of the job's memory among those that this thread has received. */
  readonly position: number;
  /** Present in the first job for each memory. */
  readonly added: Pick<LinkJob, 'program' | 'memory'> | null;
}

const kernels: Kernel[] = [];

parentPort?.on('message', ({ position, added, workspace, count }: JobMessage) => {
  if (added !== null) kernels[position] = instantiate(added.program, added.memory, () => 1);
  const kernel = kernels[position];
  kernel['__stack_pointer'].value = workspace;
  kernel.linkBatch(workspace, count);
  parentPort?.postMessage(null);
});

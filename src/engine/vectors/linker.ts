/** Divides the linking and the repairs of one graph into jobs, and repeats jobs that fail. */
import type { Graph } from './graph.ts';
import type { LinkThreads } from './platform.ts';
import { Sweep } from './sweep.ts';
import { BATCH_LENGTH, type Workspace } from './workspace.ts';

/** The nodes that a thread links in one job, which takes some tens of milliseconds. */
const JOB_NODES = 64;
/** The two kinds of job alternate. At this ratio, a sweep ends before replaced vectors make the next one due. */
const REPAIRS_PER_LINK = 16;
/** Above this number of unlinked nodes, scanning them costs a search more than its traversal. */
const BACKLOG_NODES = 4096;

export class Linker {
  readonly #graph: Graph;
  readonly #threads: LinkThreads | null;
  readonly #sweep: Sweep;
  readonly #jobNodes: number;
  #lastWasRepair = false;
  #lacksMemory = false;

  constructor(graph: Graph, threads: LinkThreads | null) {
    this.#graph = graph;
    this.#threads = threads;
    this.#sweep = new Sweep(graph);
    this.#jobNodes = threads === null ? 1 : JOB_NODES;
  }

  /** False while linking makes no progress, because writers would wait forever. */
  get isBacklogged(): boolean {
    return (
      this.#graph.waiting.length > BACKLOG_NODES &&
      !this.#lacksMemory &&
      this.#threads?.isFailing !== true
    );
  }

  /** Does one step or starts one job. Returns false if neither is possible now. */
  work(): boolean {
    if (this.#sweep.step()) return true;
    const needsLinks = this.#graph.waiting.length > 0 && this.#graph.unlinked > 0;
    const { needsRepairs } = this.#sweep;
    if (!(needsLinks || needsRepairs) || this.#threads?.hasCapacity === false) return false;
    const workspace = this.#graph.memory.acquire();
    this.#lacksMemory = workspace === null;
    if (workspace === null) return false;
    this.#lastWasRepair = needsRepairs && !(needsLinks && this.#lastWasRepair);
    if (this.#lastWasRepair) this.#repair(workspace);
    else this.#link(workspace);
    return true;
  }

  #link(workspace: Workspace): void {
    const graph = this.#graph;
    let count = 0;
    for (let left = this.#jobNodes; left > 0 && graph.waiting.length > 0; left--) {
      const node = graph.waiting.pop();
      if (graph.docs.isUsed(node)) workspace.batch[count++] = node;
      else graph.free(node);
    }
    const batch = workspace.batch.subarray(0, count);
    graph.linking.add(batch);
    this.#run(workspace, count, (isComplete) => {
      graph.linking.delete(batch);
      for (const node of batch) {
        if (isComplete) graph.linked(node);
        else graph.waiting.push(node);
      }
    });
  }

  #repair(workspace: Workspace): void {
    const sweep = this.#sweep;
    const count = sweep.takeRepairs(workspace.batch, this.#jobNodes * REPAIRS_PER_LINK);
    sweep.runningJobs++;
    this.#run(workspace, count, (isComplete) => {
      sweep.runningJobs--;
      if (!isComplete) sweep.rewind(workspace.batch[0]);
    });
  }

  #run(workspace: Workspace, count: number, done: (isComplete: boolean) => void): void {
    const { memory } = this.#graph;
    // A job ignores nodes far above those that exist now. If one of them becomes the entry node, the job finds nothing.
    const lastVisible = memory.lastNode + BATCH_LENGTH;
    const finish = (isComplete: boolean): void => {
      done(isComplete && memory.kernel.entry() <= lastVisible);
      memory.release(workspace);
    };
    if (this.#threads === null || count === 0) {
      memory.kernel.linkBatch(workspace.address, count);
      finish(true);
    } else {
      this.#threads.run(
        { program: memory.program, memory: memory.shared, workspace: workspace.address, count },
        finish,
      );
    }
  }
}

/** Runs the built operator as a child process, and reads its resource usage and its metrics. */
import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { freePort } from '#base/testing/free-port.ts';
import { until } from '#base/testing/eventually.ts';
import { cpuNanoseconds } from '#bench/measure/process-cpu.ts';
import { parseResident } from '#bench/measure/process-memory.ts';
import { METRIC_PREFIX } from '#operator/runtime/metrics.ts';
import { NAMESPACE } from './fake-nodes.ts';

export class Operator {
  readonly #child: ChildProcess;
  readonly #url: string;

  private constructor(child: ChildProcess, port: number) {
    this.#child = child;
    this.#url = `http://127.0.0.1:${port}`;
  }

  /** @param program Node's options and the entry point */
  static async start(program: readonly string[], kubeconfig: string): Promise<Operator> {
    const port = await freePort();
    const flags = [
      '--image=holdfast:stand-in',
      '--leader-election=false',
      '--log-level=warn',
      `--watch-namespaces=${NAMESPACE}`,
      `--metrics-port=${port}`,
    ];
    // The allocator has the same settings as in the image.
    const malloc = { MALLOC_MMAP_THRESHOLD_: '1048576', MALLOC_TRIM_THRESHOLD_: '16777216' };
    const child = spawn(process.execPath, [...program, ...flags], {
      env: { ...malloc, KUBECONFIG: kubeconfig },
      // With its own session, the operator does not share a scheduling group with the stand-ins.
      detached: true,
      stdio: ['ignore', process.stderr, process.stderr],
    });
    process.once('exit', () => child.kill('SIGKILL'));
    child.once('exit', (code, signal) => {
      if (!child.killed) throw new Error(`the operator exited with ${signal ?? code}`);
    });
    const operator = new Operator(child, port);
    const isReady = () => fetch(`${operator.#url}/readyz`).then(({ ok }) => ok);
    await until(() => isReady().catch(() => false), 'the operator', 100);
    return operator;
  }

  async stop(): Promise<void> {
    this.#child.kill('SIGTERM');
    await once(this.#child, 'exit');
  }

  /** Returns the totals since the start of the process. */
  async usage(): Promise<{
    cpuSeconds: number;
    reconciles: number;
    reads: number;
    writes: number;
  }> {
    const lines = (await (await fetch(`${this.#url}/metrics`)).text()).split('\n');
    const sum = (start: string): number =>
      lines
        .filter((line) => line.startsWith(METRIC_PREFIX + start))
        .reduce((total, line) => total + Number(line.split(' ').at(-1)), 0);
    const reads = sum('api_requests_total{method="GET"') + sum('api_requests_total{method="WATCH"');
    return {
      cpuSeconds: cpuNanoseconds(this.#child.pid ?? 0) / 1e9,
      reconciles: sum('reconcile_total{kind="MemoryCluster"'),
      reads,
      writes: sum('api_requests_total') - reads,
    };
  }

  /** The peak includes the file-backed pages of Node, which the kernel can reclaim. */
  memory(): { peakBytes: number; anonymousBytes: number } {
    const status = readFileSync(`/proc/${this.#child.pid}/status`, 'latin1');
    return {
      peakBytes: parseResident(status, 'VmHWM'),
      anonymousBytes: parseResident(status, 'RssAnon'),
    };
  }
}

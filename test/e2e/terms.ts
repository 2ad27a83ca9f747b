/**
 * Reads the members' logs to find which member was primary in each Raft term. A term must have at most one primary;
 * otherwise two members could have acknowledged writes in it. A deleted pod's log is lost, so read the logs before and
 * after each fault.
 */
import type { Namespace } from './cluster.ts';

interface LogLine {
  readonly msg?: string;
  readonly state?: string;
  readonly term?: number;
  readonly shard?: string;
  readonly member?: string;
}

export class Terms {
  /** Maps `shard/term` to the members that became the serving primary in that term. */
  readonly primaries = new Map<string, Set<string>>();
  readonly #namespace: Namespace;

  constructor(namespace: Namespace) {
    this.#namespace = namespace;
  }

  /** Reads the logs of the cluster's current pods. */
  async read(cluster: string): Promise<void> {
    const selector = `holdfast.dev/cluster=${cluster}`;
    const names = await this.#namespace.kubectl('get', 'pods', '-l', selector, '-o', 'name');
    for (const name of names.split('\n').filter((line) => line !== '')) {
      try {
        this.#note(await this.#namespace.kubectl('logs', name));
      } catch {
        // The pod's node is off or the pod is still starting. Another member's log has the next term.
      }
    }
  }

  /** Describes each term that had more than one primary. */
  get shared(): string[] {
    return [...this.primaries]
      .filter(([, members]) => members.size > 1)
      .map(([term, members]) => `${term}: ${[...members].join(', ')}`);
  }

  #note(log: string): void {
    for (const line of log.split('\n')) {
      if (!line.includes('"state changed"')) continue;
      const { state, term, shard, member } = JSON.parse(line) as LogLine;
      if (state !== 'primary' || member === undefined) continue;
      const key = `${shard}/${term}`;
      const members = this.primaries.get(key) ?? new Set();
      this.primaries.set(key, members.add(member));
    }
  }
}

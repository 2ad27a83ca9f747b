/**
 * Tracks which of this operator's clusters are updating or unhealthy. An automatic upgrade to a new image starts only
 * if no other cluster is, so clusters upgrade one at a time; `apply-now` skips this check. The controller plans and
 * records a cluster's state without an `await` in between, so two concurrent reconciles cannot both start an automatic
 * upgrade.
 */

/**
 * `calm`: healthy and not updating. `excluded`: suspended, being deleted or not formed yet; no other cluster waits for
 * it.
 */
export type UpgradeState = 'calm' | 'updating' | 'unhealthy' | 'excluded';

export class Fleet {
  readonly #states = new Map<string, UpgradeState>();

  record(cluster: string, state: UpgradeState): void {
    this.#states.set(cluster, state);
  }

  forget(cluster: string): void {
    this.#states.delete(cluster);
  }

  /**
   * Returns true if none of `others` is updating or unhealthy. A cluster that this leader has not reconciled yet counts
   * as unhealthy.
   */
  isCalm(others: readonly string[]): boolean {
    return others.every((other) => ['calm', 'excluded'].includes(this.#states.get(other) ?? ''));
  }
}

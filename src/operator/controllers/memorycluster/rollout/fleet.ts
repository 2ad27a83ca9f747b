/**
 * Tracks the last observed state of all clusters of this operator, so that only one cluster at a time upgrades to a new
 * image. The controller plans and records the state without awaiting in between, so two clusters never both see the
 * other as idle.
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

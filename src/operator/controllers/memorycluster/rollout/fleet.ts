/**
 * How all clusters of this operator are, as its leader last saw them, so that only one at a time follows to another
 * image. A plan is made and noted without a wait in between: two clusters never both find the others calm.
 */

/** `aside`: it has no members that serve, by intent or not yet, and nobody waits for it. */
export type Standing = 'calm' | 'updating' | 'unhealthy' | 'aside';

export class Fleet {
  readonly #standings = new Map<string, Standing>();

  note(cluster: string, standing: Standing): void {
    this.#standings.set(cluster, standing);
  }

  forget(cluster: string): void {
    this.#standings.delete(cluster);
  }

  /** Are `others` all calm? One that was not looked at since this operator leads may be anything. */
  isCalm(others: readonly string[]): boolean {
    return others.every((other) => ['calm', 'aside'].includes(this.#standings.get(other) ?? ''));
  }
}

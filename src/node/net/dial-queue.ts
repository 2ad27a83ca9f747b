/**
 * Limits the dials to other shards that run at the same time. A member of a large cluster would otherwise begin
 * hundreds of TLS handshakes, which share its CPU so that all of them miss their timeout.
 */

/** A dial to an unreachable peer holds its place until it times out, so a lower limit would delay the others. */
export const MAX_DIALS = 32;

export class DialQueue {
  #running = 0;
  readonly #waiting: (() => void)[] = [];

  /** Resolves when a dial may start, in the order of the calls. The caller must call {@link leave} after its dial. */
  async enter(): Promise<void> {
    if (this.#running < MAX_DIALS) this.#running++;
    else await new Promise<void>((resolve) => this.#waiting.push(resolve));
  }

  leave(): void {
    const next = this.#waiting.shift();
    if (next === undefined) this.#running--;
    else next();
  }
}

/**
 * Elects one leader among the operator's replicas with a Kubernetes Lease. The Lease lasts 15 s, must be renewed within
 * 10 s, and is tried every 2 s. Updates use optimistic concurrency on resourceVersion.
 *
 * A leader that fails to renew in time has lost, regardless of the Lease's content. Its process must exit, because
 * another replica may already be leading. Expiry is measured on the local clock from the last observed change of the
 * Lease, never from the timestamps in it.
 */
import { jittered } from '#service/retry/backoff.ts';
import type { KubeClient } from '#kube/client.ts';
import { errorCode, isConflict, isNotFound } from '#kube/errors.ts';
import { pathOf } from '#kube/kinds.ts';
import { numberAt, stringAt } from '#kube/object.ts';
import type { KubeObject } from '#kube/object.ts';
import { pause } from '#service/retry/wait.ts';

export interface ElectionOptions {
  readonly client: KubeClient;
  readonly namespace: string;
  readonly name: string;
  /** The unique name of this replica (its pod name). */
  readonly identity: string;
  readonly leaseMs?: number;
  readonly renewMs?: number;
  readonly retryMs?: number;
  readonly onElected: () => void;
  /** Called when leadership is permanently lost. The process must exit. */
  readonly onLost: (reason: string) => void;
  readonly log: { info(fields: object, message: string): void };
  readonly nowWallMs?: () => number;
}

/** Formats a Kubernetes MicroTime: RFC 3339 with microseconds. The API server rejects millisecond precision. */
export function microTime(wallMs: number): string {
  return new Date(wallMs).toISOString().replace('Z', '000Z');
}

export class Election {
  readonly #options: ElectionOptions;
  readonly #leaseMs: number;
  readonly #renewMs: number;
  readonly #retryMs: number;
  /** The request timeout. It can be generous for a busy server, because the watchdog enforces the renewal deadline. */
  readonly #requestMs: number;
  readonly #abort = new AbortController();
  #loop: Promise<void> | null = null;
  #leading = false;
  #lease: KubeObject | null = null;
  /** The last observed resourceVersion of the Lease, and the time when it changed. */
  #seenVersion = '';
  #seenAtMs = 0;
  /** Counts from the start of the last successful renewal, so a slow request cannot extend the leadership. */
  #watchdog: ReturnType<typeof setTimeout> | null = null;

  constructor(options: ElectionOptions) {
    this.#options = options;
    this.#leaseMs = options.leaseMs ?? 15_000;
    this.#renewMs = options.renewMs ?? 10_000;
    this.#retryMs = options.retryMs ?? 2000;
    this.#requestMs = this.#renewMs / 2;
  }

  get leading(): boolean {
    return this.#leading;
  }

  start(): void {
    this.#loop ??= this.#run();
  }

  /** Stops the election and releases the Lease, so that another replica need not wait for it to expire. */
  async stop(): Promise<void> {
    this.#abort.abort();
    await this.#loop;
    if (!this.#leading) return;
    this.#leading = false;
    try {
      await this.#write('', 1);
    } catch (error) {
      this.#options.log.info({ code: errorCode(error) }, 'failed to release the lease');
    }
  }

  async #run(): Promise<void> {
    const { signal } = this.#abort;
    while (!signal.aborted) {
      const askedMs = performance.now();
      const held = await this.#attempt();
      if (held && !signal.aborted) {
        this.#watch(this.#renewMs - (performance.now() - askedMs));
        if (!this.#leading) {
          this.#leading = true;
          this.#options.log.info({ identity: this.#options.identity }, 'elected');
          this.#options.onElected();
        }
      }
      await pause(jittered(this.#retryMs, 0.1), signal);
    }
    if (this.#watchdog !== null) clearTimeout(this.#watchdog);
  }

  #watch(leftMs: number): void {
    if (this.#watchdog !== null) clearTimeout(this.#watchdog);
    this.#watchdog = setTimeout(
      () => this.#lose(`the lease was not renewed for ${this.#renewMs} ms`),
      leftMs,
    );
  }

  #lose(reason: string): void {
    if (!this.#leading) return;
    this.#leading = false;
    this.#abort.abort();
    this.#options.onLost(reason);
  }

  /** Acquires or renews the Lease. Returns false if another replica holds it or the request fails. */
  async #attempt(): Promise<boolean> {
    const { identity } = this.#options;
    try {
      // The leader skips the read: the resourceVersion of its last write detects any other writer.
      if (!this.#leading || this.#lease === null) await this.#read();
      const holder = stringAt(this.#lease, 'spec', 'holderIdentity');
      if (holder !== '' && holder !== identity && !this.#isOver()) {
        this.#lose(`${holder} holds the lease`);
        return false;
      }
      await this.#write(identity, this.#leaseMs / 1000);
      return true;
    } catch (error) {
      // After any error, the next attempt reads the Lease from the server again.
      this.#lease = null;
      const fields = { code: errorCode(error), conflict: isConflict(error) };
      this.#options.log.info(fields, 'failed to acquire or renew the lease');
      return false;
    }
  }

  async #read(): Promise<void> {
    const { client, namespace, name } = this.#options;
    try {
      this.#lease = await client.request<KubeObject>({
        method: 'GET',
        path: pathOf('Lease', namespace, name),
        deadlineMs: this.#requestMs,
      });
    } catch (error) {
      if (!isNotFound(error)) throw error;
      this.#lease = null;
    }
    const version = this.#lease?.metadata.resourceVersion ?? '';
    if (version === this.#seenVersion) return;
    this.#seenVersion = version;
    this.#seenAtMs = performance.now();
  }

  /** Returns whether the holder has not renewed for the duration of the Lease, by the local clock. */
  #isOver(): boolean {
    const seconds = numberAt(this.#lease, 'spec', 'leaseDurationSeconds');
    return performance.now() - this.#seenAtMs > Math.max(seconds * 1000, this.#leaseMs);
  }

  async #write(holderIdentity: string, leaseDurationSeconds: number): Promise<void> {
    const { client, namespace, name } = this.#options;
    const now = microTime((this.#options.nowWallMs ?? Date.now)());
    const held = this.#lease;
    const same = held !== null && stringAt(held, 'spec', 'holderIdentity') === holderIdentity;
    const spec = {
      holderIdentity,
      leaseDurationSeconds,
      renewTime: now,
      acquireTime: same ? stringAt(held, 'spec', 'acquireTime') || now : now,
      leaseTransitions:
        numberAt(held, 'spec', 'leaseTransitions') + (same || held === null ? 0 : 1),
    };
    const body = {
      apiVersion: 'coordination.k8s.io/v1',
      kind: 'Lease',
      metadata: { name, namespace, resourceVersion: held?.metadata.resourceVersion },
      spec,
    };
    this.#lease = await client.request<KubeObject>({
      method: held === null ? 'POST' : 'PUT',
      path: pathOf('Lease', namespace, held === null ? '' : name),
      body,
      deadlineMs: this.#requestMs,
    });
    this.#seenVersion = this.#lease.metadata.resourceVersion ?? '';
    this.#seenAtMs = performance.now();
  }
}

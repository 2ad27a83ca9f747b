/**
 * Sends an operation to the shards until every wanted slot is covered exactly once. Open calls never share a slot, and
 * each response names the slots that it covers. Gossip only suggests where to send a request.
 */
import { SearchError } from '#engine/search/errors.ts';
import { type SearchHost, serves } from './host.ts';
import { type Task, WAIT } from './job.ts';
import { decodeResponse, encodeRequest, type ShardRequest } from './messages.ts';
import { difference, intersection, type SlotSet } from './slot-set.ts';
import type { Call, Transport } from './transport.ts';

export const RETRY_MS = 20;
/** With SOMESHARDS, slots are not requested again after this time. */
const PARTIAL_AFTER_MS = 1000;

/** A shard and the coordinator disagree about an index, because a change of the catalog is still spreading. */
export class CatalogMismatchError extends Error {}

export class FanOut {
  readonly #host: SearchHost;
  readonly #transport: Transport;
  readonly #request: ShardRequest;
  readonly #open = new Map<Call, SlotSet>();
  /** These calls stay open until the end, so that their payloads count toward the memory limit. */
  readonly #answered = new Map<Call, Uint8Array>();
  #uncovered: SlotSet;

  constructor(host: SearchHost, transport: Transport, request: ShardRequest) {
    this.#host = host;
    this.#transport = transport;
    this.#request = request;
    this.#uncovered = request.slots;
  }

  /** Returns the payloads of the responses. */
  *run(allowsMissingShards: boolean): Task<Uint8Array[]> {
    const { clock } = this.#host;
    const giveUpMs = allowsMissingShards ? clock.monotonicMs() + PARTIAL_AFTER_MS : Infinity;
    try {
      for (let retryMs = -Infinity; this.#uncovered.length > 0;) {
        const nowMs = clock.monotonicMs();
        if (nowMs >= giveUpMs && this.#open.size === 0) break;
        if (nowMs >= retryMs && nowMs < giveUpMs) {
          this.#requestUnassigned();
          retryMs = nowMs + RETRY_MS;
        }
        yield WAIT;
        for (const call of this.#open.keys()) this.#collect(call);
      }
      return [...this.#answered.values()];
    } finally {
      for (const call of [...this.#open.keys(), ...this.#answered.keys()])
        this.#transport.close(call);
    }
  }

  #requestUnassigned(): void {
    const { memberId: self, leaderId, ownedSlots, primaries } = this.#host;
    let unassigned = [...this.#open.values()].reduce(difference, this.#uncovered);
    const ownShard = [serves(this.#host, this.#request) ? self : leaderId, ownedSlots] as const;
    for (const [memberId, owned] of [ownShard, ...primaries]) {
      const slots = intersection(unassigned, owned);
      if (slots.length === 0 || memberId === '') continue;
      this.#open.set(
        this.#transport.call(memberId, encodeRequest({ ...this.#request, slots })),
        slots,
      );
      unassigned = difference(unassigned, slots);
    }
  }

  #collect(call: Call): void {
    const { memberId: self, leaderId, primaries } = this.#host;
    const isDeposed =
      call.memberId !== self && call.memberId !== leaderId && !primaries.has(call.memberId);
    if (call.state === 'pending' && !isDeposed) return;
    const response = call.state === 'complete' ? decodeResponse(call.response) : null;
    if (response?.error !== undefined) throw new SearchError(response.error);
    if (response?.isOtherCatalog === true) throw new CatalogMismatchError();
    if (response !== null && response.slots.length > 0) {
      this.#answered.set(call, response.payload);
      this.#uncovered = difference(this.#uncovered, response.slots);
    } else {
      this.#transport.close(call);
    }
    this.#open.delete(call);
  }
}

/**
 * Schedules the dialing of one peer. The backoff is 50 ms to 1 s with jitter, so that a restarted member is found
 * quickly and an absent one costs little.
 */

/** The address of a member. */
export interface PeerTarget {
  readonly name: string;
  readonly shard: string;
  /** Absent until the member has sent a hello. */
  readonly memberId?: string;
  readonly host: string;
  /** The member's last known IP address. It is tried first, and then alternately with the addresses of `host`. */
  readonly address?: string | undefined;
  readonly port: number;
}

const SHORTEST_WAIT_MS = 50;
const LONGEST_WAIT_MS = 1000;

export class Target {
  member: PeerTarget;
  stopped = false;
  readonly #random: () => number;
  readonly #dial: (target: Target) => void;
  #waitMs = SHORTEST_WAIT_MS;
  #timer: NodeJS.Timeout | null = null;
  #dialling = false;
  #attempts = 0;
  #triesAddress = false;

  constructor(member: PeerTarget, random: () => number, dial: (target: Target) => void) {
    this.member = member;
    this.#random = random;
    this.#dial = dial;
  }

  /** Updates the address. Returns false if it changed, in which case the caller should dial the member. */
  moveTo(member: PeerTarget): boolean {
    const { host, address, port } = this.member;
    const same = member.host === host && member.address === address && member.port === port;
    this.member = member;
    if (!same) this.#waitMs = SHORTEST_WAIT_MS;
    return same;
  }

  /** Dials after a short random delay, unless a dial is already scheduled or running. */
  dialSoon(): void {
    if (this.stopped || this.#dialling || this.#timer !== null) return;
    const waitMs = this.#waitMs * (0.5 + this.#random());
    this.#timer = setTimeout(() => {
      this.#timer = null;
      this.#dialling = true;
      this.#dial(this);
    }, waitMs);
  }

  /** Returns the last known IP address on every second call, and null otherwise. */
  seenAt(): string | null {
    this.#triesAddress = !this.#triesAddress;
    return this.#triesAddress ? (this.member.address ?? null) : null;
  }

  /** Picks one of `addresses` in round-robin order, starting with the first. */
  choose(addresses: readonly string[]): string {
    return addresses[this.#attempts++ % addresses.length];
  }

  /** Schedules a retry with backoff after a failed attempt. */
  failed(): void {
    this.#dialling = false;
    this.#waitMs = Math.min(this.#waitMs * 2, LONGEST_WAIT_MS);
    this.dialSoon();
  }

  /** Resets the backoff once a link is up, regardless of which side dialed. */
  reached(): void {
    this.#dialling = false;
    this.#waitMs = SHORTEST_WAIT_MS;
    this.#attempts = 0;
    this.#triesAddress = false;
    if (this.#timer !== null) clearTimeout(this.#timer);
    this.#timer = null;
  }

  stop(): void {
    this.stopped = true;
    this.reached();
  }
}

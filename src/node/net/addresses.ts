/**
 * Resolves the host names of peers without delaying elections. A name is resolved only when a connection to the peer is
 * opened, and the last working address is used if DNS is slow or unavailable.
 *
 * DNS is queried directly first (c-ares), because a call to the system resolver occupies one of the few threads in
 * Node's pool, which also write the log. The system resolver handles names that DNS does not know (/etc/hosts, short
 * names), one at a time.
 */
import { Resolver, lookup } from 'node:dns/promises';
import { isIP } from 'node:net';

export interface AddressesOptions {
  /** The longest wait for DNS if a working address is already known. Default 300. */
  readonly dnsTimeoutMs?: number;
  /** Replaces the DNS lookup in tests. */
  readonly ask?: (host: string) => Promise<string>;
}

export class Addresses {
  readonly #dnsTimeoutMs: number;
  readonly #ask: (host: string) => Promise<string>;
  readonly #lastGood = new Map<string, string>();

  constructor(options: AddressesOptions = {}) {
    this.#dnsTimeoutMs = options.dnsTimeoutMs ?? 300;
    this.#ask = options.ask ?? askDns;
  }

  /**
   * Returns the addresses to try for `host`: the current DNS result, then the last working address. Rejects with the
   * resolver's error, such as `ENOTFOUND`, if there is neither.
   */
  async resolve(host: string): Promise<string[]> {
    if (isIP(host) !== 0) return [host];
    const known = this.#lastGood.get(host);
    if (known === undefined) return [await this.#ask(host)];
    const fresh = await withTimeout(this.#ask(host), this.#dnsTimeoutMs);
    return fresh === null || fresh === known ? [known] : [fresh, known];
  }

  /** Remembers that `host` was reached at `address`. */
  worked(host: string, address: string): void {
    if (isIP(host) === 0) this.#lastGood.set(host, address);
  }

  /** Forgets every name not in `hosts`. */
  keepOnly(hosts: ReadonlySet<string>): void {
    for (const host of this.#lastGood.keys()) if (!hosts.has(host)) this.#lastGood.delete(host);
  }
}

/** Returns the result of `promise`, or null if it rejects or takes longer than `dnsTimeoutMs`. */
async function withTimeout(promise: Promise<string>, dnsTimeoutMs: number): Promise<string | null> {
  let timer: NodeJS.Timeout | undefined;
  const late = new Promise<null>((resolve) => {
    timer = setTimeout(() => resolve(null), dnsTimeoutMs);
  });
  const result = await Promise.race([promise.catch(() => null), late]);
  clearTimeout(timer);
  return result;
}

const resolver = new Resolver({ timeout: 500, tries: 2 });
let systemResolver: Promise<unknown> = Promise.resolve();

async function askDns(host: string): Promise<string> {
  if (host !== 'localhost') {
    for (const ask of [() => resolver.resolve4(host), () => resolver.resolve6(host)]) {
      const found = await ask().catch(() => []);
      if (found.length > 0) return found[0];
    }
  }
  const turn = systemResolver.then(() => lookup(host));
  systemResolver = turn.catch(() => undefined);
  return (await turn).address;
}

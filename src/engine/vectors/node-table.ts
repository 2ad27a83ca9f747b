/** Finds nodes by the 64-bit hash of their vector. Linear hashing adds one bucket at a time, so no insert is slow. */
import { PagedArray } from './paged-array.ts';

function lowHalf(hash: bigint): number {
  return Number(BigInt.asIntN(32, hash));
}

export class NodeTable {
  readonly #buckets = new PagedArray();
  readonly #next = new PagedArray();
  readonly #low = new PagedArray();
  readonly #high = new PagedArray();
  #bucketCount = 2;

  /** Returns 0 if no node has this hash. */
  find(hash: bigint): number {
    const low = lowHalf(hash);
    let node = this.#buckets.get(this.#bucketOf(low));
    while (node !== 0 && (this.#low.get(node) !== low || this.hashOf(node) !== hash))
      node = this.#next.get(node);
    return node;
  }

  /** Returns 0 if the node is not in the table. */
  hashOf(node: number): bigint {
    return (BigInt(this.#high.get(node)) << 32n) | BigInt(this.#low.get(node) >>> 0);
  }

  add(node: number, hash: bigint): void {
    if (node > this.#bucketCount) this.#addBucket();
    this.#low.set(node, lowHalf(hash));
    this.#high.set(node, Number(hash >> 32n));
    this.#prepend(node);
  }

  /** Does nothing if the node is not in the table. */
  remove(node: number): void {
    const bucket = this.#bucketOf(this.#low.get(node));
    let previous = 0;
    for (let at = this.#buckets.get(bucket); at !== node; at = this.#next.get(at)) {
      if (at === 0) return;
      previous = at;
    }
    if (previous === 0) this.#buckets.set(bucket, this.#next.get(node));
    else this.#next.set(previous, this.#next.get(node));
    this.#low.set(node, 0);
    this.#high.set(node, 0);
  }

  #bucketOf(low: number): number {
    const mask = -1 >>> Math.clz32(this.#bucketCount - 1);
    return (low & mask) < this.#bucketCount ? low & mask : low & (mask >>> 1);
  }

  #prepend(node: number): void {
    const bucket = this.#bucketOf(this.#low.get(node));
    this.#next.set(node, this.#buckets.get(bucket));
    this.#buckets.set(bucket, node);
  }

  #addBucket(): void {
    const split = this.#bucketOf(this.#bucketCount);
    let node = this.#buckets.get(split);
    this.#buckets.set(split, 0);
    this.#bucketCount++;
    while (node !== 0) {
      const next = this.#next.get(node);
      this.#prepend(node);
      node = next;
    }
  }
}

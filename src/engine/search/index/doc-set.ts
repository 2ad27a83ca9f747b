/** A set of document numbers in insertion order. A small set costs nothing per document of the index. */
const MAX_SMALL = 512;

export class DocSet {
  size = 0;
  #docs: Int32Array = new Int32Array(16);
  #members: Set<number> | Int32Array = new Set();

  at(position: number): number {
    return this.#docs[position];
  }

  has(doc: number): boolean {
    const members = this.#members;
    if (members instanceof Set) return members.has(doc);
    return doc >>> 5 < members.length && (members[doc >>> 5] & (1 << doc)) !== 0;
  }

  add(doc: number): void {
    if (this.has(doc)) return;
    this.#docs = withLength(this.#docs, this.size + 1);
    this.#docs[this.size++] = doc;
    if (this.#members instanceof Set && this.size <= MAX_SMALL) this.#members.add(doc);
    else this.bitmap(doc + 1)[doc >>> 5] |= 1 << doc;
  }

  /** Returns the set as a bitmap that covers at least the documents below `end`. */
  bitmap(end: number): Int32Array {
    let members = this.#members;
    if (members instanceof Set) {
      const docs = [...members];
      members = new Int32Array((Math.max(end, ...docs) >>> 5) + 1);
      for (const doc of docs) members[doc >>> 5] |= 1 << doc;
    }
    this.#members = withLength(members, (end >>> 5) + 1);
    return this.#members;
  }
}

function withLength(array: Int32Array, minLength: number): Int32Array {
  if (array.length >= minLength) return array;
  const grown = new Int32Array(Math.max(minLength, array.length * 2));
  grown.set(array);
  return grown;
}

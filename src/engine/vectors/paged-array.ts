/** An array and a stack of 32-bit integers that are stored outside the JavaScript heap and grow without copying. */

const PAGE_SHIFT = 11;
const PAGE_LENGTH = 1 << PAGE_SHIFT;

export class PagedArray {
  readonly #pages: (Int32Array | null)[] = [];

  /** Returns 0 for an element that was never set. */
  get(index: number): number {
    const number = index >>> PAGE_SHIFT;
    const page = number < this.#pages.length ? this.#pages[number] : null;
    return page === null ? 0 : page[index & (PAGE_LENGTH - 1)];
  }

  set(index: number, value: number): void {
    if (value === 0 && this.get(index) === 0) return;
    const number = index >>> PAGE_SHIFT;
    while (this.#pages.length <= number) this.#pages.push(null);
    const page = (this.#pages[number] ??= new Int32Array(PAGE_LENGTH));
    page[index & (PAGE_LENGTH - 1)] = value;
  }
}

export class PagedStack extends PagedArray {
  length = 0;

  push(value: number): void {
    this.set(this.length++, value);
  }

  /** Returns 0 if the stack is empty. */
  pop(): number {
    return this.length === 0 ? 0 : this.get(--this.length);
  }
}

/** Writes operations to a file, one on each line, and passes that file to the checker in `go/check`. */
import { createWriteStream, readFileSync, rmSync, type WriteStream } from 'node:fs';
import { finished } from 'node:stream/promises';
import { run } from '../machine/run.ts';

export interface Entry {
  readonly object: string;
  readonly client: number;
  readonly name: string;
  readonly args: readonly number[];
  /** Null if the client got no reply. */
  readonly result: readonly number[] | null;
  readonly startUs: number;
  readonly endUs: number;
}

export interface Linearizability {
  readonly objects: number;
  readonly operations: number;
  /** The objects whose history is not linearizable. */
  readonly illegal: readonly string[];
  /** The objects for which the checker ran out of time. */
  readonly undecided: readonly string[];
  /** Porcupine's HTML page for the first illegal object; '' if there is none. */
  readonly picture: string;
}

export class History {
  readonly #path: string;
  readonly #file: WriteStream;

  constructor(path: string) {
    this.#path = path;
    this.#file = createWriteStream(path);
  }

  add(entry: Entry): void {
    this.#file.write(`${JSON.stringify(entry)}\n`);
  }

  /** Closes the file. */
  async check(checker: string): Promise<Linearizability> {
    await finished(this.#file.end());
    const page = `${this.#path}.html`;
    const decision = JSON.parse(await run(checker, this.#path, page)) as Linearizability;
    const picture = decision.illegal.length > 0 ? readFileSync(page, 'utf8') : '';
    rmSync(page, { force: true });
    return { ...decision, picture };
  }
}

/** A simulated following shard, with synchronous requests for tests. */
import { fromLatin1 } from '#base/bytes.ts';
import { FollowingRefusal } from '#storage/following/refusals.ts';
import { UnitWriter } from '#storage/following/unit.ts';
import type { Operation } from '#node/shard/following/requests.ts';
import { ask, pass } from '../clients/ask.ts';
import type { Reply } from '../clients/client.ts';
import { SimShard } from '../parts/shard.ts';
import type { ShardOptions } from '../parts/shard-options.ts';

const PATIENCE_MS = 5000;

/** Encodes commands, each given as its words or as a line with spaces between them. */
export function commands(...lines: (string | readonly string[])[]): UnitWriter {
  const writer = new UnitWriter();
  for (const line of lines) {
    const words = typeof line === 'string' ? line.split(' ') : line;
    const bulks = words.map((word) => `$${word.length}\r\n${word}\r\n`).join('');
    writer.addCommands(0, fromLatin1(`*${words.length}\r\n${bulks}`));
  }
  return writer;
}

export function unitAt(expectedOffset: number, items: UnitWriter, stream = 'a'): Uint8Array {
  const reached = { offset: expectedOffset + 1, timeMs: 1, detail: '' };
  return items.finish({ epoch: 1, stream, expectedOffset, reached });
}

export class Target {
  readonly shard: SimShard;
  #offset = 0;

  constructor(options: ShardOptions) {
    this.shard = new SimShard({ clusterMode: false, ...options });
    this.shard.ready();
    pass(this.shard, 1000);
  }

  /** Returns the result once it is committed, or the code and message of the refusal. */
  request<T>(operation: Operation<T>): T | string {
    const { shard } = this;
    const results: (T | FollowingRefusal)[] = [];
    shard.ask(shard.ready(), (member) =>
      member.followingRequests.run(operation, (one) => results.push(one)),
    );
    if (!shard.world.runUntilDone(() => results.length > 0, PATIENCE_MS)) return 'no response';
    const [result] = results;
    return result instanceof FollowingRefusal ? `${result.code}: ${result.message}` : result;
  }

  demote(): this {
    this.request((shard) => shard.demote({ epoch: 1, positions: {} }));
    return this;
  }

  /** Sends the next unit. Returns 'OK' or the refusal. */
  apply(items: UnitWriter): string {
    return this.request((shard) => {
      shard.apply(unitAt(this.#offset, items));
      this.#offset++;
      return 'OK';
    });
  }

  /** Sends commands on a new connection, and returns the last reply. */
  call(...lines: string[]): Reply | undefined {
    const client = this.shard.connect(this.shard.ready());
    return lines.map((line) => ask(this.shard, client, ...line.split(' '))).at(-1);
  }
}

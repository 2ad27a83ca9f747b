/** A seeded workload whose phases change the type and the size of its values, and the indexes over them. */
import { Prng } from '#base/prng.ts';
import type { Word } from './raw-client.ts';

const KIB = 1024;
const MIB = 1024 * KIB;
const FILLER = 'x'.repeat(6 * MIB);
const SCHEMAS = [
  'ON HASH PREFIX 1 hash: SCHEMA text TEXT tag TAG number NUMERIC SORTABLE',
  'ON HASH PREFIX 1 text: SCHEMA text TEXT',
  'ON JSON PREFIX 1 json: SCHEMA $.text AS text TEXT',
];

type Write = (key: string, random: Prng) => Word[];

function times<T>(length: number, make: () => T): T[] {
  return Array.from({ length }, make);
}

/** Words that hardly repeat need the most memory in an index. */
function words(count: number, random: Prng): string {
  return times(count, () => random.uint32().toString(36)).join(' ');
}

/** Returns a text whose length is distributed evenly over the powers of two between the bounds. */
function sized(minBytes: number, maxBytes: number, random: Prng): string {
  return FILLER.slice(0, minBytes * (maxBytes / minBytes) ** (random.below(1000) / 1000));
}

/** By the prefix of their keys. */
const WRITES: Readonly<Record<string, Write>> = {
  small: (key, random) => ['SET', key, sized(100, 2 * KIB, random)],
  page: (key) => ['SET', key, FILLER.slice(0, 50_000)],
  medium: (key, random) => ['SET', key, sized(4 * KIB, 256 * KIB, random)],
  large: (key, random) => ['SET', key, sized(256 * KIB, 6 * MIB, random)],
  hash: (key, random) => {
    const indexed = ['text', words(10, random), 'tag', words(1, random), 'number', random.uint32()];
    return ['HSET', key, ...indexed, 'rest', FILLER.slice(0, 300)];
  },
  text: (key, random) => ['HSET', key, 'text', words(4000, random)],
  json: (key, random) => {
    const document = { text: words(20, random), rest: sized(200, 20 * KIB, random) };
    return ['JSON.SET', key, '$', JSON.stringify(document)];
  },
  list: (key, random) => ['RPUSH', key, ...times(50, () => sized(20, 4 * KIB, random))],
  set: (key, random) => ['SADD', key, ...times(300, () => words(12, random))],
  zset: (key, random) => [
    'ZADD',
    key,
    ...times(300, () => [random.below(1000), words(12, random)]).flat(),
  ],
  stream: (key, random) => ['XADD', key, '*', 'field', sized(KIB, 30 * KIB, random)],
};

export class ShiftingLoad {
  /** The type of the current phase. */
  kind = '';
  /** Separate from the writes, whose number depends on the machine's speed. */
  readonly #phases: Prng;
  readonly #random: Prng;
  /** For each type, the number of keys that were written. */
  readonly #counts = new Map<string, number>();

  constructor(seed: number) {
    this.#phases = new Prng(seed);
    this.#random = new Prng(seed + 1);
  }

  /** Begins a phase. Returns the commands that create or drop an index for it. */
  shift(): Word[][] {
    const random = this.#phases;
    const kinds = Object.keys(WRITES);
    this.kind = kinds[random.below(kinds.length)];
    return SCHEMAS.flatMap((schema, at): Word[][] => {
      if (random.chance(0.1)) return [['FT.DROPINDEX', `index${at}`]];
      const isWanted = schema.includes(` ${this.kind}: `) && random.chance(0.8);
      return isWanted ? [['FT.CREATE', `index${at}`, ...schema.split(' ')]] : [];
    });
  }

  /** Returns a write of the current phase. One in ten changes an earlier key. */
  write(): Word[] {
    const random = this.#random;
    const count = this.#counts.get(this.kind) ?? 0;
    const isNew = count === 0 || random.chance(0.9);
    if (isNew) this.#counts.set(this.kind, count + 1);
    return WRITES[this.kind](`${this.kind}:${isNew ? count : random.below(count)}`, random);
  }

  /** Returns a script call that deletes a random part of the keys, which leaves holes in all memory. */
  deletion(cursor: string): Word[] {
    const script = `local page = redis.call('SCAN', ARGV[1], 'COUNT', 1000)
      for _, key in ipairs(page[2]) do
        if tonumber(redis.sha1hex(key .. ARGV[2]):sub(1, 2), 16) < 160 then redis.call('UNLINK', key) end
      end
      return tonumber(page[1])`;
    return ['EVAL', script, 0, cursor, this.#random.uint32()];
  }
}

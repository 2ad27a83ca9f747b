/** Compares random changes to a document with a model, on the primary and in every kind of copy. */
import { assert, describe, expect, test } from 'vitest';
import { ByteWriter, text, utf8 } from '#base/bytes.ts';
import { Prng } from '#base/prng.ts';
import { SLOT_COUNT } from '#base/slot.ts';
import { seeds } from '#base/testing/seeds.ts';
import { Engine } from '#engine/commands/testing/engine.ts';
import { HEADER_PAGE, readHeader } from '#storage/json/document/pages.ts';
import { parsePath } from '#storage/json/path/parser.ts';
import {
  isObject,
  type Json,
  type JsonObject,
  pick,
  randomJson,
} from '#storage/json/testing/random-json.ts';
import { type Match, randomPath } from '#storage/json/testing/random-path.ts';
import type { Keyspace } from '#storage/keyspace/keyspace.ts';
import { Driver } from '#storage/keyspace/testing/driver.ts';
import { jsonType } from '#storage/keyspace/types/json/declaration.ts';
import { FileMaker, load } from '#storage/snapshot/testing/file.ts';

const KEY = utf8('k');
const REMOVED = 'removed by the model';

function textIn(keyspace: Keyspace): string {
  keyspace.find(KEY, 0, 1);
  return text(keyspace.apiOf(jsonType).textsAt(keyspace.found, parsePath('$'))[0]);
}

function swept(value: Json): Json {
  if (Array.isArray(value)) return value.filter((child) => child !== REMOVED).map(swept);
  if (!isObject(value)) return value;
  const kept = Object.entries(value).filter(([, child]) => child !== REMOVED);
  return Object.fromEntries(kept.map(([name, child]) => [name, swept(child)]));
}

function merged(target: Json | undefined, patch: Json): Json {
  if (!isObject(patch)) return patch;
  const result: JsonObject = isObject(target) ? { ...target } : {};
  for (const [name, change] of Object.entries(patch)) {
    result[name] = change === null ? REMOVED : merged(result[name], change);
  }
  return result;
}

/** A command's name and its arguments after the key, and its effect on one match. */
type Operation = readonly [words: readonly string[], update: (value: Json) => Json];

function randomOperation(random: Prng, path: string, operand: Json): Operation {
  const json = JSON.stringify(operand);
  const name = `m${random.below(300)}`;
  const index = random.below(300);
  const onArray = (change: (array: Json[]) => Json) => (value: Json) =>
    Array.isArray(value) ? change(value) : value;
  return pick<Operation>(random, [
    [['SET', path, json, 'XX'], () => operand],
    [
      ['SET', `${path}.${name}`, json],
      (old) => (isObject(old) ? { ...old, [name]: operand } : old),
    ],
    [['DEL', path], () => REMOVED],
    [['NUMINCRBY', path, '99'], (old) => (typeof old === 'number' ? old + 99 : old)],
    [['TOGGLE', path], (old) => (typeof old === 'boolean' ? !old : old)],
    [
      ['STRAPPEND', path, JSON.stringify(json)],
      (old) => (typeof old === 'string' ? old + json : old),
    ],
    [['ARRAPPEND', path, json, '1'], onArray((array) => [...array, operand, 1])],
    [['ARRINSERT', path, '0', json], onArray((array) => [operand, ...array])],
    [
      ['ARRPOP', path, `${index}`],
      onArray((array) => array.toSpliced(Math.min(index, array.length - 1), 1)),
    ],
    [['ARRTRIM', path, `${index}`, '-2'], onArray((array) => array.slice(index, -1))],
  ]);
}

/** Updates each match once, inner matches first. */
function updated(root: Json, matches: readonly Match[], update: Operation[1]): Json {
  const keysOf = new Map<Json, Set<Match['key']>>();
  for (const { parent, key } of matches)
    keysOf.set(parent, (keysOf.get(parent) ?? new Set()).add(key));
  const visit = (parent: Json): Json => {
    const child = (value: Json, key: Match['key']): Json =>
      keysOf.get(parent)?.has(key) === true ? update(visit(value)) : visit(value);
    if (Array.isArray(parent)) return parent.map(child);
    if (!isObject(parent)) return parent;
    return Object.fromEntries(
      Object.entries(parent).map(([name, value]) => [name, child(value, name)]),
    );
  };
  return visit(root);
}

class Run {
  readonly engine = new Engine();
  readonly keyspace = this.engine.keyspace;
  model: Json = {};
  readonly #random: Prng;

  constructor(seed: number) {
    this.#random = new Prng(seed);
    this.#send('SET', '$', '{}');
    for (const name of 'abc') this.#merge(name);
  }

  change(): void {
    const random = this.#random;
    const { path, matches } = randomPath(random, this.model);
    if (path === '$' || random.chance(0.15)) {
      this.#merge(pick(random, ['a', 'b', 'c']));
    } else {
      const size = matches.length > 3 ? 2 : pick(random, [1, 5, 100, 600]);
      const [[name, ...rest], update] = randomOperation(random, path, randomJson(random, size));
      this.#send(name, ...rest);
      this.model = swept(updated(this.model, matches, update));
    }
    assert.equal(textIn(this.keyspace), JSON.stringify(this.model));
  }

  #merge(name: string): void {
    const patch = { [name]: randomJson(this.#random, 800) };
    this.#send('MERGE', '$', JSON.stringify(patch));
    this.model = swept(merged(this.model, patch));
  }

  #send(name: string, ...rest: string[]): void {
    assert.notMatch(this.engine.call(`JSON.${name}`, KEY, ...rest.map(utf8)), /^-/);
  }
}

describe.each(seeds(3))('seed %i', (seed) => {
  test('a replica has the same document, and no page is leaked', () => {
    const run = new Run(seed);
    const { engine, keyspace } = run;
    for (let step = 0; step < 150; step++) run.change();
    expect(engine.replica().digest()).toBe(keyspace.digest());
    // JSON.CLEAR skips an object that deletions have emptied, which keeps its directory page.
    engine.call('JSON.SET', KEY, '$.last', '0');
    engine.call('JSON.CLEAR', KEY);
    expect(textIn(keyspace)).toBe('{}');
    const pages = keyspace.apiOf(jsonType).pagesOf(keyspace.found);
    const { lastPage, storedBytes } = readHeader(pages);
    expect(storedBytes).toBe(2);
    for (let id = HEADER_PAGE + 1; id <= lastPage; id++) expect(pages.page(id)).toHaveLength(0);
  });

  test('undo restores the pages', () => {
    const run = new Run(seed + 100);
    const { keyspace } = run;
    for (let batch = 1; batch <= 12; batch++) {
      run.change();
      const { model } = run;
      const digest = keyspace.digest();
      keyspace.openBatch = batch + 1;
      keyspace.committed(batch);
      for (let step = 0; step < 5; step++) run.change();
      if (batch % 3 === 0) run.engine.call('JSON.SET', KEY, '$', '1');
      expect(keyspace.undo(batch)).toBe(true);
      expect(keyspace.digest()).toBe(digest);
      run.model = model;
    }
  });

  test('a snapshot has the document as it was when the scan began', () => {
    const run = new Run(seed + 200);
    for (let round = 0; round < 3; round++) {
      const before = JSON.stringify(run.model);
      const maker = new FileMaker();
      maker.writer.begin(run.keyspace);
      run.engine.call('JSON.MERGE', KEY, '$', '{"touched":1}');
      run.engine.call('JSON.DEL', KEY, '$.touched');
      for (let step = 0; !maker.writer.step(step < 15 ? 2 : 1000); step++)
        if (step < 15) run.change();
      expect(textIn(load(maker.bytes).driver.keyspace)).toBe(before);
    }
  });

  test('a slot copy follows the changes', () => {
    const run = new Run(seed + 300);
    const { effects } = run.keyspace;
    for (let round = 0; round < 5; round++) {
      const out = new ByteWriter();
      const copy = run.keyspace.copySlots(0, SLOT_COUNT - 1, out);
      for (let isDone = false; !isDone;) {
        isDone = copy.step(500);
        effects.clear();
        run.change();
        copy.forward(effects.bytes, 0, effects.length);
      }
      const { keyspace } = new Driver('replica', [7, 8]);
      keyspace.apply(out.bytes, 0, out.length);
      expect(keyspace.digest()).toBe(run.keyspace.digest());
    }
  });
});

// The fixed seed makes one command plan two conflicting patches for a page.
describe.each([...seeds(3), 680_722_980])('damage with seed %i', (seed) => {
  test('commands reply even if the log has damaged the pages', () => {
    const random = new Prng(seed);
    const { engine, keyspace, model } = new Run(seed + 400);
    const documents = keyspace.apiOf(jsonType);
    engine.call('COPY', KEY, '{k}intact');
    for (let round = 0; round < 150; round++) {
      engine.call('COPY', '{k}intact', KEY, 'REPLACE');
      keyspace.find(KEY, 0, 1);
      const pages = documents.pagesOf(keyspace.found);
      const page = random.below(readHeader(pages).lastPage + 1);
      const { length } = pages.page(page);
      const start = random.below(Math.min(length, 12) + 1);
      const bytes = Uint8Array.of(pick(random, [1, 2, 0x22, 0x2c, 0x5b, 0x7d, 0x83, 0xff]));
      documents.patch(KEY, 0, 1, {
        page,
        start,
        end: pick(random, [Math.min(start + 1, length), length]),
        bytes,
      });
      const [[name, ...rest]] = randomOperation(random, randomPath(random, model).path, [1]);
      expect(engine.call(`JSON.${name}`, KEY, ...rest.map(utf8))).not.toBe('');
      expect(engine.call(pick(random, ['DUMP', 'JSON.RESP']), KEY)).not.toBe('');
    }
    expect(engine.replica().digest()).toBe(keyspace.digest());
  });
});

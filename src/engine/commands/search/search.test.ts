import { expect, test } from 'vitest';
import { OPEN_USER, TestHost } from '#node/session/testing/host.ts';

const CREATE = 'FT.CREATE docs PREFIX 1 doc: SCHEMA n NUMERIC';
const OK = '+OK\r\n';

function start(accessString = 'on ~* +@all') {
  const host = new TestHost([OPEN_USER, { ...OPEN_USER, name: 'app', accessString }]);
  const client = host.connect();
  const send = (line: string) => {
    const early = client.send(...line.split(' '));
    while (client.session.blocked) host.turn();
    client.session.resume();
    return early + client.connection.take();
  };
  expect(send(CREATE)).toBe(OK);
  send('HSET doc:1 n 1');
  return { host, send };
}

test.each([
  ['~doc:* +@search', true],
  ['%R~d* +@read', true],
  ['%R~* +ft.search', true],
  ['~[a-e]?c* +ft.search|docs', true],
  ['~doc:1* +@all', false],
  ['~doc: +@all', false],
  ['~doc[:* +@all', false],
  ['%W~doc:* +@all', false],
  ['~other:* +@all (~doc:* +get)', false],
])('a user with %s may search: %s', (rules, isAllowed) => {
  const { send, host } = start(`on ${rules}`);
  expect(send('AUTH app any')).toBe(OK);
  expect(send('FT.SEARCH docs * NOCONTENT')).toContain(isAllowed ? 'doc:1' : '-NOPERM');
  expect(host.serving.aclLog.denied.key).toBe(isAllowed ? 0 : 1);
});

test('a user can neither see nor change an index on other keys, nor delete keys that it only reads', () => {
  const { send } = start('on %R~own:* +@all');
  send('FT.ALIASADD live docs');
  send('AUTH app any');
  expect(send('FT.CREATE own PREFIX 1 own: SCHEMA n TAG')).toBe(OK);
  expect(send('FT._LIST')).toBe('*1\r\n$3\r\nown\r\n');
  for (const line of [
    'FT.INFO live',
    'FT.DROPINDEX docs',
    'FT.ALIASDEL live',
    'FT.ALIASUPDATE live own',
    'FT.CREATE all SCHEMA n TAG',
    'FT.DROPINDEX own DD',
    'FT.ALTER own SCHEMA ADD v VECTOR FLAT 6 TYPE FLOAT32 DIM 2 DISTANCE_METRIC L2',
  ]) {
    expect([line, send(line)]).toEqual([line, expect.stringMatching(/^-NOPERM/)]);
  }
});

test.each([
  ['FT.CREATE x SCHEMA a TAG a TEXT', 'Duplicate field'],
  ['FT.CREATE x SCHEMA a DATE', 'expected TAG or NUMERIC or TEXT or GEO'],
  ['FT.CREATE x SCHEMA a GEOSHAPE', 'must be FLAT'],
  ['FT.CREATE x SKIPINITIALSCAN SCHEMA a TAG', 'unsupported argument'],
  ['FT.CREATE x FILTER @a+ SCHEMA a TAG', 'Syntax error'],
  ['FT.CREATE x PREFIX 3 a', 'missing value for PREFIX'],
  ['FT.CREATE x ON JSON SCHEMA $[ TAG', 'invalid JSON path'],
  ['FT.CREATE x SCHEMA v VECTOR FLAT 4 DIM 32769 DISTANCE_METRIC L2', 'from 1 to 32768'],
  ['FT.CREATE x SCHEMA v VECTOR HNSW 2 DIM 2', 'DISTANCE_METRIC'],
  ['FT.ALTER docs SCHEMA ADD n TAG', 'Duplicate field'],
  ['FT.ALIASADD docs docs', 'an index with this name exists'],
  ['FT.ALIASDEL docs', 'Alias does not exist'],
  ['FT.DROPINDEX docs NOW', 'unsupported argument'],
  ['FT.DROPINDEX x', '-Unknown index name\r\n'],
])('%s is refused and changes nothing', (line, error) => {
  const { send, host } = start();
  const before = host.keyspace.digest();
  expect(send(line)).toContain(error);
  expect(host.keyspace.digest()).toBe(before);
});

test('FT.ALTER indexes the new fields of existing keys', () => {
  const { send } = start();
  send('HSET doc:2 title lamp weight 7');
  expect(send('FT.ALTER docs SCHEMA ADD title TEXT weight NUMERIC')).toBe(OK);
  expect(send('FT.SEARCH docs @title:lamp')).toContain('doc:2');
  expect(send('FT.INFO docs')).toContain('+num_docs\r\n:2\r\n');
});

test('FT.INFO has its fields at the positions that node-redis 4 reads', () => {
  const { send } = start();
  send('FT.CREATE words STOPWORDS 1 the SCHEMA n NUMERIC');
  const names = [...send('FT.INFO words').matchAll(/^\+(.*)\r$/gm)].map(([, name]) => name);
  const expected =
    `index_name index_options index_definition key_type prefixes default_score attributes num_docs
    max_doc_id num_terms num_records inverted_sz_mb vector_index_sz_mb total_inverted_index_blocks offset_vectors_sz_mb
    doc_table_size_mb sortable_values_size_mb key_table_size_mb records_per_doc_avg bytes_per_record_avg
    offsets_per_term_avg offset_bits_per_record_avg hash_indexing_failures indexing percent_indexed gc_stats
    bytes_collected total_ms_run total_cycles average_cycle_time_ms last_run_time_ms gc_numeric_trees_missed
    gc_blocks_denied cursor_stats global_idle global_total index_capacity index_total stopwords_list`.split(
      /\s+/,
    );
  expect(names.slice(0, expected.length)).toEqual(expected);
  expect(send('FT.INFO docs')).toContain('NUMERIC\r\n+num_docs\r\n:1\r\n');
});

test('a search in a transaction sees the writes before it', () => {
  const { send } = start();
  for (const line of ['MULTI', 'HSET doc:2 n 2', 'FT.SEARCH docs * LIMIT 0 0']) send(line);
  expect(send('EXEC')).toBe('*2\r\n:1\r\n*1\r\n:2\r\n');
});

test('FT.INFO in a transaction counts the writes before it', () => {
  const { send } = start();
  for (const line of ['MULTI', 'HSET doc:2 n 2', 'FT.INFO docs']) send(line);
  expect(send('EXEC')).toContain('+num_docs\r\n:2\r\n');
});

test('a flush drops the indexes only in standalone mode, and a rollback restores them', () => {
  const { send, host } = start();
  send('FLUSHALL');
  expect(send('FT._LIST')).toContain('docs');
  host.clusterMode = false;
  const savepoint = host.keyspace.newSavepoint();
  savepoint.set();
  host.search.dropAll();
  savepoint.rollBack();
  savepoint.forget();
  expect(send('FT._LIST')).toContain('docs');
  send('FLUSHDB');
  expect(send('FT._LIST')).toBe('*0\r\n');
});

test('a transaction may use an uncommitted catalog, and its reply waits for the commit', () => {
  const { host } = start();
  host.durable = true;
  host.connect().send(...'FT.CREATE new SCHEMA n TAG'.split(' '));
  host.search.run();
  expect(host.keyspace.indexCatalog.uncommittedBatch).toBeGreaterThan(0);
  const client = host.connect();
  client.send('MULTI');
  client.send('FT._LIST');
  expect(client.send('EXEC')).toBe('');
  expect(client.session.pendingBatch).toBe(host.keyspace.indexCatalog.uncommittedBatch);
  host.commit();
  expect(client.connection.take()).toContain('new');
});

test.each(['usb\\-c', 'a\\.b\\@c', 'plain'])(
  'the word %s matches the same in PARAMS as in the query',
  (word) => {
    const { send } = start();
    send('FT.CREATE words PREFIX 1 word: SCHEMA t TEXT');
    send(`HSET word:1 t ${word}`);
    for (const query of [`@t:${word}`, '@t:$p', '@t:$p*'])
      expect(send(`FT.SEARCH words ${query} PARAMS 2 p ${word} DIALECT 2`)).toContain('word:1');
  },
);

/** Tests the options that change the meaning of a query or the form of its results. */
import { expect, test } from 'vitest';
import { fromLatin1, latin1, utf8 } from '#base/bytes.ts';
import { IndexHarness } from './testing/index-harness.ts';

const bytes = (text: string) => latin1(utf8(text));

function texts(definition: string, ...values: string[]) {
  const harness = new IndexHarness(definition);
  for (const [i, t] of values.entries()) harness.put(`d${i}`, { t: bytes(t) });
  return harness;
}

test('DIALECT 1 applies a field, a negation and a union to consecutive words, and other queries keep dialect 2', () => {
  const harness = new IndexHarness('SCHEMA a TEXT b TEXT');
  harness.put('both', { a: 'wool socks', b: 'red' });
  harness.put('split', { a: 'wool', b: 'socks' });
  harness.put('other', { a: 'hat', b: 'red' });
  const meanings = (query: string) =>
    ['', 'DIALECT 1'].map((dialect) => harness.keys(query, dialect).sort());
  expect(meanings('@a:wool socks')).toEqual([['both', 'split'], ['both']]);
  expect(meanings('-wool red')).toEqual([['other'], ['other', 'split']]);
  expect(meanings('wool socks | "hat" red')).toEqual([
    ['both', 'other', 'split'],
    ['both', 'other'],
  ]);
  expect(meanings('@a:wool @b:red')).toEqual([['both'], ['both']]);
  for (const unclear of ['-@a:hat @b:red', '@a:hat | @b:socks', '~hat | red', '@a:wool so*'])
    expect(() => harness.keys(unclear, 'DIALECT 1')).toThrow(/in DIALECT 1, put .* in parentheses/);
});

test('from DIALECT 3 on, a JSON path returns all its matches, but expressions read the first', () => {
  const harness = new IndexHarness('ON JSON SCHEMA $.s[*] AS s TAG $.n AS n NUMERIC');
  harness.putJson('p', { s: ['s', 'm'], n: 2 });
  expect(harness.search('*', 'RETURN 2 s n')).toEqual([1, 'p', ['s', 's', 'n', '2']]);
  expect(harness.search('*', 'RETURN 3 s n $.no DIALECT 3')).toEqual([
    1,
    'p',
    ['s', '["s","m"]', 'n', '[2]'],
  ]);
  expect(harness.search('*', 'DIALECT 4')).toEqual([1, 'p', ['$', '[{"s":["s","m"],"n":2}]']]);
  expect(harness.call('FT.AGGREGATE', '*', 'LOAD 2 s n APPLY @n+1 AS n DIALECT 3')).toEqual([
    1,
    ['s', '["s","m"]', 'n', '3'],
  ]);
});

test('punctuation separates the words of a query as it does in a document', () => {
  const harness = texts('SCHEMA t TEXT', 'level=warn home>garden', 'level=info');
  for (const query of ['level=warn', 'home>garden', '<home>', '@t:(level=warn)'])
    expect(harness.keys(query)).toEqual(['d0']);
});

test('SLOP and INORDER limit the distance and the order of words, also as attributes', () => {
  const harness = texts('SCHEMA t TEXT', 'red fox', 'foxes of red', 'red big old fox', 'red');
  const found = (query: string, options = '') => harness.keys(query, options).sort();
  expect(found('red fox', 'SLOP 0')).toEqual(['d0', 'd1']);
  expect(found('red fox', 'SLOP 1 INORDER')).toEqual(['d0']);
  expect(found('red fo*', 'INORDER')).toEqual(['d0', 'd2']);
  expect(found('(red fox)=>{$slop: 2; $inorder: true}')).toEqual(['d0', 'd2']);
  expect(found('(red fox)=>{$slop: -1}', 'SLOP 0')).toEqual(['d0', 'd1', 'd2']);
});

test('wildcards match single bytes and runs, and two single quotes match an empty value', () => {
  const harness = texts('SCHEMA t TEXT INDEXEMPTY', 'hello', 'hallo', 'halo', '');
  expect(harness.keys("w'h?llo'").sort()).toEqual(['d0', 'd1']);
  expect(harness.keys("w'$p'", 'PARAMS 2 p *a*o').sort()).toEqual(['d1', 'd2']);
  expect(harness.keys("@t:''")).toEqual(['d3']);
});

test.each([
  ['TFIDF', 1],
  ['TFIDF.DOCNORM', 2 / 4],
  ['BM25', 2 / (2 + 1.2 * (0.5 + 0.5 * 3))],
  ['DISMAX', 2],
  ['DOCSCORE', 1],
  ['HAMMING', 0],
  ['BM25STD.TANH', Math.tanh((Math.log(1.2) * 4.4) / (2 + 1.2 * 1.25) / 4)],
])('SCORER %s', (scorer, score) => {
  const harness = texts('SCHEMA t TEXT', 'quick cat quick dog', 'quick fox');
  const reply = harness.search('quick', `SCORER ${scorer} WITHSCORES NOCONTENT INKEYS 1 d0`);
  expect(Number(reply[2])).toBeCloseTo(score, 6);
});

test('a document has its own score, payload and language, and the FILTER of an index selects the documents', () => {
  const harness = new IndexHarness(
    'FILTER @n>0 SCORE 0.5 SCORE_FIELD s PAYLOAD_FIELD p LANGUAGE_FIELD l SCHEMA t TEXT',
  );
  harness.put('own', { n: 1, t: 'Kinder', s: 0.25, p: 'a', l: 'German' });
  harness.put('plain', { n: 1, t: 'Kinder' });
  harness.put('excluded', { n: 0, t: 'Kinder' });
  expect(harness.search('*', 'SCORER DOCSCORE WITHSCORES WITHPAYLOADS NOCONTENT')).toEqual([
    2,
    'plain',
    '0.5',
    null,
    'own',
    '0.25',
    'a',
  ]);
  expect(harness.search('*', 'SCORER HAMMING PAYLOAD c WITHSCORES NOCONTENT LIMIT 0 1')).toEqual([
    2,
    'own',
    '0.5',
  ]);
  expect(harness.keys('Kindern', 'LANGUAGE german')).toEqual(['own']);
  expect(harness.keys('Kinder', 'LANGUAGE german').sort()).toEqual(['own', 'plain']);
  harness.put('excluded', { n: 2 });
  harness.put('own', { n: 0 });
  expect(harness.keys('*').sort()).toEqual(['excluded', 'plain']);
  expect(harness.index.statistics().failures).toBe(0);
});

test.each([
  ['french', 'Les chevaux courent', 'cheval'],
  ['spanish', 'Nosotros hablamos', 'hablar'],
  ['greek', 'Οι άνθρωποι περπατούν', 'άνθρωπος'],
  ['russian', 'красные книги', 'книга'],
  ['chinese', `${'你好，'.repeat(500)}我喜欢编程`, '编程'],
])('an index in %s finds other forms of a word', (language, text, query) => {
  expect(texts(`LANGUAGE ${language} SCHEMA t TEXT`, text).keys(bytes(query))).toEqual(['d0']);
  expect(texts('SCHEMA t TEXT', text).keys(bytes(query))).toEqual([]);
});

test('every stemmer accepts any bytes', async () => {
  const { LANGUAGES } = await import('./text/languages.ts');
  const words = [
    '',
    'constructor',
    '__proto__',
    '\xff\xfe',
    ...['ا', 'ال', 'ές', 'ая', 'ıı', 'ßß', '𝒜𝒜', 'க்', 'को'].map(bytes),
  ];
  for (const { stem } of LANGUAGES)
    for (const word of words) expect(latin1(fromLatin1(stem(word)))).toBe(stem(word));
});

test('a PHONETIC field matches words that sound alike, unless the query is VERBATIM', () => {
  const harness = texts('SCHEMA t TEXT PHONETIC dm:en', 'Jon', 'John', 'Joe');
  expect(harness.keys('Jon').sort()).toEqual(['d0', 'd1']);
  expect(harness.keys('Jon', 'VERBATIM')).toEqual(['d0']);
});

test('HIGHLIGHT marks matching words, and SUMMARIZE keeps their context', () => {
  const harness = texts(
    'SCHEMA t TEXT',
    'One two  three Foxes, four five six seven fox eight nine.',
  );
  const shown = (options: string) => (harness.search('fox -ten', options)[2] as string[])[1];
  expect(shown('HIGHLIGHT')).toBe(
    'One two  three <b>Foxes</b>, four five six seven <b>fox</b> eight nine.',
  );
  expect(shown('SUMMARIZE LEN 3 SEPARATOR | HIGHLIGHT FIELDS 1 t TAGS [ ]')).toBe(
    'three [Foxes], four|seven [fox] eight|',
  );
  expect(shown('RETURN 3 t AS u SUMMARIZE FRAGS 1 LEN 5')).toBe('two three Foxes, four five... ');
  expect(() => texts('NOHL SCHEMA t TEXT').search('fox', 'HIGHLIGHT')).toThrow(/without NOHL/);
});

test.each([
  ['timefmt(86400*365)', '1971-01-01T00:00:00Z'],
  ["timefmt(1609459200,'%G-W%V-%u/%j/%a/%b/%U/%W/%I%p')", '2020-W53-5/001/Fri/Jan/00/00/12AM'],
  ["parsetime('2021-01-01T02:30:00+02:00','%FT%T%z')", '1609461000'],
  ["parsetime('Feb/3/99/01PM','%b/%d/%y/%I%p')", '918046800'],
  ["exists(parsetime('2021-13-01','%F'))", '0'],
  ["geodistance('13.361389,38.115556',15.087269,37.502669)", '166274.26'],
  ['637387878524969984*10', '6373878785249699840'],
  ['matched_terms()', ['foxes', 'red']],
  ['matched_terms(1)', ['foxes']],
])('the expression %s', (expression, value) => {
  const harness = texts('SCHEMA t TEXT', 'Foxes are red animals');
  expect(harness.call('FT.AGGREGATE', 'fox red', `APPLY ${expression} AS v`)).toEqual([
    1,
    ['v', value],
  ]);
});

test('the metadata filters of LangChain.js need no escapes', () => {
  const harness = new IndexHarness('SCHEMA metadata.kind TAG metadata.page-count NUMERIC');
  for (const [n, kind] of ['a', 'b', 'c'].entries())
    harness.put(kind, { 'metadata.kind': kind, 'metadata.page-count': n });
  expect(harness.keys('@metadata.kind:({a}|{c})')).toEqual(['a', 'c']);
  expect(harness.keys('@metadata.kind:{b|c} @metadata.page-count:[-inf 1]')).toEqual(['b']);
  expect(() => harness.keys('@metadata.other:{a}')).toThrow(/Unknown field/);
});

test.each([1, 2])('SLOP counts each word before a pattern in dialect %i', (dialect) => {
  const harness = new IndexHarness('SCHEMA body TEXT');
  harness.put('near', { body: 'red big house' });
  harness.put('far', { body: 'red big x y red house' });
  expect(harness.keys('red big hou*', `SLOP 0 DIALECT ${dialect}`)).toEqual(['near']);
});

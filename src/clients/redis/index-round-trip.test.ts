/** Tests that the definition which `copy` derives from Holdfast's FT.INFO creates the same index. */
import { expect, test } from 'vitest';
import type { Value } from './connection.ts';
import {
  createArguments,
  type Definition,
  definitionDifference,
  definitionOf,
} from './index-definition.ts';
import { ReplyParser } from './reply-parser.ts';
import { parseSchema } from '#engine/search/schema/parse.ts';
import { TestHost } from '#node/session/testing/host.ts';

const words = (text: string): string[] => text.split(' ');

function reported(args: string): Definition {
  const host = new TestHost();
  const client = host.connect();
  const send = (line: string): string => {
    const early = client.send(...words(line));
    while (client.session.blocked) {
      host.commit();
      host.search.run();
    }
    client.session.resume();
    return early + client.connection.take();
  };
  expect(send(`FT.CREATE i ${args}`)).toBe('+OK\r\n');
  const replies: Value[] = [];
  new ReplyParser((reply) => void replies.push(reply as Value)).feed(send('FT.INFO i'));
  return definitionOf(replies[0]);
}

test.each([
  'SCHEMA g GEO SORTABLE s GEOSHAPE FLAT INDEXMISSING',
  'SCHEMA t TEXT PHONETIC dm:fr WEIGHT 0.1 NOSTEM u TEXT WEIGHT 0',
  'FILTER @n>1 LANGUAGE german SCORE 0.25 SCHEMA n NUMERIC',
  'SCORE 0 LANGUAGE_FIELD l SCORE_FIELD s PAYLOAD_FIELD p SCHEMA t TEXT',
  'LANGUAGE_FIELD __language SCORE_FIELD __score PAYLOAD_FIELD __payload SCHEMA t TEXT',
  'MAXTEXTFIELDS NOOFFSETS NOHL NOFIELDS NOFREQS SCHEMA t TEXT',
  'SCHEMA whole TAG SEPARATOR  CASESENSITIVE',
  'ON JSON SCHEMA $.a AS a TAG $.b AS b TAG SEPARATOR , $.v[*] AS v VECTOR FLAT 4 DIM 2 DISTANCE_METRIC L2',
  ...words('FLOAT16 BFLOAT16 FLOAT64 INT8 UINT8').map(
    (type) => `SCHEMA v VECTOR HNSW 8 TYPE ${type} DIM 2 DISTANCE_METRIC IP EPSILON 0.3`,
  ),
])('%s survives FT.INFO', (args) => {
  expect(parseSchema(createArguments(reported(args)))).toEqual(parseSchema(words(args)));
});

test.each([
  ['SCHEMA t TEXT PHONETIC dm:en', 'SCHEMA t TEXT'],
  ['ON JSON SCHEMA $.t TAG SEPARATOR ,', 'ON JSON SCHEMA $.t TAG'],
  ['NOHL SCHEMA t TEXT', 'SCHEMA t TEXT'],
  ['SCORE_FIELD __score SCHEMA t TEXT', 'SCHEMA t TEXT'],
])('%s differs from %s in both directions', (one, other) => {
  expect(definitionDifference(reported(one), reported(one))).toBeNull();
  expect(definitionDifference(reported(one), reported(other))).not.toBeNull();
  expect(definitionDifference(reported(other), reported(one))).not.toBeNull();
});

/**
 * Simulated clients that check searches against a scan of a model. Each document has a counter that only grows. The
 * model holds its lowest possible value, which a write or a search has returned, and the number of increments sent.
 */
import { latin1 } from '#base/bytes.ts';
import { ClusterClient } from '../migration/movers.ts';
import type { Reply } from './client.ts';
import type { MigrationClients } from './migration-clients.ts';

const DOCUMENTS = 12;
const SEARCHERS = 6;
const VECTOR_FIELD = 'VECTOR HNSW 6 TYPE FLOAT32 DIM 1 DISTANCE_METRIC L2';

interface Document {
  readonly key: string;
  low: number;
  high: number;
}

const vector = (x: number): string => latin1(new Uint8Array(Float32Array.of(x).buffer));

/** Creates an index with its documents and starts the clients. Returns the keys. */
export function searchClients(crew: MigrationClients): string[] {
  const isJson = crew.cluster.world.random.chance(0.5);
  const admin = new ClusterClient(crew.cluster);
  const documents = Array.from({ length: DOCUMENTS }, (_, i) => ({
    key: `doc:${i}`,
    low: 0,
    high: 0,
  }));
  for (const [i, { key }] of documents.entries()) {
    if (isJson) admin.ask('JSON.SET', key, '$', JSON.stringify({ n: 0, v: [i] }));
    else admin.ask('HSET', key, 'n', '0', 'v', vector(i));
  }
  const schema = isJson ? 'ON JSON SCHEMA $.n AS n NUMERIC $.v AS v' : 'SCHEMA n NUMERIC v';
  admin.ask(...`FT.CREATE docs PREFIX 1 doc: ${schema} ${VECTOR_FIELD}`.split(' '));
  for (const [i, document] of documents.entries())
    writer(crew, document, isJson, i % 2 === 0 ? 20 : 400);
  for (let i = 0; i < SEARCHERS; i++) searcher(crew, documents);
  deleter(crew, documents, isJson);
  return documents.map(({ key }) => key);
}

/** Creates and deletes documents, and searches after each write. Negative counters hide them from other searches. */
function deleter(crew: MigrationClients, documents: readonly Document[], isJson: boolean): void {
  let round = 0;
  crew.join(100, (client, next) => {
    const n = -++round;
    const key = `doc:{${documents[round % DOCUMENTS].key}}${n}`;
    const writeAndCount = (write: string[], expected: number, then: () => void): void =>
      client.send(write, (written) => {
        if (written === undefined) {
          next();
          return;
        }
        client.send(['FT.SEARCH', 'docs', `@n:[${n} ${n}]`, 'NOCONTENT'], (reply) => {
          if (Array.isArray(reply) && reply[0] !== expected) {
            const fault = reply[0] === 0 ? 'missed a document' : 'returned a surplus document';
            crew.reportViolation(`a search ${fault}: "${key}" after ${write[0]}`);
          }
          then();
        });
      });
    const create = isJson ? ['JSON.SET', key, '$', `{"n":${n}}`] : ['HSET', key, 'n', String(n)];
    writeAndCount(create, 1, () => writeAndCount(['DEL', key], 0, next));
  });
}

function writer(
  crew: MigrationClients,
  document: Document,
  isJson: boolean,
  thinkMs: number,
): void {
  crew.join(thinkMs, (client, next) => {
    const { key, low } = document;
    document.high++;
    client.send([isJson ? 'JSON.NUMINCRBY' : 'HINCRBY', key, 'n', '1'], (reply) => {
      if (reply !== undefined) {
        crew.acknowledged++;
        if (Number(reply) <= low)
          crew.reportViolation(`a search returned a write that was undone: "${key}"`);
        document.low = Math.max(document.low, Number(reply));
      }
      next();
    });
  });
}

function searcher(crew: MigrationClients, documents: readonly Document[]): void {
  const { random } = crew.cluster.world;
  crew.join(40, (client, next) => {
    const lows = documents.map(({ low }) => low);
    const min = random.chance(0.5) ? 0 : lows[random.below(lows.length)];
    const filter = `@n:[${min} +inf]`;
    const query = random.chance(0.3)
      ? [`(${filter})=>[KNN 50 @v $q]`, 'PARAMS', '2', 'q', vector(3)]
      : [filter];
    client.send(
      ['FT.SEARCH', 'docs', ...query, 'RETURN', '1', 'n', 'LIMIT', '0', '50'],
      (reply) => {
        if (Array.isArray(reply)) {
          const fault = faultOf(reply, documents, lows, min);
          if (fault !== null)
            crew.reportViolation(`${fault}: "${query[0]}" ${JSON.stringify([reply, lows])}`);
        } else if (crew.isCalm) {
          crew.reportViolation('a search got no result without a fault');
        }
        next();
      },
    );
  });
}

/** Compares a reply with the model, whose values were `lows` when the search was sent, and updates the model. */
function faultOf(
  [total, ...hits]: readonly Reply[],
  documents: readonly Document[],
  lows: readonly number[],
  min: number,
): string | null {
  if (total !== hits.length / 2) return 'a search has a wrong total';
  for (const [i, document] of documents.entries()) {
    const at = hits.indexOf(document.key);
    if (at !== hits.lastIndexOf(document.key)) return 'a search returned a key twice';
    if (at < 0 && lows[i] >= min) return 'a search missed a document';
    if (at < 0) continue;
    const value = Number((hits[at + 1] as Reply[])[1]);
    if (value < lows[i]) return 'a search returned an earlier value than another command';
    if (!(value >= min && value <= document.high))
      return 'a search returned a document that does not match';
    document.low = Math.max(document.low, value);
  }
  return null;
}

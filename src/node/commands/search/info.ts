/** Implements FT.INFO. The reply has the names that RediSearch uses, followed by those of MemoryDB and Valkey. */
import { latin1, utf8 } from '#base/bytes.ts';
import { replyDialect } from '#node/commands/reply-dialect.ts';
import type { ReplyWriter } from '#node/resp/reply.ts';
import type { IndexDefinition } from '#node/search/catalog/catalog.ts';
import type { IndexStatistics } from '#node/search/index/search-index.ts';
import type { Field } from '#node/search/schema/schema.ts';
import { indexAt, searchCommand } from './search-command.ts';

type Value = string | number | readonly Value[] | Section;
interface Section {
  readonly [name: string]: Value;
}

const MIB = 1024 * 1024;

export const ftInfo = searchCommand({
  name: 'ft.info',
  arity: 2,
  summary: 'Returns the definition of an index and its totals over all shards.',
  complexity: 'O(N), N = shards',
  operands: ['index'],
  *task(call) {
    const index = indexAt(call, 1);
    const shards = yield* call.coordinator.statistics(call.job, index);
    return (context) => {
      const usesMaps = context.session.protocol === 3 && replyDialect(context) === 'redis';
      write(context.reply, { ...definitionOf(index, usesMaps), ...totalsOf(shards) }, usesMaps);
    };
  },
});

function definitionOf({ name, schema }: IndexDefinition, usesMaps: boolean): Section {
  const { keyType, prefixes, fields, stopWords } = schema;
  return {
    index_name: name,
    index_options: [],
    index_definition: { key_type: keyType, prefixes, default_score: '1' },
    attributes: fields.map((field) => {
      const attribute = {
        identifier: field.identifier,
        attribute: field.name,
        type: field.type,
        ...optionsOf(field),
      };
      return usesMaps
        ? { ...attribute, flags: [...field.flags] }
        : [...Object.entries(attribute).flat(), ...field.flags];
    }),
    ...(stopWords !== null && { stopwords_list: stopWords }),
    key_type: keyType,
    key_prefixes: prefixes,
    fields: fields.map(memoryDbFieldOf),
  };
}

function optionsOf(field: Field): Section {
  if (field.type === 'TAG') return { SEPARATOR: field.separator };
  if (field.type === 'TEXT') return { WEIGHT: String(field.weight) };
  if (field.type !== 'VECTOR') return {};
  const { algorithm, dimensions, metric, m, efConstruction } = field;
  const graph = algorithm === 'HNSW' && { M: m, ef_construction: efConstruction };
  return { algorithm, data_type: 'FLOAT32', dim: dimensions, distance_metric: metric, ...graph };
}

function memoryDbFieldOf(field: Field): Section {
  const common = {
    identifier: field.identifier,
    field_name: field.name,
    type: field.type,
    option: [...field.flags].join(' '),
  };
  if (field.type !== 'VECTOR') return common;
  const { algorithm, dimensions, metric } = field;
  return {
    ...common,
    vector_params: {
      algorithm,
      data_type: 'FLOAT32',
      dimension: dimensions,
      distance_metric: metric,
    },
  };
}

function totalsOf(shards: readonly IndexStatistics[]): Section {
  const sum = (read: (shard: IndexStatistics) => number): number =>
    shards.reduce((total, shard) => total + read(shard), 0);
  const [scanned, toScan] = [sum((one) => one.backfillScanned), sum((one) => one.backfillTotal)];
  const isBackfilling = scanned < toScan;
  const failures = sum((one) => one.failures);
  const failed = shards.find((one) => one.failures > 0);
  return {
    num_docs: sum((one) => one.documents),
    num_terms: sum((one) => one.terms),
    num_records: sum((one) => one.records),
    total_index_memory_sz_mb: String(sum((one) => one.memoryBytes) / MIB),
    vector_index_sz_mb: String(sum((one) => one.vectorBytes) / MIB),
    hash_indexing_failures: failures,
    indexing: Number(isBackfilling),
    percent_indexed: String(isBackfilling ? scanned / toScan : 1),
    'Index Errors': {
      'indexing failures': failures,
      'last indexing error': latin1(utf8(failed?.lastError ?? 'N/A')),
      'last indexing error key': failed?.lastErrorKey ?? 'N/A',
    },
    num_indexed_vectors: sum((one) => one.vectors),
    num_unlinked_vectors: sum((one) => one.unlinkedVectors),
    space_usage: sum((one) => one.memoryBytes),
    vector_space_usage: sum((one) => one.vectorBytes),
    index_status: isBackfilling ? 'BACKFILLING' : 'AVAILABLE',
    mutation_queue_size: sum((one) => one.pendingKeys),
    backfill_in_progress: Number(isBackfilling),
    state: isBackfilling ? 'backfill_in_progress' : 'ready',
  };
}

function write(reply: ReplyWriter, value: Value, usesMaps: boolean): void {
  if (typeof value === 'string') reply.bulkLatin1(value);
  else if (typeof value === 'number') reply.integer(value);
  else if (Array.isArray(value)) {
    reply.array(value.length);
    for (const item of value as readonly Value[]) write(reply, item, usesMaps);
  } else {
    const entries = Object.entries(value);
    if (usesMaps) reply.map(entries.length);
    else reply.array(2 * entries.length);
    for (const [name, item] of entries) {
      reply.simple(name);
      write(reply, item, usesMaps);
    }
  }
}

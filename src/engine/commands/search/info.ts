/**
 * Implements FT.INFO. The first 24 fields have the names and the order of RediSearch 2.4, because node-redis 4 reads
 * them by position. Fields of later versions, of MemoryDB and of Valkey follow.
 */
import { latin1, utf8 } from '#base/bytes.ts';
import { replyDialect } from '#engine/commands/reply-dialect.ts';
import type { ReplyWriter } from '#protocol/resp/reply.ts';
import type { IndexDefinition } from '#engine/search/catalog/catalog.ts';
import { type Cursors, MAX_CURSORS } from '#engine/search/cursors.ts';
import type { IndexStatistics } from '#engine/search/index/search-index.ts';
import type { Field } from '#engine/search/schema/schema.ts';
import { ENGLISH } from '#engine/search/text/languages.ts';
import { indexAt, searchCommand } from './search-command.ts';

type Value = string | number | readonly Value[] | Section;
interface Section {
  readonly [name: string]: Value;
}

type Counter = Exclude<keyof IndexStatistics, 'lastError' | 'lastErrorKey'>;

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
      const { keyType, prefixes, fields, stopWords } = index.schema;
      const info = {
        ...definitionOf(index, usesMaps),
        ...positionalTotalsOf(shards),
        cursor_stats: cursorTotalsOf(call.coordinator.cursors, index.id),
        ...(stopWords !== null && { stopwords_list: stopWords }),
        ...otherTotalsOf(shards),
        key_type: keyType,
        key_prefixes: prefixes,
        fields: fields.map(memoryDbFieldOf),
      };
      write(context.reply, info, usesMaps);
    };
  },
});

function definitionOf({ name, schema }: IndexDefinition, usesMaps: boolean): Section {
  const { keyType, prefixes, fields, filter, language, languageField, scoreField, payloadField } =
    schema;
  return {
    index_name: name,
    index_options: [...schema.flags],
    index_definition: {
      key_type: keyType,
      prefixes,
      ...(filter !== null && { filter }),
      ...(language !== ENGLISH && { default_language: language.name.toLowerCase() }),
      ...(languageField !== null && { language_field: languageField }),
      default_score: String(schema.score),
      ...(scoreField !== null && { score_field: scoreField }),
      ...(payloadField !== null && { payload_field: payloadField }),
    },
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
  };
}

function optionsOf(field: Field): Section {
  if (field.type === 'TAG') return { SEPARATOR: field.separator };
  if (field.type === 'TEXT')
    return {
      WEIGHT: String(field.weight),
      ...(field.phonetic !== '' && { PHONETIC: field.phonetic }),
    };
  if (field.type === 'GEOSHAPE') return { coord_system: 'FLAT' };
  if (field.type !== 'VECTOR') return {};
  const { algorithm, dimensions, metric, m, efConstruction, efRuntime, epsilon } = field;
  const graph = algorithm === 'HNSW' && {
    M: m,
    ef_construction: efConstruction,
    ef_runtime: efRuntime,
    epsilon: String(epsilon),
  };
  return {
    algorithm,
    data_type: field.elementType.name,
    dim: dimensions,
    distance_metric: metric,
    ...graph,
  };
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
      data_type: field.elementType.name,
      dimension: dimensions,
      distance_metric: metric,
    },
  };
}

function sumOf(shards: readonly IndexStatistics[], name: Counter): number {
  return shards.reduce((total, shard) => total + shard[name], 0);
}

function backfilledFraction(shards: readonly IndexStatistics[]): number {
  const [scanned, toScan] = [sumOf(shards, 'backfillScanned'), sumOf(shards, 'backfillTotal')];
  return scanned < toScan ? scanned / toScan : 1;
}

/** Structures that only RediSearch has are reported as empty, so that later fields keep their positions. */
function positionalTotalsOf(shards: readonly IndexStatistics[]): Section {
  const [documents, records] = [sumOf(shards, 'documents'), sumOf(shards, 'records')];
  const vectorBytes = sumOf(shards, 'vectorBytes');
  const otherBytes = sumOf(shards, 'memoryBytes') - vectorBytes;
  const fraction = backfilledFraction(shards);
  return {
    num_docs: documents,
    max_doc_id: documents,
    num_terms: sumOf(shards, 'terms'),
    num_records: records,
    inverted_sz_mb: String(otherBytes / MIB),
    vector_index_sz_mb: String(vectorBytes / MIB),
    total_inverted_index_blocks: 0,
    offset_vectors_sz_mb: '0',
    doc_table_size_mb: '0',
    sortable_values_size_mb: '0',
    key_table_size_mb: '0',
    records_per_doc_avg: String(documents === 0 ? 0 : records / documents),
    bytes_per_record_avg: String(records === 0 ? 0 : otherBytes / records),
    offsets_per_term_avg: '0',
    offset_bits_per_record_avg: '0',
    hash_indexing_failures: sumOf(shards, 'failures'),
    indexing: Number(fraction < 1),
    percent_indexed: String(fraction),
    gc_stats: {
      bytes_collected: '0',
      total_ms_run: '0',
      total_cycles: '0',
      average_cycle_time_ms: '0',
      last_run_time_ms: '0',
      gc_numeric_trees_missed: '0',
      gc_blocks_denied: '0',
    },
  };
}

/** Counts the cursors of this member. */
function cursorTotalsOf(cursors: Cursors, indexId: number): Section {
  const open = cursors.countOf(null);
  return {
    global_idle: open,
    global_total: open,
    index_capacity: MAX_CURSORS,
    index_total: cursors.countOf(indexId),
  };
}

function otherTotalsOf(shards: readonly IndexStatistics[]): Section {
  const isBackfilling = backfilledFraction(shards) < 1;
  const failures = sumOf(shards, 'failures');
  const failed = shards.find((one) => one.failures > 0);
  return {
    total_index_memory_sz_mb: String(sumOf(shards, 'memoryBytes') / MIB),
    'Index Errors': {
      'indexing failures': failures,
      'last indexing error': latin1(utf8(failed?.lastError ?? 'N/A')),
      'last indexing error key': failed?.lastErrorKey ?? 'N/A',
    },
    num_indexed_vectors: sumOf(shards, 'vectors'),
    num_unlinked_vectors: sumOf(shards, 'unlinkedVectors'),
    space_usage: sumOf(shards, 'memoryBytes'),
    vector_space_usage: sumOf(shards, 'vectorBytes'),
    index_status: isBackfilling ? 'BACKFILLING' : 'AVAILABLE',
    mutation_queue_size: sumOf(shards, 'pendingKeys'),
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

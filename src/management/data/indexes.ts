/** Lists the search indexes of a cluster. Any member reports the totals over all shards. */
import { bytesOf, itemsOf, mapOf, type Reply, textOf } from '#management/model/data/reply.ts';
import type { IndexDetails, IndexField, IndexView } from '#management/model/data/views.ts';
import { type DataClient, ReplyError, successful } from './client.ts';

export async function listIndexes(client: DataClient): Promise<readonly IndexView[]> {
  const list = await client.send('any', ['FT._LIST']);
  const indexes: IndexView[] = [];
  for (const name of itemsOf(successful(list.reply))) {
    const { reply } = await client.send('any', ['FT.INFO', bytesOf(name)]);
    const details =
      reply.kind === 'error' ? { error: new ReplyError(reply).message } : detailsOf(reply);
    indexes.push({ name: textOf(name), ...details });
  }
  return indexes.sort((a, b) => a.name.localeCompare(b.name));
}

function detailsOf(reply: Reply): IndexDetails {
  const info = mapOf(reply);
  const errors = mapOf(info.get('Index Errors'));
  const numberOf = (name: string): number => Number(textOf(info.get(name)));
  return {
    keyType: textOf(info.get('key_type')),
    prefixes: itemsOf(info.get('key_prefixes'))
      .map(textOf)
      .filter((prefix) => prefix !== ''),
    fields: itemsOf(info.get('attributes')).map(fieldOf),
    documents: numberOf('num_docs'),
    memoryBytes: numberOf('space_usage'),
    backfillPercent:
      numberOf('indexing') === 0 ? null : Math.floor(100 * numberOf('percent_indexed')),
    failures: numberOf('hash_indexing_failures'),
    lastError: textOf(errors.get('last indexing error')),
    lastErrorKey: textOf(errors.get('last indexing error key')),
  };
}

/** An attribute starts with three labeled values. Options and flags follow. */
function fieldOf(attribute: Reply): IndexField {
  const [, identifier, , name, , type, ...options] = itemsOf(attribute).map(textOf);
  return { name, identifier, type, options: options.join(' ') };
}

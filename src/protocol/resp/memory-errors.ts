/** The errors for exceeding the memory budget. Each names the limit and the fix. Sizes are in bytes. */
import { withCause } from './memory-causes.ts';

export const MEMORY_ERRORS = {
  clientMemory: withCause(
    'client_memory',
    "OOM command not allowed: connections use the rest of 'maxmemory'; close connections or give the member more memory",
  ),
  fragmentation: withCause(
    'fragmentation',
    "OOM command not allowed: fragmentation takes the rest of 'maxmemory'; delete keys or restart the member",
  ),
  captureReserve: withCause(
    'capture_reserve',
    "OOM command not allowed: change captures reserve the rest of 'maxmemory'; delete keys or lower their maxBytes",
  ),
  residentLimit: withCause(
    'resident_limit',
    'OOM command not allowed: data that cannot spill has reached the resident limit; delete keys or give the member more memory',
  ),
  deletedData: withCause(
    'deleted_data',
    'OOM command not allowed: deleted or evicted data is not freed yet; retry',
  ),
  keyCount: withCause(
    'key_count',
    'OOM command not allowed: the shard has the maximum number of keys; delete keys or add shards',
  ),
  addresses: withCause(
    'addresses',
    'OOM command not allowed: the member has run out of addresses for values; delete keys or add shards',
  ),
  transaction: withCause(
    'transaction_size',
    'OOM command not allowed: the transaction or script holds too much added and deleted data; split it',
  ),
  string: (limit: number): string =>
    withCause(
      'request_size',
      `ERR string exceeds maximum allowed size (${limit} bytes on a member of this size); split the value or give the member more memory`,
    ),
  argument: (limit: number): string =>
    withCause(
      'request_size',
      `ERR Protocol error: invalid bulk length: the limit is ${limit} bytes on a member of this size; split the value or give the member more memory`,
    ),
  keyName: (limit: number): string =>
    withCause(
      'request_size',
      `ERR key name exceeds the limit of ${limit} bytes on a member of this size; use a shorter name or give the member more memory`,
    ),
  reply: (limit: number): string =>
    withCause(
      'reply_size',
      `ERR reply exceeds the limit of ${limit} bytes; read the data in parts or give the member more memory`,
    ),
  write: (limit: number): string =>
    withCause(
      'log_record_size',
      `ERR write exceeds the limit of ${limit} bytes of log for one command, transaction or script; split it or give the member more memory`,
    ),
  coldValues: (limit: number): string =>
    withCause(
      'cold_values',
      `OOM command not allowed: it needs more than ${limit} bytes of cold values at once; split the command or give the member more memory`,
    ),
  coldTransaction: (keys: number, bytes: number): string =>
    withCause(
      'cold_values',
      `OOM command not allowed: the transaction needs more than ${keys} cold values or ${bytes} bytes of them; split the transaction`,
    ),
  growth: (needed: number, limitName: string, limit: number): string =>
    withCause(
      'write_size',
      `OOM command not allowed: it needs ${needed} bytes, which do not fit in ${limitName} (${limit} bytes); delete keys or give the member more memory`,
    ),
  elements: (limit: number): string =>
    `ERR collection has reached the limit of ${limit} elements; remove elements or use another key`,
  keys: (limit: number): string =>
    withCause(
      'request_size',
      `ERR too many keys or options: they need more than the ${limit} bytes that one connection may use; split the command`,
    ),
  watches: withCause(
    'watched_keys',
    'OOM command not allowed: watched keys take half of the client memory limit; retry the transaction or watch fewer keys',
  ),
} as const;

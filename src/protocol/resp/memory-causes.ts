/**
 * Names the cause of each refusal for memory. An error ends with its cause, by which a metric counts it and
 * docs/how-to/troubleshoot.md explains it. Causes are stable identifiers, unlike the text before them.
 */
export const MEMORY_CAUSES = [
  'maxmemory',
  'client_memory',
  'fragmentation',
  'capture_reserve',
  'resident_limit',
  'deleted_data',
  'key_count',
  'addresses',
  'disk_full',
  'tier_full',
  'capture_full',
  'write_size',
  'transaction_size',
  'script_size',
  'log_record_size',
  'cold_values',
  'request_size',
  'request_memory',
  'reply_size',
  'watched_keys',
  'subscriptions',
  'search_results',
  'search_index',
] as const;

export type MemoryCause = (typeof MEMORY_CAUSES)[number];

/** The error of the cause `maxmemory` has Redis' exact text, and therefore no suffix. */
export const MAXMEMORY_ERROR = "OOM command not allowed when used memory > 'maxmemory'.";

const SUFFIX = / \(cause: (\w+)\)/;

export function withCause(cause: MemoryCause, error: string): string {
  return `${error} (cause: ${cause})`;
}

/** Returns the cause of an error, which `EXECABORT` or a script may have wrapped; undefined if it has none. */
export function causeOf(error: string): MemoryCause | undefined {
  const named = error.includes(MAXMEMORY_ERROR) ? 'maxmemory' : SUFFIX.exec(error)?.[1];
  return MEMORY_CAUSES.find((cause) => cause === named);
}

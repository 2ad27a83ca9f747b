/** Defines the state that a capture stores beside each stream, as JSON in a string key. */
import { text, utf8 } from '#base/bytes.ts';
import { STRING_RAW, TYPE_STRING } from '#storage/keyspace/record.ts';
import type { Key } from './keys.ts';
import type { KeyspaceParts } from './parts.ts';

export interface StreamState {
  /** The cluster that writes the stream, and the checksum of its definition (`filterOf`). */
  readonly clusterId: string;
  readonly filter: number;
  /** The history of each shard that the current epoch relies on (`#node/shard/capture/epochs.ts`). */
  readonly histories: Readonly<Record<string, string>>;
  /** Every prefix that the stream has ever captured. A reader needs access to all of them. */
  readonly prefixes: readonly string[];
  /** The epoch at whose start the relayed IDs were last reset. */
  readonly relayEpoch: number;
  /** `gap` discards events until the next `start`. `closed` means that the capture was removed. */
  readonly phase: 'open' | 'gap' | 'closed';
  readonly gaps: number;
}

/** Returns null if the key does not exist, or if a client wrote it before the capture reserved its name. */
export function readState({ store }: KeyspaceParts, key: Key): StreamState | null {
  const record = key.locate(store);
  if (record === 0 || store.records.typeOf(record) !== TYPE_STRING) return null;
  store.reader.read(record, store.index.heap);
  const { bytes, start, end } = store.reader.value;
  try {
    const state = JSON.parse(text(bytes, start, end)) as StreamState;
    const isValid =
      [state.filter, state.relayEpoch, state.gaps].every(Number.isSafeInteger) &&
      [...state.prefixes, ...Object.values(state.histories)].every(isText) &&
      Array.isArray(state.prefixes) &&
      store.reader.expiresAtMs === 0;
    return isValid ? state : null;
  } catch {
    return null;
  }
}

export function writeState({ strings }: KeyspaceParts, key: Key, state: StreamState): void {
  const json = utf8(JSON.stringify(state));
  strings.set(key.bytes, 0, key.end, json, 0, json.length, STRING_RAW, 0);
}

function isText(value: unknown): boolean {
  return typeof value === 'string';
}

/** Registers the module types that DUMP, RESTORE and RDB files support. Holdfast stores their values as pages. */
import type { ByteRange } from '#base/byte-range.ts';
import type { ByteWriter } from '#base/bytes.ts';
import { Budget } from '#storage/json/limits.ts';
import type { RdbInput } from '#storage/rdb/input.ts';
import { BloomReader } from './bloom-reader.ts';
import { BloomWriter } from './bloom-writer.ts';
import { BLOOM_MODULE, JSON_MODULE } from './framing.ts';
import { readDocument, visitPages } from './json-reader.ts';
import { JsonWriter } from './json-writer.ts';

interface ModuleValue {
  countPages(): number;
  visitPages(visitor: { addField(name: ByteRange, page: ByteRange): boolean }): void;
}

export interface ModuleWriter {
  /** True if {@link finish} writes nothing, because the value exceeds the size limit. */
  readonly overflowed?: boolean;
  /** Pages may arrive in any order. Their bytes must stay unchanged until {@link finish}. */
  add(name: ByteRange, page: Uint8Array): void;
  finish(out: ByteWriter): void;
}

/** The defaults are the maximum size of the type, and the work that one command may do. */
interface ReadLimits {
  readonly maxBytes?: number | undefined;
  readonly maxWork?: number;
}

interface ModuleCodec {
  /** Reads the items after the module ID. */
  read(input: RdbInput, version: number, limits: ReadLimits): ModuleValue;
  createWriter(maxBytes: number): ModuleWriter;
}

/** By the type name that the module registers, which TYPE also returns. */
export const MODULE_CODECS = {
  [JSON_MODULE]: {
    read(input, version, { maxBytes, maxWork }) {
      const pages = readDocument(input, version, new Budget(maxWork), maxBytes);
      return { countPages: () => pages.length, visitPages: (to) => visitPages(pages, to) };
    },
    createWriter: () => new JsonWriter(),
  },
  [BLOOM_MODULE]: {
    read: (input, version, { maxBytes }) => new BloomReader(input, version, maxBytes),
    createWriter: (maxBytes) => new BloomWriter(maxBytes),
  },
} as const satisfies Record<string, ModuleCodec>;

export type ModuleName = keyof typeof MODULE_CODECS;

export function hasCodec(name: string): name is ModuleName {
  return Object.hasOwn(MODULE_CODECS, name);
}

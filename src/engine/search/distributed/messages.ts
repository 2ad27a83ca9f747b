/** Defines and encodes what a coordinator requests from a shard, and the shard's response. */
import { ByteReader, ByteWriter } from '#base/bytes.ts';
import { type Argument, bytesOf, copyArgument } from '#engine/search/argument.ts';
import type { CatalogChange } from '#engine/search/catalog/changes.ts';
import type { Pass } from '#engine/search/plans/plan.ts';
import type { SlotSet } from './slot-set.ts';

/** The shard must resolve `name` to the same index as the coordinator did. */
export interface IndexOperation {
  /** `pass` is a query with a {@link Pass}. */
  readonly kind: 'query' | 'pass' | 'statistics' | 'deleteDocuments';
  readonly pass?: Pass;
  readonly name: string;
  readonly indexId: number;
}

export type Operation =
  | IndexOperation
  | { readonly kind: 'readCatalog'; readonly knownVersion: number }
  /** Only members of 0.3.0 send this, before they change the catalog. */
  | { readonly kind: 'checkLevel' }
  | { readonly kind: 'installCatalog' }
  | { readonly kind: 'changeCatalog'; readonly change: CatalogChange; readonly changeId: string };

export interface ShardRequest {
  readonly operation: Operation;
  readonly slots: SlotSet;
  readonly acceptsReplica: boolean;
  /** The arguments of a query, or the catalog to install. */
  readonly args: readonly Argument[];
}

export interface ShardResponse {
  /** The requested slots that the payload covers. The coordinator requests the others again. */
  readonly slots: SlotSet;
  readonly error?: string;
  /** The shard's catalog has no such index, or a different one. */
  readonly isOtherCatalog?: boolean;
  readonly payload?: Uint8Array;
}

export function encodeRequest({ args, ...header }: ShardRequest): Uint8Array {
  const writer = new ByteWriter(512);
  writer.string(JSON.stringify(header));
  for (const arg of args) writer.block(bytesOf(arg));
  return writer.written;
}

export function decodeRequest(bytes: Uint8Array): ShardRequest {
  const reader = new ByteReader(bytes);
  const header = JSON.parse(reader.string()) as Omit<ShardRequest, 'args'>;
  const args: Argument[] = [];
  while (reader.left > 0) args.push(copyArgument(reader.block()));
  return { ...header, args };
}

export function encodeResponse({ payload, ...header }: ShardResponse): Uint8Array {
  const writer = new ByteWriter(256 + (payload?.length ?? 0));
  writer.string(JSON.stringify(header));
  if (payload !== undefined) writer.raw(payload);
  return writer.written;
}

export function decodeResponse(
  bytes: Uint8Array,
): ShardResponse & { readonly payload: Uint8Array } {
  const reader = new ByteReader(bytes);
  const header = JSON.parse(reader.string()) as ShardResponse;
  return { ...header, payload: bytes.subarray(reader.at) };
}

/** Defines a change capture as members receive it in their settings (docs/internals/change-capture.md). */
import { utf8 } from '#base/bytes.ts';
import type { ChangeOp } from '#base/capture/limits.ts';
import { crc32c } from '#base/crc32c.ts';

export interface CaptureDefinition {
  readonly name: string;
  /** Empty for all keys. */
  readonly prefixes: readonly string[];
  /** Empty for all changes. */
  readonly ops: readonly ChangeOp[];
  readonly values: 'None' | 'New' | 'Old' | 'Both';
  readonly groups: readonly string[];
  readonly partitions: number;
  readonly maxBytes: number;
  /** Set if the control plane derives `maxBytes` from the memory. Members ignore it. */
  readonly isSizeAutomatic?: true;
  readonly maxValueBytes: number;
  readonly whenFull: 'Gap' | 'Refuse';
}

/** Describes since when one shard has had a capture with its current filter. */
export interface CaptureOrigin {
  /** The revision of the settings; 0 if they were the shard's first. */
  readonly revision: number;
  /** The following epoch that the shard's last promotion had ended by then; 0 if there was none. */
  readonly promotedEpoch: number;
}

/** Returns a checksum of the fields that decide which events exist. If it changes, consumers must resynchronize. */
export function filterOf({ prefixes, ops, values, partitions }: CaptureDefinition): number {
  const fields = [prefixes.toSorted(), ops.toSorted(), values, partitions];
  return crc32c(utf8(JSON.stringify(fields))) >>> 0;
}

/** The streams share three quarters of `maxBytes`. The rest ensures that their shard has room for outboxes. */
export function streamCapacityOf({ maxBytes, partitions }: CaptureDefinition): number {
  return Math.floor((maxBytes * 3) / 4 / partitions);
}

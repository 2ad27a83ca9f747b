/**
 * Turns `spec.changeCaptures` into the definitions for the members, for the operator and for local mode. A capture with
 * a rejected size keeps its applied definition, because removing it would interrupt its consumers. A capture
 * also keeps its applied `maxBytes` and `whenFull` if the spec omits them. Pure.
 */
import type { MemoryClusterSpec } from '#api/memorycluster.ts';
import { formatBytes, parseQuantity } from '#api/schema/quantity.ts';
import { MAX_UNIT_VALUE_BYTES } from '#base/capture/limits.ts';
import type { CaptureDefinition } from '#protocol/capture/definition.ts';

const MIB = 2 ** 20;
const MIN_PARTITION_BYTES = MIB;
/** The default `maxBytes` is this share of the memory, or the minimum if that is more. */
const DEFAULT_SHARE = 1 / 8;
const MIN_DEFAULT_BYTES = 32 * MIB;

type CaptureSpec = MemoryClusterSpec['changeCaptures'][number];

export interface CapturesDecision {
  readonly captures: readonly CaptureDefinition[];
  /** One message for each refusal. */
  readonly errors: readonly string[];
}

/** @param memoryBytes the memory for keys and values in each shard. With data tiering, it is the resident limit. */
export function decideCaptures(
  asked: readonly CaptureSpec[],
  applied: readonly CaptureDefinition[],
  memoryBytes: number,
): CapturesDecision {
  const errors: string[] = [];
  const appliedAs = (name: string): CaptureDefinition[] =>
    applied.filter((one) => one.name === name);
  const accepted = asked.flatMap((spec) => {
    const definition = definitionOf(spec, appliedAs(spec.name).at(0));
    const error = sizeError(spec, definition);
    if (error === '') return [definition];
    errors.push(`changeCaptures[${spec.name}].${error}`);
    return appliedAs(spec.name);
  });
  const tooLarge = whyCapturesDoNotFit(accepted, memoryBytes);
  if (tooLarge === '') return { captures: sizedFor(accepted, memoryBytes), errors };
  return {
    captures: asked.flatMap(({ name }) => appliedAs(name)),
    errors: [
      ...errors,
      `changeCaptures: ${tooLarge}; lower maxBytes, or add memory and let the members restart`,
    ],
  };
}

/** Returns '' if the captures can leave at least half of the memory for other keys. */
export function whyCapturesDoNotFit(
  captures: readonly CaptureDefinition[],
  memoryBytes: number,
): string {
  const totalBytes = sumOf(captures.map(leastBytesOf));
  if (totalBytes <= memoryBytes / 2) return '';
  return `the captures reserve ${formatBytes(totalBytes)}, which is more than half of the ${formatBytes(memoryBytes)} for keys and values`;
}

function leastBytesOf({ isSizeAutomatic, maxBytes, partitions }: CaptureDefinition): number {
  return isSizeAutomatic === true ? partitions * MIN_PARTITION_BYTES : maxBytes;
}

/** Sets the automatic sizes. They share the part of the limit that the captures' minimums leave. */
function sizedFor(
  captures: readonly CaptureDefinition[],
  memoryBytes: number,
): readonly CaptureDefinition[] {
  const spareBytes = memoryBytes / 2 - sumOf(captures.map(leastBytesOf));
  const count = captures.filter(({ isSizeAutomatic }) => isSizeAutomatic === true).length;
  const wantedBytes = Math.max(MIN_DEFAULT_BYTES, memoryBytes * DEFAULT_SHARE);
  return captures.map((capture) => {
    if (capture.isSizeAutomatic !== true) return capture;
    const leastBytes = leastBytesOf(capture);
    const bytes = Math.min(wantedBytes, leastBytes + spareBytes / count);
    return { ...capture, maxBytes: Math.max(leastBytes, Math.floor(bytes / MIB) * MIB) };
  });
}

function sumOf(numbers: readonly number[]): number {
  return numbers.reduce((sum, one) => sum + one, 0);
}

/** The lists are sets, so their order must not cause a new revision of the settings. */
function definitionOf(
  spec: CaptureSpec,
  applied: CaptureDefinition | undefined,
): CaptureDefinition {
  const keptBytes = applied?.isSizeAutomatic === true ? undefined : applied?.maxBytes;
  const maxBytes =
    spec.maxBytes === undefined ? keptBytes : Math.ceil(parseQuantity(spec.maxBytes) ?? 0);
  return {
    name: spec.name,
    prefixes: spec.prefixes.toSorted(),
    ops: spec.ops.toSorted(),
    values: spec.values,
    groups: spec.groups.toSorted(),
    partitions: spec.partitions,
    maxBytes: maxBytes ?? spec.partitions * MIN_PARTITION_BYTES,
    maxValueBytes: Math.ceil(parseQuantity(spec.maxValueBytes) ?? -1),
    whenFull: spec.whenFull ?? applied?.whenFull ?? 'Refuse',
    ...(maxBytes === undefined && { isSizeAutomatic: true }),
  };
}

function sizeError(
  spec: CaptureSpec,
  { maxBytes, maxValueBytes, partitions }: CaptureDefinition,
): string {
  if (maxBytes < partitions * MIN_PARTITION_BYTES)
    return `maxBytes is ${spec.maxBytes ?? formatBytes(maxBytes)}, but must be at least ${partitions}Mi (1Mi for each partition)`;
  if (maxValueBytes < 0 || maxValueBytes > MAX_UNIT_VALUE_BYTES)
    return `maxValueBytes is ${spec.maxValueBytes}, but must be between 0 and 1Mi`;
  return '';
}

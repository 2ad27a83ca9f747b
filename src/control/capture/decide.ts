/**
 * Turns `spec.changeCaptures` into the definitions for the members, for the operator and for local mode. A capture with
 * a rejected size keeps its applied definition, because removing it would interrupt its consumers. Pure.
 */
import type { MemoryClusterSpec } from '#api/memorycluster.ts';
import { formatBytes, parseQuantity } from '#api/schema/quantity.ts';
import { MAX_UNIT_VALUE_BYTES } from '#base/capture/limits.ts';
import type { CaptureDefinition } from '#protocol/capture/definition.ts';

const MIN_PARTITION_BYTES = 2 ** 20;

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
  const captures = asked.flatMap((spec) => {
    const definition = definitionOf(spec);
    const error = sizeError(spec, definition);
    if (error === '') return [definition];
    errors.push(`changeCaptures[${spec.name}].${error}`);
    return appliedAs(spec.name);
  });
  const tooLarge = whyCapturesDoNotFit(captures, memoryBytes);
  if (tooLarge === '') return { captures, errors };
  return {
    captures: asked.flatMap(({ name }) => appliedAs(name)),
    errors: [
      ...errors,
      `changeCaptures: ${tooLarge}; lower maxBytes, or add memory and let the members restart`,
    ],
  };
}

/** Returns '' if the captures leave at least half of the memory for other keys. */
export function whyCapturesDoNotFit(
  captures: readonly CaptureDefinition[],
  memoryBytes: number,
): string {
  const totalBytes = captures.reduce((sum, { maxBytes }) => sum + maxBytes, 0);
  if (totalBytes <= memoryBytes / 2) return '';
  return `the captures reserve ${formatBytes(totalBytes)}, which is more than half of the ${formatBytes(memoryBytes)} for keys and values`;
}

/** The lists are sets, so their order must not cause a new revision of the settings. */
function definitionOf(spec: CaptureSpec): CaptureDefinition {
  return {
    name: spec.name,
    prefixes: spec.prefixes.toSorted(),
    ops: spec.ops.toSorted(),
    values: spec.values,
    groups: spec.groups.toSorted(),
    partitions: spec.partitions,
    maxBytes: Math.ceil(parseQuantity(spec.maxBytes) ?? 0),
    maxValueBytes: Math.ceil(parseQuantity(spec.maxValueBytes) ?? -1),
    whenFull: spec.whenFull,
  };
}

function sizeError(
  spec: CaptureSpec,
  { maxBytes, maxValueBytes, partitions }: CaptureDefinition,
): string {
  if (maxBytes < partitions * MIN_PARTITION_BYTES)
    return `maxBytes is ${spec.maxBytes}, but must be at least ${partitions}Mi (1Mi for each partition)`;
  if (maxValueBytes < 0 || maxValueBytes > MAX_UNIT_VALUE_BYTES)
    return `maxValueBytes is ${spec.maxValueBytes}, but must be between 0 and 1Mi`;
  return '';
}

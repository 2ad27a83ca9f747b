/** Reads operations and errors from the schemas that the AWS SDK publishes. The schema of `X` is its export `X$`. */
import { NormalizedSchema } from '@smithy/core/schema';
import type { StaticErrorSchema, StaticOperationSchema } from '@smithy/types';
import type { Fault } from './fault.ts';

/** The exports of an SDK client package. */
export type Model = Readonly<Record<string, unknown>>;

/** The first element of a static schema identifies its type. */
const OPERATION_SCHEMA = 9;
const ERROR_SCHEMA = -3;

export interface OperationShapes {
  readonly input: NormalizedSchema;
  readonly output: NormalizedSchema;
}

/** Returns the names of all operations of the service. */
export function operationNames(model: Model): string[] {
  return Object.values(model).flatMap((schema) =>
    Array.isArray(schema) && schema[0] === OPERATION_SCHEMA ? [String(schema[2])] : [],
  );
}

export function shapesOf(model: Model, operation: string): OperationShapes {
  const schema = model[`${operation}$`] as StaticOperationSchema;
  return { input: NormalizedSchema.of(schema[4]), output: NormalizedSchema.of(schema[5]) };
}

export interface FaultTraits {
  readonly status: number;
  /** The name with its Smithy namespace, which the CBOR protocol requires. */
  readonly shapeId: string;
  /** The name in the query protocol. */
  readonly queryCode: string;
}

export function traitsOf(model: Model, { code, status }: Fault): FaultTraits {
  const schema = model[`${code}$`] as StaticErrorSchema | undefined;
  if (schema?.[0] !== ERROR_SCHEMA) return { status, shapeId: code, queryCode: code };
  const traits = schema[3] as { httpError?: number; awsQueryError?: readonly [string, number] };
  return {
    status: traits.httpError ?? status,
    shapeId: `${schema[1]}#${code}`,
    queryCode: traits.awsQueryError?.[0] ?? code,
  };
}

/**
 * Declares the API between the console's page and its server. The page posts a procedure's input as JSON to `api/NAME`.
 * The response is the output, or a {@link Failure} with an error status. The API is not a public interface.
 */
import type { ClusterProcedures } from './clusters.ts';
import type { DataProcedures } from './data.ts';
import type { ObjectProcedures } from './objects.ts';

export interface Procedures extends ClusterProcedures, DataProcedures, ObjectProcedures {}

export type ProcedureName = keyof Procedures;
export type InputOf<Name extends ProcedureName> = Parameters<Procedures[Name]>[0];
export type OutputOf<Name extends ProcedureName> = ReturnType<Procedures[Name]>;

export interface Failure {
  /** `unreachable` means that the server cannot reach Kubernetes. */
  readonly code: string;
  readonly message: string;
}

/** Declares an AWS service as the gateway serves it, and the context that its handlers receive. */
import type { Objects } from '#management/kube.ts';
import type { Signer } from './auth/signature.ts';
import type { Backend } from './backend.ts';
import type { Model } from './protocol/model.ts';

/** One authenticated call. Its `client` has the caller's permissions. */
export interface Call extends Objects, Signer {
  readonly backend: Backend;
  readonly nowMs: number;
  /** The ID that an SDK sends with every attempt of one call, or ''. */
  readonly invocationId: string;
}

/** A request that has passed the schema check. The SDK's types allow `undefined` even for required members. */
export type Checked<T> = T extends Date | string | number | boolean
  ? T
  : { readonly [Key in keyof T]: Checked<Exclude<T[Key], undefined>> };

export interface Service {
  readonly signingName: string;
  /** The values of `Route.service` that select this service. */
  readonly selectors: readonly string[];
  readonly model: Model;
  readonly usesQueryCodes: boolean;
  readonly handlers: Readonly<
    Record<string, (input: never, call: Call) => object | Promise<object>>
  >;
}

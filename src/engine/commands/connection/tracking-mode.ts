/**
 * Types for a connection's CLIENT TRACKING settings, which control the invalidation messages for its client-side cache.
 */

/** Selects the tracked reads: all, only those after CLIENT CACHING YES, or all except those after CLIENT CACHING NO. */
export type TrackedReads = 'all' | 'optin' | 'optout';

export interface TrackingMode {
  /** The ID of the connection that receives the invalidations. 0 means this connection. */
  readonly redirect: number;
  /**
   * The BCAST prefixes (one character per byte): every changed key with one of them is invalidated. If null, only keys
   * that the connection has read are invalidated.
   */
  readonly prefixes: readonly string[] | null;
  readonly reads: TrackedReads;
  /** The connection receives no invalidations for its own writes. */
  readonly noLoop: boolean;
}

/** The tracking settings together with their runtime state. */
export interface TrackingState {
  readonly mode: TrackingMode;
  /** CLIENT CACHING was sent and applies to the next command or transaction. */
  readonly caching: boolean;
  /** The redirect target has disconnected. */
  readonly redirectBroken: boolean;
}

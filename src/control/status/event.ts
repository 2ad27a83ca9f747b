/** Defines an Event as controllers plan it. Each platform records it in its own way. */

export interface EventInput {
  readonly type: 'Normal' | 'Warning';
  /** CamelCase, stable. */
  readonly reason: string;
  /** What the controller was doing, CamelCase. */
  readonly action: string;
  /** The human-readable message; at most 1024 bytes. */
  readonly note: string;
  /**
   * Identifies the occurrence, for deduplication. For an action that several reconciles may plan, it is the UID of the
   * action's target. If it is absent, the Event reports a status change, and the object's resourceVersion is used.
   */
  readonly occasion?: string;
}

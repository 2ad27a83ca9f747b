/** Defines the limits of a change capture, which the CRD and the members share. */

export const MAX_CAPTURES = 8;
export const MAX_PARTITIONS = 64;
export const MAX_PREFIXES = 64;
export const MAX_GROUPS = 16;
/** The limit on the values in the events of one execution unit, and therefore on `maxValueBytes`. */
export const MAX_UNIT_VALUE_BYTES = 1024 * 1024;
export const CAPTURE_NAME = /^[a-z0-9]([-a-z0-9]{0,38}[a-z0-9])?$/;

/** The changes that `ops` can select. */
export const CHANGE_OPS = ['set', 'del', 'expired', 'evicted'] as const;
export type ChangeOp = (typeof CHANGE_OPS)[number];

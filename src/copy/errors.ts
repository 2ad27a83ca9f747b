/** The expected failures of a copy or a comparison, besides those of the Redis client. */

export class CopyError extends Error {}

/** The server has no database with the requested index. */
export class NoDatabaseError extends CopyError {}

/**
 * Describes which members are gone, from the view of one member. A peer link closes as soon as the other process ends,
 * whereas a frozen or unreachable member is detected only by its silence.
 */

/**
 * By memberId: the monotonic time at which the peer link to that member closed, if it has not reopened. A change
 * replaces the map, so callers can detect it by identity.
 */
export type LinksDown = ReadonlyMap<string, number>;

export const NO_LINKS_DOWN: LinksDown = new Map();

/** The number of election timeouts without contact after which a member is reported as offline. */
export const OFFLINE_TIMEOUTS = 4;

/**
 * Chooses the member that CLUSTER replies advertise as this shard's primary while the shard has none.
 *
 * Redis keeps advertising a failed primary until another replaces it. A client that sees no primary drops its
 * connections to the whole shard and rediscovers the cluster from its seed nodes, whereas a client that sees a dead
 * primary waits for it. The advertised member decides from its own log whether it may serve, so a wrong choice costs
 * only a redirect.
 *
 * @param candidates the memberIds of the data voters.
 * @param lastPrimary the last primary that this member knows of; '' if there was none.
 * @param self this member, which is not the primary.
 * @param electing an election started recently, and this member parks commands until it ends.
 * @returns a memberId; '' if there are no candidates.
 */
export function advertisedPrimaryOf(
  candidates: readonly string[],
  lastPrimary: string,
  self: string,
  electing: boolean,
): string {
  // A command sent here waits for the election and is then run or redirected.
  if (electing && candidates.includes(self)) return self;
  if (lastPrimary !== self && candidates.includes(lastPrimary)) return lastPrimary;
  return candidates.find((memberId) => memberId !== self) ?? candidates[0] ?? '';
}

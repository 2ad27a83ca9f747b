/** Reads from several members concurrently, and reports those that could not be read. */
import { errorMessage } from '#kube/errors.ts';
import { ManagementError } from '#management/errors.ts';
import type { Unread } from '#management/model/data/views.ts';
import { forEachLimited } from '#service/concurrency/concurrency.ts';

const CONCURRENT_MEMBERS = 16;

/** Rejects if `read` fails for every member. `subject` names the data in that message. */
export async function readEach(
  members: readonly string[],
  subject: string,
  read: (member: string) => Promise<void>,
): Promise<Unread[]> {
  const unread: Unread[] = [];
  await forEachLimited(members, CONCURRENT_MEMBERS, async (member) => {
    try {
      await read(member);
    } catch (error) {
      unread.push({ member, reason: errorMessage(error) });
    }
  });
  if (unread.length > 0 && unread.length === members.length) {
    throw new ManagementError('unavailable', `Cannot read ${subject}: ${unread[0].reason}`);
  }
  return unread;
}

/** Implements the admin routes of a shard that follows another database. */
import { unreachable } from '#base/invariant.ts';
import { FollowingRefusal, REFUSAL_STATUS } from '#storage/following/refusals.ts';
import type { FollowingReport } from '#storage/following/state.ts';
import { maxUnitBytes } from '#node/shard/following/limits.ts';
import type { Operation } from '#node/shard/following/requests.ts';
import type { Member } from '#node/shard/member.ts';
import type { Answer, FollowingRequest } from './handler.ts';

export function answerFollowing(
  member: Member,
  request: FollowingRequest,
): Promise<Answer<object>> {
  switch (request.kind) {
    case 'unit':
      return run(member, (shard) => {
        shard.apply(request.octets);
        return {};
      });
    case 'digest':
      return run(member, (shard) => ({ digest: shard.keyDigest() }));
    case 'stop':
      return reportAfter(member, (shard) => shard.stop(request));
    case 'demote':
      return reportAfter(member, (shard) => shard.demote(request));
    case 'promote':
      return reportAfter(member, (shard) => shard.promote(request));
    case 'state':
      return reportAfter(member, () => undefined);
    default:
      return unreachable(request);
  }
}

async function reportAfter(
  member: Member,
  change: Operation<void>,
): Promise<Answer<FollowingReport>> {
  const answer = await run(member, (shard) => {
    change(shard);
    return shard.state();
  });
  if ('refusal' in answer) return answer;
  const { raft, formatLevel, host } = member;
  return {
    ok: {
      ...answer.ok,
      index: raft.commitIndex,
      formatLevel,
      maxUnitBytes: maxUnitBytes(host),
    },
  };
}

async function run<T>(member: Member, operation: Operation<T>): Promise<Answer<T>> {
  const result = await new Promise<T | FollowingRefusal>((resolve) => {
    member.followingRequests.run(operation, resolve);
  });
  if (!(result instanceof FollowingRefusal)) return { ok: result };
  const { code, message } = result;
  const details = { primary: member.raft.leaderId };
  return { refusal: { status: REFUSAL_STATUS[code], error: code, message, details } };
}

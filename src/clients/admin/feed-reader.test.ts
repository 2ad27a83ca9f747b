import { beforeEach, expect, test } from 'vitest';
import { firstTermOf } from '#base/generation.ts';
import { encodeFrames, positionOf } from '#storage/feed/frames.ts';
import type { Page } from '#storage/feed/page.ts';
import { ORIGIN, type Position } from '#storage/feed/position.ts';
import type { Entry } from '#protocol/log/entry.ts';
import { NodeClientError } from './errors.ts';
import { FeedReader } from './feed-reader.ts';
import type { FeedMember } from './feed-sources.ts';

const ROLES = ['primary', 'replica', 'log'] as const;

function entry(index: number, term = 1, content = 0): Entry {
  return { index, term, kind: 2, payload: Uint8Array.of(content) };
}

class SimulatedMember implements FeedMember {
  entries = [entry(1), entry(2), entry(3)];
  firstIndex = 1;
  shard = '0001';
  /** An error code, or `hang`. */
  fault = '';
  pages = 0;
  readonly #role: Page['role'];

  constructor(role: Page['role']) {
    this.#role = role;
  }

  async readLog(after: number | 'last', maxBytes: number): Promise<Page> {
    const { entries, firstIndex, shard, fault } = this;
    if (fault === 'hang') await new Promise(() => {});
    if (fault !== '') throw new NodeClientError(fault, fault);
    if (maxBytes > 0) this.pages++;
    const lastIndex = entries.length;
    const index = after === 'last' ? lastIndex : after;
    const hasEntry = Math.max(index, 1) >= firstIndex && index <= lastIndex;
    return {
      memberId: this.#role,
      role: this.#role,
      shard,
      term: entries[lastIndex - 1].term,
      voters: ROLES,
      firstIndex,
      lastIndex,
      shardCommitIndex: this.#role === 'primary' ? lastIndex : null,
      previous: hasEntry ? [ORIGIN, ...entries.map(positionOf)][index] : null,
      frames: encodeFrames(hasEntry ? entries.slice(index) : []),
    };
  }
}

let members: SimulatedMember[];
let primary: SimulatedMember;
let replica: SimulatedMember;
let log: SimulatedMember;
let reader: FeedReader;
let nowMs = 0;

beforeEach(() => {
  members = ROLES.map((role) => new SimulatedMember(role));
  [primary, replica, log] = members;
  reader = new FeedReader({ shard: '0001', members: () => members, monotonicMs: () => nowMs });
});

function at(index: number, term = 1): Position {
  return positionOf(entry(index, term));
}

/** Returns the last index that was read, or the kind of failure. */
async function read(after: Position): Promise<number | string> {
  const result = await reader.read(after);
  return result.kind === 'entries' ? result.last.index : result.kind;
}

test('a reader prefers a log member, then a replica, and follows the member list', async () => {
  expect(await reader.locate()).toEqual({ kind: 'located', last: at(3), hasOrigin: true });
  expect(await read(ORIGIN)).toBe(3);
  members = [primary, replica];
  expect(await read(at(3))).toBe(3);
  expect([primary.pages, replica.pages, log.pages]).toEqual([0, 1, 1]);
  members = [];
  expect(await read(at(3))).toBe('unreachable');
});

test('a reader does not wait again for a member that missed a deadline', async () => {
  log.fault = 'DeadlineExceeded';
  expect(await read(ORIGIN)).toBe(3);
  log.fault = 'hang';
  nowMs += 2000;
  expect(await read(at(1))).toBe(3);
});

test('a reader leaves a member that responds but receives no entries', async () => {
  await read(ORIGIN);
  primary.entries.push(entry(4));
  nowMs += 2000;
  expect(await read(at(3))).toBe(4);
});

test("a shorter log is behind, unless it is the primary's", async () => {
  expect(await read(at(4))).toBe('diverged');
  primary.fault = 'Unreachable';
  expect(await read(at(4))).toBe('behind');
});

test('another entry with the same index and term is a divergence', async () => {
  await read(ORIGIN);
  for (const member of members) member.entries[1] = entry(2, 1, 9);
  expect(await read(at(2))).toBe('diverged');
});

test('an entry is compacted only if no voter has it', async () => {
  log.firstIndex = replica.firstIndex = 3;
  expect(await read(at(1))).toBe(3);
  primary.firstIndex = 3;
  expect(await read(at(1))).toBe('compacted');
  expect(await read(ORIGIN)).toBe('compacted');
  expect(await reader.locate()).toMatchObject({ hasOrigin: false });
});

test('a reader waits a limited time for the only voter that may have an entry', async () => {
  log.firstIndex = primary.firstIndex = 3;
  replica.fault = 'Unreachable';
  expect(await read(at(1))).toBe('unreachable');
  nowMs += 120_000;
  expect(await read(at(1))).toBe('compacted');
});

test('the feed ends at a new generation, and the members of the old one are not used', async () => {
  const term = firstTermOf(5);
  primary.entries[2] = entry(3, term);
  expect(await read(at(1))).toBe(2);
  expect(await read(at(2))).toBe('new-generation');
  expect(await read(at(3))).toBe('new-generation');
  expect(await reader.locate()).toEqual({ kind: 'located', last: at(3, term), hasOrigin: false });
  expect(await read(at(3, term))).toBe(3);
  primary.fault = 'Unreachable';
  expect(await read(at(1))).toBe('unreachable');
});

test('a shard whose members all have an earlier generation than the position has diverged', async () => {
  expect(await read(at(2, firstTermOf(5)))).toBe('diverged');
  expect(await reader.locate()).toMatchObject({ last: at(3) });
});

test('members that are too old or belong to another shard are skipped', async () => {
  replica.fault = 'MemberTooOld';
  log.shard = '0002';
  expect(await read(ORIGIN)).toBe(3);
  primary.fault = 'MemberTooOld';
  expect(await read(ORIGIN)).toBe('unreachable');
});

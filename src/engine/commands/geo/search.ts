/**
 * Shared implementation of the geo searches: finds the members inside a circle or rectangle, sorts them by distance,
 * and returns or stores them.
 */
import { mayStore } from '#engine/commands/memory-limits.ts';
import { raiseStored } from '#engine/commands/notify.ts';
import { MemberBuffer } from '#engine/commands/set/member-buffer.ts';
import { findSortedSet } from '#engine/commands/sorted-set/find-sorted-set.ts';
import type { CommandContext } from '#engine/commands/spec.ts';
import type { KeyEvent } from '#storage/keyspace/key-events.ts';
import { ERRORS } from '#protocol/resp/errors.ts';
import { distanceWithin } from '#engine/geo/distance.ts';
import { replyDistance, replyPosition } from './position-arguments.ts';
import { type Position, positionOfScore } from '#engine/geo/position-score.ts';
import { SearchCells } from './search-cells.ts';
import { type SearchForm, SearchOptions } from './search-options.ts';

const INITIAL_RESULTS = 64;
/** Up to this many results are sorted with insertion sort. */
const INSERTION_SORT_MAX = 32;
/** Result arrays larger than this are freed after the search. */
const KEPT_RESULTS = 4096;

const options = new SearchOptions();
const cells = new SearchCells();
const position: Position = { longitude: 0, latitude: 0 };

// The results, as parallel arrays of members, scores and distances.
const members = new MemberBuffer();
let scores = new Float64Array(INITIAL_RESULTS);
let distances = new Float64Array(INITIAL_RESULTS);

export function search(context: CommandContext, form: SearchForm): void {
  const { keyspace, reply } = context;
  keyspace.countsLookUps = true;
  const found = findSortedSet(context, form.sourceAt);
  if (found === 'refused') return;
  if (!options.read(context, form, found === 'found')) return;
  members.clear(context);
  if (found === 'found') gather(context);
  if (members.overflowed) reply.limitError(ERRORS.resultTooLarge);
  else if (keyspace.isReplicating && cutsTie()) reply.error(ERRORS.unspecifiedOrder);
  else if (options.storeAt > 0)
    store(context, ordered(), form.center === 'options' ? 'geosearchstore' : 'georadiusstore');
  else replyResults(context, ordered());
  if (scores.length > KEPT_RESULTS) {
    scores = new Float64Array(INITIAL_RESULTS);
    distances = new Float64Array(INITIAL_RESULTS);
  }
  members.release();
}

/** Collects the members inside the shape, cell by cell. */
function gather({ keyspace }: CommandContext): void {
  const { sortedSets } = keyspace;
  const { shape } = options;
  const most = options.any ? options.count : Infinity;
  cells.cover(shape);
  for (let cell = 0; cell < cells.count && members.count < most; cell++) {
    const end = cells.to[cell];
    if (!sortedSets.seek(sortedSets.countBelow(cells.from[cell], false))) continue;
    do {
      const { score } = sortedSets;
      if (score >= end) break;
      positionOfScore(score, position);
      const distance = distanceWithin(shape, position);
      if (distance >= 0) add(sortedSets.member, score, distance);
    } while (members.count < most && !members.overflowed && sortedSets.next());
  }
}

function add(
  { bytes, start, end }: { bytes: Uint8Array; start: number; end: number },
  score: number,
  distance: number,
): void {
  const { count } = members;
  if (count === scores.length) {
    scores = twiceAsLong(scores);
    distances = twiceAsLong(distances);
  }
  scores[count] = score;
  distances[count] = distance;
  members.append(bytes, start, end);
}

function twiceAsLong(array: Float64Array): Float64Array<ArrayBuffer> {
  const longer = new Float64Array(array.length * 2);
  longer.set(array);
  return longer;
}

/** Returns the indexes of the requested results, in reply order. */
function ordered(): Int32Array {
  const order = new Int32Array(members.count);
  for (let i = 0; i < order.length; i++) order[i] = i;
  if (options.order !== null) {
    const sign = options.order === 'asc' ? 1 : -1;
    if (order.length > INSERTION_SORT_MAX)
      order.sort((a, b) => (distances[a] - distances[b]) * sign);
    else sortFew(order, sign);
  }
  return options.count > 0 ? order.subarray(0, options.count) : order;
}

/** Returns true if COUNT separates members at the same distance. A followed source may have kept the other one. */
function cutsTie(): boolean {
  const { count, order } = options;
  if (order === null || count <= 0 || count >= members.count) return false;
  const sorted = distances.slice(0, members.count).sort();
  const cut = order === 'asc' ? count : sorted.length - count;
  return sorted[cut - 1] === sorted[cut];
}

/** Insertion sort, which avoids a function call per comparison. */
function sortFew(order: Int32Array, sign: number): void {
  for (let i = 1; i < order.length; i++) {
    const result = order[i];
    let at = i;
    for (; at > 0 && (distances[order[at - 1]] - distances[result]) * sign > 0; at--) {
      order[at] = order[at - 1];
    }
    order[at] = result;
  }
}

function replyResults(context: CommandContext, order: Int32Array): void {
  const { reply } = context;
  const { withDistance, withScore, withPosition, shape } = options;
  const extras = Number(withDistance) + Number(withScore) + Number(withPosition);
  reply.array(order.length);
  for (const result of order) {
    if (extras > 0) reply.array(1 + extras);
    reply.bulk(members.bytes, members.start(result), members.end(result));
    const score = scores[result];
    if (withDistance) replyDistance(context, distances[result] / shape.meters);
    if (withScore) reply.integer(Number.isSafeInteger(score) ? score : BigInt(Math.trunc(score)));
    if (!withPosition) continue;
    positionOfScore(score, position);
    replyPosition(context, position);
  }
}

/** Replaces the destination key, whatever its type, with the results and replies with their count. */
function store(context: CommandContext, order: Int32Array, event: KeyEvent): void {
  const { args, keyspace, reply } = context;
  const { bytes } = args;
  const start = args.start(options.storeAt);
  const end = args.end(options.storeAt);
  const memberBytes = order.reduce((sum, at) => sum + members.end(at) - members.start(at), 0);
  if (!mayStore(context, options.storeAt, order.length, memberBytes)) return;
  const wasThere = keyspace.deleteForReplace(bytes, start, end);
  for (const result of order) {
    const score = options.storesDistance
      ? distances[result] / options.shape.meters
      : scores[result];
    keyspace.sortedSets.add(
      bytes,
      start,
      end,
      score,
      members.bytes,
      members.start(result),
      members.end(result),
    );
  }
  raiseStored(context, event, order.length, wasThere, options.storeAt);
  reply.integer(order.length);
}

/** Derives the backlogs of a cluster's change captures, and warnings about them, from the primaries' metrics. */
import { truncatedList } from '#api/truncated-list.ts';
import type { Finding, ObservedCluster } from './cluster.ts';
import type { CaptureOutbox, CaptureStream } from './metrics.ts';
import { duration, size } from './units.ts';

type InShard<Part> = Part & { readonly shard: string };

/** Omits the streams and outboxes of a shard whose primary's metrics could not be read. */
export interface CapturesView {
  readonly streams: readonly InShard<CaptureStream>[];
  readonly outboxes: readonly InShard<CaptureOutbox>[];
}

export function capturesView(
  shards: readonly { name: string; members: readonly { name: string }[] }[],
  metrics: ObservedCluster['metrics'],
): CapturesView {
  const reports = shards.flatMap(({ name: shard, members }) => {
    const all = members.flatMap(({ name }) => metrics.get(name) ?? []);
    // A deposed primary reports its captures until it learns of the new term.
    const latest = Math.max(...all.map(({ term }) => term));
    return all.flatMap(({ term, captures }) =>
      term === latest && captures ? { shard, ...captures } : [],
    );
  });
  return {
    streams: reports
      .flatMap(({ shard, streams }) => streams.map((one) => ({ ...one, shard })))
      .toSorted((a, b) => a.capture.localeCompare(b.capture) || a.partition - b.partition),
    outboxes: reports.flatMap(({ shard, outboxes }) => outboxes.map((one) => ({ ...one, shard }))),
  };
}

export const CAPTURE_HEADINGS = [
  'Name',
  'Shard',
  'State',
  'Events',
  'Backlog',
  'Oldest',
  'Room for',
  'Slowest group',
];

/** Returns the cells below {@link CAPTURE_HEADINGS} for each stream, and for each outbox that has events. */
export function captureRows({ streams, outboxes }: CapturesView): string[][] {
  const usage = ({ backlogEvents, backlogBytes, capacityBytes }: CaptureOutbox): string[] => [
    String(backlogEvents),
    `${size(backlogBytes)} of ${size(capacityBytes)} (${Math.round((100 * backlogBytes) / capacityBytes)}%)`,
  ];
  return [
    ...streams.map((one) => [
      one.key,
      one.shard,
      one.state,
      ...usage(one),
      one.backlogEvents === 0 ? '' : duration(Math.round(one.backlogAgeSeconds)),
      one.lastsSeconds === null ? '' : duration(Math.round(one.lastsSeconds)),
      one.slowestGroup,
    ]),
    ...outboxes
      .filter(({ backlogEvents }) => backlogEvents > 0)
      .map((one) => [`outbox of ${one.capture}`, one.shard, '', ...usage(one), '', '', '']),
  ];
}

/** The condition `CapturesHealthy` reports the streams that are already full. */
export function captureAdvice({ streams, outboxes }: CapturesView): readonly Finding[] {
  const isHalfFull = (one: CaptureOutbox): boolean => one.backlogBytes > one.capacityBytes / 2;
  const finding = (reason: string, messages: string[], remedy: string): Finding[] =>
    messages.length === 0
      ? []
      : [{ condition: 'Captures', reason, message: truncatedList(messages, '; '), remedy }];
  return [
    ...finding(
      'CaptureBacklogHigh',
      streams
        .filter((one) => one.state === 'open' && isHalfFull(one))
        .map(
          ({ key, slowestGroup }) =>
            `${key} is more than half full, because ${slowestGroup === '' ? 'it has no consumer group' : `the group "${slowestGroup}" is behind`}`,
        ),
      'Start or speed up the consumer of that group, delete the group if nothing uses it, or raise maxBytes.',
    ),
    ...finding(
      'CaptureOutboxHigh',
      outboxes
        .filter(isHalfFull)
        .map((one) => `the outbox of ${one.capture} in shard ${one.shard} is more than half full`),
      'Check that the streams have room and that their shards have a primary, or raise maxBytes.',
    ),
  ];
}

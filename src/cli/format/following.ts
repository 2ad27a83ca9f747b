/** Formats the state of a following cluster, and the report of the writes that it may lack. */
import {
  describeLoss,
  type FollowView,
  mayLackWrites,
  PHASE_DESCRIPTIONS,
} from '#management/model/following.ts';
import { ago, duration } from '#management/model/units.ts';
import { columns } from './styles.ts';

export function followLines(follow: FollowView, nowMs: number): string[] {
  const { phase, progressPercentage, lagSeconds, observedAt, request, promotion } = follow;
  const rows = [
    ['source', follow.source],
    ['state', PHASE_DESCRIPTIONS[phase]],
  ];
  if (phase === 'copying' && progressPercentage !== undefined)
    rows.push(['copied', `${progressPercentage}%`]);
  if (phase === 'following' && lagSeconds !== undefined) {
    const age = observedAt === undefined ? '' : `, measured ${ago(observedAt, nowMs)} ago`;
    rows.push(['lag', `${duration(lagSeconds)}${age}`]);
  }
  if (request?.waitingFor !== undefined)
    rows.push([request.name, `waiting: ${request.waitingFor}`]);
  if (promotion !== undefined)
    rows.push(['promotion', `${promotion.time}${promotion.forced ? ', forced' : ''}`]);
  if (follow.fence !== undefined) rows.push(['source fenced', `to undo, ${follow.fence}`]);
  rows.push(...follow.findings.map(({ severity, message }) => [severity, message]));
  return [...columns(rows), ...(mayLackWrites(follow) ? lossLines(follow) : [])];
}

export function lossLines(follow: FollowView): string[] {
  const rows = follow.streams.map(({ name, offset, time }) => [name, String(offset), time]);
  const until = follow.stopReason?.inconsistent === true ? 'READ UNTIL' : 'COMPLETE UNTIL';
  const table = columns([['STREAM', 'POSITION', until], ...rows]);
  return [...describeLoss(follow), ...(rows.length === 0 ? [] : table)];
}

/**
 * Implements forced recovery from quorum loss: one surviving member of a group that has permanently lost its majority
 * continues alone in a new generation (rule R14 in ./SPEC.md). Committed entries that this member lacks are lost. No
 * member can determine whether the others are really gone, so only an administrator can request it.
 */
import { firstTermOf, generationOf } from '#base/generation.ts';
import { invariant } from '#base/invariant.ts';
import type { Core } from './core.ts';
import { ENTRY_CONFIG } from '#protocol/log/entry.ts';
import { encodeMembership } from './membership.ts';

/**
 * Appends an application entry, followed by a config entry with this member as the only voter. Both have the first term
 * of `generation`, in which no other member writes. The member then elects itself through a normal election. Returns
 * the index of the application entry.
 */
export function beginGeneration(
  core: Core,
  generation: number,
  kind: number,
  payload: Uint8Array,
): number {
  invariant(core.role !== 'leader', 'a leader must not begin a new generation');
  invariant(generation > generationOf(core.term), 'the generation must increase');
  const term = firstTermOf(generation);
  core.follow(term, '');
  const index = core.log.lastIndex + 1;
  core.append({ index, term, kind, payload });
  const alone = encodeMembership({ voters: [core.id], learners: [] });
  core.append({ index: index + 1, term, kind: ENTRY_CONFIG, payload: alone });
  return index;
}

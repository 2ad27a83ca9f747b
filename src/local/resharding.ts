/** Migrates slots between the shards of a local cluster, and retires the shards that are left empty. */
import type { NodeClient } from '#clients/admin/client.ts';
import { NodeClientError } from '#clients/admin/errors.ts';
import { surveySlots } from '#clients/admin/slot-survey.ts';
import { SLOT_COUNT } from '#base/slot.ts';
import { type Evidence, whyUnsafe } from '#control/safety/gate.ts';
import { sendAction } from '#control/shards/send.ts';
import { planResharding } from '#control/topology/resharding.ts';
import type { ShardView } from '#control/topology/shard.ts';
import { divide, nextSurvey } from '#control/topology/assignment/slot-assignment.ts';
import type { Archiving } from './backups/archiving.ts';
import type { ClusterFiles } from './files.ts';
import { markShard } from './records.ts';
import type { LiveState } from './state.ts';

export type ReshardingEvent =
  /** The number of slots that still have to migrate; 0 when resharding is complete. */
  | { readonly type: 'resharding'; readonly slotsToGo: number }
  /** The reason that no slots migrate. */
  | { readonly type: 'resharding-blocked'; readonly why: string }
  /** The shard has no slots left and is being removed. */
  | { readonly type: 'retired'; readonly shard: string };

export interface ReshardingOptions {
  readonly files: ClusterFiles;
  readonly state: LiveState;
  readonly archiving: Pick<Archiving, 'migrationPause' | 'delaysRemoval'>;
  readonly client: (member: string) => NodeClient;
  readonly onEvent: (event: ReshardingEvent) => void;
}

export class Resharding {
  /** The reason why the last step refused to empty shards; '' if it did not. */
  refused = '';
  readonly #options: ReshardingOptions;
  /** The last reported values. */
  #slotsToGo = 0;
  #blocker = '';

  constructor(options: ReshardingOptions) {
    this.#options = options;
  }

  /** False if every slot is known to have its final owner. */
  mayMigrate(shards: readonly ShardView[]): boolean {
    return planResharding(shards, 0, '', this.#options.state.now.division ?? null).slotsToGo !== 0;
  }

  /**
   * Performs one step and returns descriptions of the work in progress.
   * @param revision the current revision of the settings.
   */
  async advance(
    shards: readonly ShardView[],
    revision: number,
    evidence: Evidence,
  ): Promise<string[]> {
    const { state, archiving, client, onEvent } = this.#options;
    const { division = null } = state.now;
    const plan = planResharding(shards, revision, archiving.migrationPause(shards), division);
    const { goals, slotsToGo, empty, blocker, toDivide, toStore } = plan;
    if (toStore !== undefined) state.change({ division: toStore });
    const doing = blocker === '' ? [] : [blocker];
    if (blocker !== '' && blocker !== this.#blocker)
      onEvent({ type: 'resharding-blocked', why: blocker });
    this.#blocker = blocker;
    this.refused = plan.isRefused === true ? blocker : '';
    if (slotsToGo !== null && plan.isRefused !== true && isNews(slotsToGo, this.#slotsToGo)) {
      this.#slotsToGo = slotsToGo;
      onEvent({ type: 'resharding', slotsToGo });
    }
    if (slotsToGo !== null && slotsToGo > 0) {
      doing.push(`${slotsToGo} slots remain to be migrated`);
    }
    try {
      for (const { name, primary } of shards) {
        const to = goals.get(name);
        if (primary === undefined) continue;
        const member = primary.name;
        if (to !== undefined) await sendAction(client(member), { type: 'put-moves', member, to });
        else if (
          empty.includes(name) &&
          whyUnsafe({ step: 'remove-shard', shard: name }, evidence) === ''
        )
          await this.#retire(name, member);
      }
      if (toDivide !== undefined) {
        const primaries = shards.flatMap(({ primary }) => primary?.name ?? []);
        const survey = await surveySlots(primaries.map(client), nextSurvey(division));
        if (survey !== null) state.change({ division: divide(toDivide, survey) });
      }
    } catch (error) {
      if (!(error instanceof NodeClientError)) throw error;
      doing.push(error.message);
    }
    const leaving = shards.filter((shard) => shard.leaving).map(({ name }) => name);
    if (leaving.length > 0) doing.push(`shard ${leaving.join(', ')} is being removed`);
    return plan.isRefused === true ? [] : doing;
  }

  /** The step is repeated until the archiver no longer needs the shard. */
  async #retire(shard: string, primary: string): Promise<void> {
    const { files, archiving, client, onEvent } = this.#options;
    // Record the removal first, because the shard permanently stops accepting slots after this request.
    markShard(files, shard, 'retiring');
    await sendAction(client(primary), { type: 'retire-shard', member: primary });
    if (archiving.delaysRemoval(shard)) return;
    markShard(files, shard, 'retired');
    onEvent({ type: 'retired', shard });
  }
}

/** Limits progress reports, so that not every migrated slice prints a line. */
function isNews(slotsToGo: number, reported: number): boolean {
  return (
    slotsToGo > reported ||
    reported - slotsToGo >= SLOT_COUNT / 8 ||
    (slotsToGo === 0 && reported > 0)
  );
}

/** Performs the actions of actions.ts through a member's admin API. */
import { unreachable } from '#base/invariant.ts';
import type { NodeClient } from '#clients/admin/client.ts';
import { isPermanentRefusal } from '#clients/admin/errors.ts';
import type { RecoverRequest } from '#protocol/admin/wire.ts';
import type { PutPeers, RetireShard, ShardAction } from './actions.ts';

export interface Sent {
  /** Why the member permanently refuses a recovery; '' after a success. */
  readonly refusal: string;
  /** How long a switchover refused writes; null for other actions. */
  readonly refusedWriteMs: number | null;
}

const DONE: Sent = { refusal: '', refusedWriteMs: null };

/** Rejects with a NodeClientError if the member does not respond or the request is stale. The caller plans again. */
export async function sendAction(
  client: NodeClient,
  action: ShardAction | PutPeers | RetireShard,
): Promise<Sent> {
  switch (action.type) {
    case 'bootstrap':
      await client.bootstrap(action.record);
      return DONE;
    case 'join':
      await client.join(action.record);
      return DONE;
    case 'change-membership': {
      const { change, memberId, configIndex, term } = action;
      await client.changeMembership({ change, memberId, configIndex, term });
      return DONE;
    }
    case 'set-aside': {
      const { memberId, reason, configIndex, term } = action;
      await client.archiveData({ memberId, reason, configIndex, term });
      return DONE;
    }
    case 'put-peers':
      await client.putPeers(action.peers);
      return DONE;
    case 'put-settings':
      await client.putSettings(action.settings);
      return DONE;
    case 'put-moves':
      await client.putMigrations({ to: action.to });
      return DONE;
    case 'retire-shard':
      await client.retire();
      return DONE;
    case 'promote-shard':
      await client.promote({ epoch: action.epoch, token: action.token });
      return DONE;
    case 'recover':
      return await recover(client, { ...action.request, orderedMs: Date.now() });
    case 'switchover': {
      const { configIndex, term, target } = action;
      const request = { configIndex, term, ...(target === '' ? {} : { target }) };
      const { refusedWriteMs } = await client.switchover(request);
      return { ...DONE, refusedWriteMs };
    }
    default:
      return unreachable(action);
  }
}

async function recover(client: NodeClient, request: RecoverRequest): Promise<Sent> {
  try {
    await client.recover(request);
    return DONE;
  } catch (error) {
    if (!isPermanentRefusal(error)) throw error;
    const { message } = error.details;
    return {
      ...DONE,
      refusal: typeof message === 'string' && message !== '' ? message : error.code,
    };
  }
}

/** Detects CLIENT PAUSE. A paused primary looks idle, but acknowledges the held writes when the pause ends. */
import { setTimeout as delay } from 'node:timers/promises';
import { slotOfKey } from '#base/slot.ts';
import { orNull } from '#clients/redis/errors.ts';
import { Info } from '#clients/redis/info.ts';
import type { RedisSourceConfig } from '#protocol/replicator/config.ts';
import type { Slots } from '#replicator/redis/discovery.ts';
import { withNode } from '#replicator/redis/endpoint.ts';

const PROBE_MS = 300;

/** `unknown`: clients are blocked, and the login may not test whether a pause is the cause. */
export type PauseState = 'running' | 'paused' | 'unknown';

export function pauseStateOf(
  config: RedisSourceConfig,
  address: string,
  slots: Slots,
): Promise<PauseState> {
  return withNode(config, address, async (connection) => {
    const info = new Info(await connection.call(['INFO', 'clients']));
    const actions = info.text('paused_actions');
    if (actions !== '') return actions === 'none' ? 'running' : 'paused';
    // A pause holds PFCOUNT because it may be replicated. With a missing key, it changes nothing.
    const probe = orNull(connection.call(['PFCOUNT', keyIn(slots)])).then((count) =>
      count === null && info.number('blocked_clients') > 0 ? 'unknown' : 'running',
    );
    return await Promise.race([probe, delay(PROBE_MS, 'paused' as const)]);
  });
}

function keyIn(slots: Slots): string {
  for (let n = 0; ; n++) {
    const key = Buffer.from(`holdfast-pause-probe-${n}`);
    const slot = slotOfKey(key, 0, key.length);
    if (slots.some(([first, last]) => first <= slot && slot <= last)) return key.toString();
  }
}

import { expect, test } from 'vitest';
import { Liveness, QUIET_TICKS, UNUSED_TICKS } from './liveness.ts';

function silentLink(): Liveness {
  const link = new Liveness();
  link.isWatched = false;
  return link;
}

/** Returns the actions of `count` ticks, with `!` for an alarm. */
function ticks(link: Liveness, count: number): string {
  return Array.from({ length: count }, () => link.tick() + (link.raisesAlarm ? '!' : '')).join(' ');
}

const UNANSWERED = 'none none none! none none none close';

test('a watched link pings unless it has sent something, and closes without input', () => {
  const link = new Liveness();
  link.sent();
  expect(ticks(link, QUIET_TICKS + 1)).toBe('none ping ping! ping ping ping close');
});

test('a silent link acknowledges frames once in a tick, and does not acknowledge pings', () => {
  const link = silentLink();
  link.received(false);
  link.received(false);
  expect(ticks(link, 2)).toBe('ping none');
  link.received(true);
  expect(ticks(link, 20)).toBe(Array(20).fill('none').join(' '));
});

test('a silent link closes if a frame is not acknowledged, however many follow it', () => {
  const link = silentLink();
  const actions = Array.from({ length: QUIET_TICKS + 1 }, () => {
    link.sent();
    return ticks(link, 1);
  });
  expect(actions.join(' ')).toBe(UNANSWERED);
});

test('an unused link eventually requests a ping, and so finds that it is half-open', () => {
  const link = silentLink();
  expect(ticks(link, UNUSED_TICKS - 1)).not.toMatch(/request|ping|close/);
  expect(link.tick()).toBe('request');
  link.sent();
  expect(ticks(link, QUIET_TICKS + 1)).toBe(UNANSWERED);
});

test('a check requests one ping and raises no alarm', () => {
  const link = silentLink();
  expect(link.check()).toBe(true);
  link.sent();
  expect(link.check()).toBe(false);
  expect(ticks(link, QUIET_TICKS + 1)).toBe(UNANSWERED.replace('!', ''));
});

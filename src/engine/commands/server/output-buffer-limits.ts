/**
 * Parses and updates the `client-output-buffer-limit` setting. For each client class, it has a hard limit, a soft limit
 * and the seconds for which the soft limit may be exceeded, as in `normal 0 0 0 slave 268435456 67108864 60 pubsub
 * 33554432 8388608 60`. No client has the class `slave`, because replicas read the log.
 */
import { bytesOf } from './memory-amount.ts';

export interface OutputBufferLimit {
  readonly hardBytes: number;
  readonly softBytes: number;
  readonly softSeconds: number;
}

/** The suffixes of MemoryDB's parameter names, in the order of the values in the setting. */
const PARTS = ['hard-limit', 'soft-limit', 'soft-seconds'];
const PARAMETER = /^client-output-buffer-limit-(?<of>normal|slave|pubsub)-(?<part>[a-z-]+)$/;

/** Returns the Redis error message for an invalid change, or null if it is valid. */
export function outputBufferRule(change: string): string | null {
  const words = wordsOf(change);
  if (words.length % 4 !== 0) return 'Wrong number of arguments in buffer limit configuration.';
  for (let at = 0; at < words.length; at += 4) {
    if (!/^(?:normal|slave|replica|pubsub)$/i.test(words[at])) {
      return 'Invalid client class specified in buffer limit configuration.';
    }
  }
  for (let at = 0; at < words.length; at += 4) {
    const [hard, soft, seconds] = words.slice(at + 1, at + 4);
    if (Number.isNaN(bytesOf(hard) + bytesOf(soft)) || !/^\d{1,10}$/.test(seconds)) {
      return 'Error in hard, soft or soft_seconds setting in buffer limit configuration.';
    }
  }
  return null;
}

/** Returns `limits` with the classes named in `change` replaced by their new values. */
export function changeOutputBufferLimits(limits: string, change: string): string {
  const words = wordsOf(limits);
  const changed = wordsOf(change);
  for (let at = 0; at < changed.length; at += 4) {
    const name = changed[at].toLowerCase().replace('replica', 'slave');
    const [hard, soft, seconds] = changed.slice(at + 1, at + 4);
    const values = [bytesOf(hard), bytesOf(soft), Number(seconds)].map(String);
    words.splice(words.indexOf(name) + 1, 3, ...values);
  }
  return words.join(' ');
}

/**
 * Returns `limits` with the one value named by this MemoryDB parameter replaced. Returns null for any other parameter.
 */
export function setOutputBufferLimit(limits: string, name: string, value: string): string | null {
  const { of, part } = PARAMETER.exec(name)?.groups ?? {};
  const position = PARTS.indexOf(part);
  if (position < 0) return null;
  const words = wordsOf(limits);
  words[words.indexOf(of) + 1 + position] = String(bytesOf(value));
  return words.join(' ');
}

export function outputBufferLimitOf(
  limits: string,
  of: 'normal' | 'slave' | 'pubsub',
): OutputBufferLimit {
  const words = wordsOf(limits);
  const at = words.indexOf(of);
  const [hardBytes, softBytes, softSeconds] = words.slice(at + 1, at + 4).map(Number);
  return { hardBytes, softBytes, softSeconds };
}

function wordsOf(text: string): string[] {
  return text.split(' ').filter((word) => word !== '');
}

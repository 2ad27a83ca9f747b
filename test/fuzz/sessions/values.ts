/**
 * Generates argument values from the type and name in a command's spec. A name that is not listed here gets values of
 * its type, so a new command needs no entry. The value pools are small, so that commands often use the same data.
 */
import { latin1 } from '#base/bytes.ts';
import type { ArgumentDoc, CommandGroup } from '#engine/commands/spec.ts';
import { prefixOf } from '#storage/keyspace/databases.ts';
import type { Dice } from '../dice.ts';
import { STREAMS } from './captures.ts';
import { functionName, LIBRARY_NAMES, library, script, scriptHash } from './scripts.ts';
import { USER_NAMES } from './users.ts';

/** Hash tags: two on each half of the slots. */
export const TAGS = ['a', 'b', 'c', 'd'];
const KEY_GROUPS = [
  'string',
  'hash',
  'list',
  'set',
  'sorted-set',
  'stream',
  'geo',
  'hyperloglog',
  'json',
  'bloom',
  'search',
];
const ODD_KEYS = ['', 'STORE', 'STREAMS', '{}', `${latin1(prefixOf(1))}k`, latin1(prefixOf(0))];
const ELEMENTS = ['a', 'b', 'c', 'd', '1', '2', '', '\0\xff\r\n', 'x'.repeat(70), 'y'.repeat(5000)];
const SMALL = ['0', '1', '1', '1', '2', '2', '3', '5', '10', '100', '-1', '-2'];
export const EXTREMES = `2147483647,2147483648,4294967295,4294967296,9007199254740993,-2147483649,\
9223372036854775807,-9223372036854775808,9223372036854775808,1e400,-0,nan,inf,-inf,1.5,, 1,0x10,\
18446744073709551615-18446744073709551615`.split(',');
const DOUBLES = ['0', '1', '2', '2.5', '-1', '100', '1e3'];
const STREAM_IDS = ['*', '*', '>', '>', '0', '0', '$', '+', '1-1', '2-1', '3-*', '5-0'];
const RANGE_ENDS = ['-', '+', '-', '+', '0', '-1', '2', '(1', '[a', '(c', '-inf', '+inf', '2-1'];

const JSON_PATHS =
  '$ $ $ $ $ $ $ $ . . $.a .a a[0] $.n $.new $.* $..* $..a $[-1] $.a[1:] $..[?(@>1)] $['.split(' ');
const JSON_VALUES = [
  ...'1 "x" "x" "" "y" true null [] [1,[2]] {"a":null} {"a":[1,2],"n":1,"s":"","b":true} {'.split(
    ' ',
  ),
  JSON.stringify({ a: Array<string>(30).fill('x'.repeat(100)), n: 1, s: 'y'.repeat(5000) }),
];

const POOLS: readonly (readonly [RegExp, readonly string[]])[] = [
  [/^s:(id|last-?id|max-deleted-id)$/, STREAM_IDS],
  [/^s:(start|end|stop|min|max)$/, RANGE_ENDS],
  [/^s:(threshold|min-idle-time)$/, ['0', '1', '3', '200']],
  [/^s:(group|consumer)$/, ['g', 'g', 'g', 'h', 'STREAMS']],
  [/^s:(shard)?channel$/, ['app:{a}', 'app:{b}', 'news', '__keyevent@0__:del']],
  [/^s:(lower|upper)bound$/, [...SMALL, '2.5', 'inf']],
  [/^s:cursor$/, ['0', ...TAGS.flatMap((tag) => [`0-{${tag}}-0`, `stale-{${tag}}-7`])]],
  [/^s:path$/, JSON_PATHS],
  [/^s:json$/, JSON_VALUES],
  [/^s:capture$/, ['all', 'secrets']],
  [/^s:encoding$/, ['u8', 'i5', 'i64', 'u63']],
  [/^s:username$/, USER_NAMES],
  [/^s:password$/, ['any']],
  [/^s:prefix$/, ['app:', 'secret:', '']],
  [/^s:library-name$/, LIBRARY_NAMES],
  [/^s:command(-name)?$/, ['get', 'sort', 'georadius', 'xreadgroup', 'eval', 'zunionstore']],
  [/^s:type$/, ['string', 'list', 'zset']],
  [/^p:/, ['*', '*', 'app:*', '#', 'nosort', 'secret:{a}string*', 'app:{a}hash*->a', '[^a]?\\']],
  [/^i:(index[12]?|db|destination-db)$/, ['0', '0', '1', '1', '2', '-1']],
  [/^i:protover$/, ['2', '3']],
  [/^i:(seconds|milliseconds|ttl)$/, ['1', '5', '20', '100', '10000', '0']],
  [/^i:capacity$/, ['1', '2', '10', '5000', '1000000']],
  [/^i:iterator$/, ['0', '1', '1', '2', '9', '71', '145', '5001']],
  [/^d:error-rate$/, ['0.01', '0.001', '0.5', '1e-30', '5e-324']],
  [/^d:timeout$/, ['0', '0.001', '0.005', '0.02']],
  [/^d:(longitude|latitude)$/, ['1', '1.01', '1.02', '-85']],
  [/^d:(min|max)$/, [...DOUBLES, '-inf', '+inf', '(1']],
];

/** The context from which the values of one command are generated. */
export interface Scene {
  /** Most keys have this hash tag. */
  tag: string;
  /** Most keys begin with this prefix. */
  owner: string;
  /** Milliseconds since the Unix epoch. */
  nowMs: number;
  /** Recent replies of DUMP and FUNCTION DUMP. */
  readonly payloads: string[];
  /** The ID of the newest connection. */
  lastClientId: number;
  /** The epoch of a change capture's stream. */
  epoch: number;
}

export class Values {
  readonly #dice: Dice;
  readonly #scene: Scene;
  readonly #pools = new Map<ArgumentDoc, readonly string[] | undefined>();

  constructor(dice: Dice, scene: Scene) {
    this.#dice = dice;
    this.#scene = scene;
  }

  /** Returns a key that usually holds the type of `group` and is in the scene's slot. */
  key(group: CommandGroup): string {
    const dice = this.#dice;
    if (dice.chance(0.01)) return dice.pick(ODD_KEYS);
    if (dice.chance(group === 'stream' ? 0.1 : 0.01)) return dice.pick(STREAMS);
    const own = group === 'bitmap' ? 'string' : group;
    const type = KEY_GROUPS.includes(own) && dice.chance(0.93) ? own : dice.pick(KEY_GROUPS);
    const owner = dice.chance(0.9) ? this.#scene.owner : dice.pick(['app', 'secret']);
    const tag = dice.chance(0.95) ? this.#scene.tag : dice.pick(TAGS);
    return `${owner}:{${tag}}${type}${dice.chance(0.7) ? 1 : 2}`;
  }

  of(argument: ArgumentDoc, group: CommandGroup): string {
    const dice = this.#dice;
    const { type, name } = argument;
    if (name === 'stream' && group === 'server') return dice.pick(STREAMS);
    if (type === 'key' || name === 'key') return this.key(group);
    if (dice.chance(0.015)) return dice.pick(EXTREMES);
    const special = this.#special(name);
    if (special !== null) return special;
    if (!this.#pools.has(argument)) {
      this.#pools.set(argument, POOLS.find(([names]) => names.test(`${type[0]}:${name}`))?.[1]);
    }
    const pool = this.#pools.get(argument);
    if (pool !== undefined) return dice.pick(pool);
    if (type === 'integer') return dice.pick(SMALL);
    if (type === 'double') return dice.pick(DOUBLES);
    if (type !== 'unix-time')
      return dice.chance(0.2) ? `e${dice.below(1000)}` : dice.pick(ELEMENTS);
    const atMs = this.#scene.nowMs + dice.pick([-1000, 5, 50, 2000, 1e6]);
    return String(Math.floor(name.endsWith('milliseconds') ? atMs : atMs / 1000));
  }

  #special(name: string): string | null {
    const dice = this.#dice;
    const { payloads, lastClientId } = this.#scene;
    switch (name) {
      case 'script':
        return script(dice);
      case 'sha1':
        return scriptHash(dice);
      case 'function':
        return functionName(dice);
      case 'function-code':
        return library(dice.pick(LIBRARY_NAMES));
      case 'serialized-value':
        return payloads.length === 0 ? '' : dice.pick(payloads);
      case 'epoch':
        return String(this.#scene.epoch);
      case 'client-id':
        return String(lastClientId - dice.below(12));
      default:
        return null;
    }
  }
}

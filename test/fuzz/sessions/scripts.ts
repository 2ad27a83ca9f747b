/**
 * The scripts and functions that the fuzzer runs. All have the same body, which runs the commands in its arguments, so
 * a script can call whatever the generator makes.
 */
import { hash } from 'node:crypto';
import type { Dice } from '../dice.ts';

/** A script calls this command to use up its time slice: the fuzzer advances the clock (oracle.ts). */
export const SLOW_CALL = 'time';
/** A script that calls this command is killed, and so rolled back. */
export const FATAL_CALL = 'echo';

/** Arguments: a mode, then commands, each preceded by its word count. */
const BODY = `
local function slow() redis.call('${SLOW_CALL}') for i = 1, 25 do redis.call('ping') end end
local mode, at, last = args[1], 2, nil
local call = mode == 'call' and redis.call or redis.pcall
if mode == 'resp3' then redis.setresp(3) end
while args[at] do
  local count = math.min(math.max(tonumber(args[at]) or 1, 1), #args - at)
  last = call(unpack(args, at + 1, at + count))
  at = at + count + 1
  if mode == 'slow' then slow() slow() end
end
if mode == 'long' then for i = 1, 12 do slow() end end
if mode == 'killed' then redis.call('${FATAL_CALL}', 'x') slow() end
if mode == 'fail' then error('after its writes') end
return last`;

const MODES = [
  'call',
  'call',
  'pcall',
  'pcall',
  'pcall',
  'pcall',
  'pcall',
  'resp3',
  'fail',
  'killed',
  'killed',
];
const FLAGS = ['', 'no-writes', 'allow-oom', 'allow-cross-slot-keys', 'allow-stale,no-cluster'];
const SCRIPTS = ['', '', '', ...FLAGS.map((flags) => `#!lua flags=${flags}\n`)].map(
  (shebang) => `${shebang}local args = ARGV${BODY}`,
);
const HASHES = SCRIPTS.map((script) => hash('sha1', script));
export const LIBRARY_NAMES = ['one', 'two'];

/** Sometimes a script that the member has not compiled yet. */
export function script(dice: Dice): string {
  if (dice.chance(0.01)) return dice.pick(['syntax error', '#!lua flags=unknown\nreturn 1', '']);
  return dice.pick(SCRIPTS) + (dice.chance(0.1) ? ` -- ${dice.uint32()}` : '');
}

export function scriptHash(dice: Dice): string {
  return dice.pick(HASHES);
}

export function functionName(dice: Dice): string {
  return `${dice.pick(LIBRARY_NAMES)}${dice.below(FLAGS.length)}`;
}

export function library(name: string): string {
  const functions = FLAGS.map((flags, i) => {
    const list = flags === '' ? '' : `'${flags.replace(',', "','")}'`;
    return `redis.register_function{function_name='${name}${i}', callback=run, flags={${list}}}`;
  });
  return `#!lua name=${name}\nlocal function run(keys, args)${BODY}\nend\n${functions.join('\n')}`;
}

/** An EVAL, EVALSHA or FCALL that runs `commands` and declares `keys`, which need not be the keys that they use. */
export function scriptCall(
  dice: Dice,
  commands: readonly string[][],
  keys: readonly string[],
): string[] {
  const readOnly = dice.chance(0.1) ? '_RO' : '';
  const head = dice.pick([
    () => [`EVAL${readOnly}`, script(dice)],
    () => [`EVALSHA${readOnly}`, scriptHash(dice)],
    () => [`FCALL${readOnly}`, functionName(dice)],
  ])();
  const mode = dice.chance(0.04) ? dice.pick(['slow', 'slow', 'long']) : dice.pick(MODES);
  const calls = commands.flatMap((words) => [String(words.length), ...words]);
  return [...head, String(keys.length), ...keys, mode, ...calls];
}

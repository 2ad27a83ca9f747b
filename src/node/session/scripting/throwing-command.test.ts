/**
 * If a command of a script throws, as it does when the stack or the arena is full, the script is rolled back, and its
 * client gets exactly one reply.
 */
import { expect, test, vi } from 'vitest';
import { TestHost } from '#node/session/testing/host.ts';
import { ERRORS } from '#protocol/resp/errors.ts';

const BROKE = `-${ERRORS.scriptBroke}\r\n`;

const body = (call: string) =>
  `redis.call('SET', '{k}s', 'new') for i = 1, 3 do redis.${call}('RPUSH', '{k}l', i) end return 1`;

const CASES = ['EVAL', 'FCALL'].flatMap((command) =>
  ['call', 'pcall'].flatMap((call) =>
    ['alone', 'in MULTI'].flatMap((how) => [1, 2, 3].map((nth) => ({ command, call, how, nth }))),
  ),
);

test.each(CASES)(
  '$command $how fails if redis.$call throws at push $nth',
  ({ command, call, how, nth }) => {
    const host = new TestHost();
    const client = host.connect();
    const library = `#!lua name=l\nredis.register_function('f', function() ${body(call)} end)`;
    client.send('FUNCTION', 'LOAD', library);
    client.send('SET', '{k}s', 'old');
    const words = [command, command === 'EVAL' ? body(call) : 'f', 2, '{k}s', '{k}l'];
    const { lists } = host.keyspace;
    const push = lists.push.bind(lists);
    let count = 0;
    vi.spyOn(lists, 'push').mockImplementation((...args) => {
      if (++count === nth) throw new RangeError('Maximum call stack size exceeded');
      return push(...args);
    });

    const requests = how === 'alone' ? [words] : [['MULTI'], words, ['ECHO', 'x'], ['EXEC']];
    const replies = requests.map((request) => client.send(...request));
    expect(replies.at(-1)).toBe(how === 'alone' ? BROKE : `*2\r\n${BROKE}$1\r\nx\r\n`);
    expect(client.send('GET', '{k}s') + client.send('LLEN', '{k}l')).toBe('$3\r\nold\r\n:0\r\n');
    expect(client.send(...words) + client.send('LLEN', '{k}l')).toBe(':1\r\n:3\r\n');
  },
);

/** Implements FT._DICTLIST, with which `holdfast copy` finds the dictionaries. RediSearch has no such command. */
import { writeCell } from '#engine/search/results/values.ts';
import { searchCommand } from './search-command.ts';

export const ftDictlist = searchCommand({
  name: 'ft._dictlist',
  arity: 1,
  summary: 'Returns the names of the dictionaries.',
  complexity: 'O(N), N = dictionaries',
  operands: [],
  task: ({ catalog }) => {
    const names = catalog.dictionaries.map(([name]) => name);
    return ({ reply }) => writeCell(reply, names);
  },
});

/**
 * Generates commands from the argument documentation in the command table, so every command is covered as soon as it is
 * in the table. Some commands are then mutated: options are repeated, reordered or truncated, and values are replaced
 * by keywords.
 */
import type { CommandEntry, CommandIndex } from '#engine/commands/command-index.ts';
import type { ArgumentDoc, CommandGroup } from '#engine/commands/spec.ts';
import type { Dice } from '../dice.ts';
import { searchArguments } from './search.ts';
import { EXTREMES, type Values } from './values.ts';

/** Matches the names of arguments that hold the number of values in the next argument. */
const COUNTS = /^num(keys|fields|ids)$/;

/** Returns the relative frequency of a command. Commands that are slow or that destroy accumulated state are rare. */
function weightOf({ hasKeys, isWrite, isReadOnly, fullName, spec }: CommandEntry): number {
  if (/^(flush|function\|(flush|delete)|script\|flush|client\|(pause|kill)|command)/.test(fullName))
    return 1;
  // Keys that follow a keyword are the hardest to locate.
  if (isWrite && spec.keys.some(({ begin }) => !('index' in begin))) return 300;
  if (hasKeys) return isWrite ? 60 : 25;
  return isWrite || isReadOnly || spec.group === 'scripting' ? 12 : 4;
}

function tokensOf(docs: readonly ArgumentDoc[] = []): string[] {
  return docs.flatMap((doc) => [...(doc.token ? [doc.token] : []), ...tokensOf(doc.arguments)]);
}

export class Generator {
  /** Every command and subcommand that can run. */
  readonly entries: readonly CommandEntry[];
  readonly #dice: Dice;
  readonly #values: Values;
  readonly #weighted: CommandEntry[];
  readonly #withoutKeyspace: CommandEntry[];

  /** Each seed favors one command group, and a few commands, so that their rare states are reached. */
  constructor(commands: CommandIndex, dice: Dice, values: Values) {
    this.#dice = dice;
    this.#values = values;
    this.entries = commands.commands
      .flatMap((entry) => [entry, ...entry.subcommands])
      .filter(({ run }) => run !== undefined);
    const group = dice.pick(this.entries).spec.group;
    this.#weighted = this.entries.flatMap((entry) => {
      const factor = (entry.spec.group === group ? 4 : 1) * (dice.chance(0.05) ? 8 : 1);
      return Array.from({ length: weightOf(entry) * factor }, () => entry);
    });
    this.#withoutKeyspace = this.#weighted.filter(({ touchesKeyspace }) => !touchesKeyspace);
  }

  /** A command that does not use the keyspace. */
  withoutKeyspace(): string[] {
    return this.command(this.#dice.pick(this.#withoutKeyspace));
  }

  command(entry: CommandEntry = this.#dice.pick(this.#weighted)): string[] {
    const dice = this.#dice;
    const { group, arguments: docs = [] } = entry.spec;
    const isFreeForm = group === 'search' && !entry.name.startsWith('ft.sug');
    const parts = isFreeForm
      ? searchArguments(dice, entry.name, () => this.#values.key('hash'))
      : this.#parts(docs, group);
    if (docs.length > 0 && dice.chance(0.25)) {
      for (let left = dice.between(1, 3); left > 0; left--) this.#mutate(parts, docs, group);
    }
    return [...entry.fullName.split('|'), ...parts.flat()];
  }

  /** Returns the generated values for each documented argument. */
  #parts(docs: readonly ArgumentDoc[], group: CommandGroup): string[][] {
    const dice = this.#dice;
    const parts: string[][] = [];
    // Repeatable arguments get the same count, such as keys and weights, or streams and IDs.
    const times = dice.chance(0.01) ? dice.between(20, 200) : dice.pick([1, 1, 2, 3]);
    for (const doc of docs) {
      if (doc.flags?.includes('optional') && dice.chance(0.6)) continue;
      if (COUNTS.test(doc.name)) parts.push([...(doc.token ? [doc.token] : []), String(times)]);
      else parts.push(this.#words(doc, group, doc.flags?.includes('multiple') ? times : 1));
    }
    return parts;
  }

  #words(doc: ArgumentDoc, group: CommandGroup, times: number): string[] {
    const words: string[] = [];
    for (let i = 0; i < times; i++) {
      if (doc.token !== undefined && (i === 0 || doc.flags?.includes('multiple_token'))) {
        words.push(doc.token);
      }
      const inner = doc.arguments ?? [];
      if (doc.type === 'block') words.push(...this.#parts(inner, group).flat());
      else if (doc.type === 'oneof') words.push(...this.#words(this.#dice.pick(inner), group, 1));
      else if (doc.type !== 'pure-token') words.push(this.#values.of(doc, group));
    }
    return words;
  }

  #mutate(parts: string[][], docs: readonly ArgumentDoc[], group: CommandGroup): void {
    const dice = this.#dice;
    const at = dice.below(parts.length + 1);
    const part = parts[at] ?? [];
    const options = docs.filter((doc) => tokensOf([doc]).length > 0);
    const option = (): string[] =>
      this.#words(dice.pick(options.length > 0 ? options : docs), group, 1);
    const repeat = (): void => {
      let doc = dice.pick(options.length > 0 ? options : docs);
      if (doc.type === 'oneof' && doc.token === undefined) doc = dice.pick(doc.arguments ?? []);
      parts.push(this.#words(doc, group, 1), this.#words(doc, group, 1));
    };
    const replace = (word: string): unknown => part.splice(dice.below(part.length + 1), 1, word);
    dice.pick([
      () => parts.push(option()),
      repeat,
      repeat,
      repeat,
      () => parts.splice(at, 0, option()),
      () => parts.push(...parts.splice(at, 1)),
      () => parts.splice(at, 1),
      () => part.pop(),
      () => replace(dice.pick([...tokensOf(docs), 'STORE'])),
      () => replace(dice.pick(EXTREMES)),
      () => replace(this.#values.key(group)),
    ])();
  }
}

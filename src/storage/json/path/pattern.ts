/**
 * Matches the regular expressions of `=~` without backtracking, by simulating their automaton. The JavaScript engine
 * only evaluates single characters, classes and assertions.
 */
import { text } from '#base/bytes.ts';
import { JSON_ERRORS, JsonError } from '#storage/json/errors.ts';
import { type Budget, checkLimit, VISIT_COST } from '#storage/json/limits.ts';

const MAX_PATTERN_BYTES = 1024;
const MAX_INSTRUCTIONS = 4096;
const MAX_NESTED_GROUPS = 32;
/** The engine takes up to a millisecond to compile a class with Unicode properties. */
const COMPILE_COST_PER_BYTE = 50_000;

const TOKEN = /\[(?:[^\]\\]|\\.)*\]|\\[pP]\{\w+\}|\\x\w\w|\\.|\(\?:|(?:[*+?]|\{\d+,?\d*\})\??|./gsu;
const QUANTIFIER = /^(?:[*+?]|\{(\d+)(,?)(\d*)\})/;
const ASSERTIONS: ReadonlySet<string> = new Set(['^', '$', '\\b', '\\B']);
const IGNORE_CASE = '(?i)';

/** The offsets of a jump are relative, so a program can be repeated by copying it. */
type Instruction =
  | { readonly type: 'character' | 'assertion'; readonly test: RegExp }
  | { readonly type: 'jump'; readonly offsets: readonly number[] };
type Program = readonly Instruction[];

const MAX_CACHED_PROGRAMS = 16;
const programs = new Map<string, Program>();

/** Returns whether the pattern matches any part of the subject. Both are UTF-8. */
export function matchesPattern(pattern: Uint8Array, subject: Uint8Array, budget: Budget): boolean {
  checkLimit('the length of a regular expression', pattern.length, MAX_PATTERN_BYTES);
  const source = text(pattern);
  let program = programs.get(source);
  if (program === undefined) {
    budget.charge(pattern.length * COMPILE_COST_PER_BYTE);
    program = new Compiler(source).compile();
    if (programs.size === MAX_CACHED_PROGRAMS) programs.clear();
    programs.set(source, program);
  }
  budget.charge(program.length + (subject.length + VISIT_COST) * VISIT_COST);
  return run(program, text(subject), budget);
}

function run(program: Program, subject: string, budget: Budget): boolean {
  const visitedAt = new Int32Array(program.length).fill(-1);
  let pending: number[] = [];
  for (let at = 0; at <= subject.length; at += (subject.codePointAt(at) ?? 0) > 0xffff ? 2 : 1) {
    const next: number[] = [];
    for (let state: number | undefined = 0; state !== undefined; state = pending.pop()) {
      if (state === program.length) return true;
      if (visitedAt[state] === at) continue;
      visitedAt[state] = at;
      budget.charge(VISIT_COST);
      const instruction = program[state];
      if (instruction.type === 'jump') {
        for (const offset of instruction.offsets) pending.push(state + offset);
        continue;
      }
      instruction.test.lastIndex = at;
      if (!instruction.test.test(subject)) continue;
      (instruction.type === 'character' ? next : pending).push(state + 1);
    }
    pending = next;
  }
  return false;
}

function jump(...offsets: number[]): Instruction {
  return { type: 'jump', offsets };
}

function checkProgramSize(instructions: number): void {
  checkLimit('the expanded size of a regular expression', instructions, MAX_INSTRUCTIONS);
}

function fail(fault: string): never {
  throw new JsonError(JSON_ERRORS.pattern(fault));
}

function boundsOf([symbol, least, comma, most]: RegExpExecArray): [least: number, most: number] {
  if (symbol === '*') return [0, Infinity];
  if (symbol === '+') return [1, Infinity];
  if (symbol === '?') return [0, 1];
  if (comma === '') return [Number(least), Number(least)];
  return [Number(least), most === '' ? Infinity : Number(most)];
}

function repeat(body: Program, least: number, most: number): Program {
  if (least > most) fail('the bounds of a repetition are reversed');
  const copies = most === Infinity ? least + 1 : most;
  checkProgramSize(copies * (body.length + 1));
  const optional =
    most === Infinity
      ? [jump(1, body.length + 2), ...body, jump(-body.length - 1)]
      : [jump(1, body.length + 1), ...body];
  return Array.from({ length: copies }, (_, copy) => (copy < least ? body : optional)).flat();
}

class Compiler {
  readonly #tokens: readonly string[];
  readonly #flags: string;
  #at = 0;

  constructor(source: string) {
    const ignoresCase = source.startsWith(IGNORE_CASE);
    this.#flags = ignoresCase ? 'iuy' : 'uy';
    this.#tokens = source.slice(ignoresCase ? IGNORE_CASE.length : 0).match(TOKEN) ?? [];
  }

  compile(): Program {
    const program = this.#alternatives(0);
    if (this.#at < this.#tokens.length) fail("unmatched ')'");
    return program;
  }

  #alternatives(depth: number): Program {
    checkLimit('the nesting depth of a regular expression', depth, MAX_NESTED_GROUPS);
    let program = this.#sequence(depth);
    while (this.#tokens[this.#at] === '|') {
      this.#at++;
      const other = this.#sequence(depth);
      program = [jump(1, program.length + 2), ...program, jump(other.length + 1), ...other];
      checkProgramSize(program.length);
    }
    return program;
  }

  #sequence(depth: number): Program {
    let program: Program = [];
    while (!['|', ')', undefined].includes(this.#tokens.at(this.#at))) {
      const atom = this.#atom(depth);
      const quantifier = QUANTIFIER.exec(this.#tokens.at(this.#at) ?? '');
      if (quantifier !== null) this.#at++;
      program = program.concat(quantifier === null ? atom : repeat(atom, ...boundsOf(quantifier)));
      checkProgramSize(program.length);
    }
    return program;
  }

  #atom(depth: number): Program {
    const token = this.#tokens[this.#at++];
    if (token.startsWith('(')) {
      const group = this.#alternatives(depth + 1);
      if (this.#tokens[this.#at++] !== ')') fail("unmatched '('");
      return group;
    }
    // JavaScript's Unicode mode rejects needless escapes such as `\@`, which other engines accept.
    const source = token.replaceAll(
      /\\(\W)/gu,
      (_, symbol: string) => `\\u{${symbol.codePointAt(0)?.toString(16)}}`,
    );
    try {
      const test = new RegExp(source, this.#flags);
      return [{ type: ASSERTIONS.has(token) ? 'assertion' : 'character', test }];
    } catch {
      return fail(`unexpected or unsupported '${token}'`);
    }
  }
}

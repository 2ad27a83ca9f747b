/**
 * Finds the Lua globals that a function library uses and that exist only from engine version 7.3. Below that version,
 * such a library registers no functions, or its functions fail when they are called.
 *
 * The scan ignores scopes: once a library has declared a variable with the name of a global, the name refers to that
 * variable. The scan can therefore miss a use of the global, but it does not mistake a variable for the global.
 */

const LATER_GLOBALS = ['server', 'os'] as const;

/** Matches the start of a long string or a comment, a name or number, or an operator. */
const TOKEN = /(?:--)?\[(=*)\[|--|\w+|\.{2,3}|==|\S/g;

/** Returns the name of such a global that the library reads, or null. */
export function findLaterGlobal(code: string): string | null {
  return LATER_GLOBALS.find((name) => code.includes(name) && readsGlobal(code, name)) ?? null;
}

/** Decides by the first occurrence of `name` that is not a field of a table. */
function readsGlobal(code: string, name: string): boolean {
  const tokens = tokensOf(code);
  const next = (): string => tokens.next().value ?? '';
  let isDeclaring = false;
  let isInFunctionHead = false;
  for (let last = '', token = next(); token !== ''; last = token, token = next()) {
    if (token === 'function' || token === ')') isInFunctionHead = token === 'function';
    isDeclaring =
      last === 'local' || last === 'for' || (isDeclaring && (last === ',' || token === ','));
    if (token !== name || last === '.' || last === ':') continue;
    if (isInFunctionHead) return false;
    token = next();
    // The value in `local server = server or redis` is the global.
    if (isDeclaring) return token === '=' && next() === name;
    // A name before `=` is a key in a table constructor.
    if (token !== '=') return true;
  }
  return false;
}

/** Yields the tokens after the first line, which names the library. Skips comments, and yields `"` for a string. */
function* tokensOf(code: string): Generator<string, undefined> {
  const pattern = new RegExp(TOKEN);
  const after = (text: string): number => {
    const at = code.indexOf(text, pattern.lastIndex);
    return at < 0 ? code.length : at + text.length;
  };
  pattern.lastIndex = after('\n');
  for (let found = pattern.exec(code); found !== null; found = pattern.exec(code)) {
    const [token, level] = found;
    if (token === '--') {
      pattern.lastIndex = after('\n');
    } else if (token.length > 1 && token.endsWith('[')) {
      pattern.lastIndex = after(`]${level}]`);
      if (token.startsWith('[')) yield '"';
    } else if (token === '"' || token === "'") {
      let at = pattern.lastIndex;
      while (at < code.length && code[at] !== token) at += code[at] === '\\' ? 2 : 1;
      pattern.lastIndex = at + 1;
      yield '"';
    } else {
      yield token;
    }
  }
}

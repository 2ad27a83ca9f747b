/**
 * Makes constants of the functions and classes of a built program.
 *
 * A function declaration is a variable, and so is a class as the bundler writes it: compiled code looks up at each
 * call whether it still holds what was inlined. Functions move to the top, where the language puts declarations too.
 */
import { type ESTree, parseSync } from 'rolldown/utils';

/** Takes and gives a module that assigns to none of them. Throws where `code`, of the file `name`, is none. */
export function withConstantFunctions(name: string, code: string): string {
  const { program, errors } = parseSync(name, code);
  if (errors.length > 0) throw new Error(`${name}: ${errors[0].message}`);
  const functions: string[] = [];
  const others: string[] = [];
  for (const one of program.body) {
    if (one.type === 'FunctionDeclaration' && one.id !== null) {
      const nameless = code.slice(one.start, one.id.start) + code.slice(one.id.end, one.end);
      functions.push(`const ${one.id.name} = ${nameless};`);
    } else {
      const text = code.slice(one.start, one.end);
      others.push(namesClass(one) ? text.replace(/^var /, 'const ') : text);
    }
  }
  return [...functions, ...others, ''].join('\n');
}

function namesClass(one: ESTree.Statement | ESTree.Directive): boolean {
  if (one.type !== 'VariableDeclaration') return false;
  return one.declarations.every(({ init }) => init?.type === 'ClassExpression');
}

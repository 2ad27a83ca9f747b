/**
 * Rewrites the top-level functions and classes of a bundled program as constants, so that V8 can inline them without
 * checks.
 *
 * A function declaration is a mutable binding, and so is a class as the bundler emits it. Optimized code must therefore
 * check at each call that the binding still holds the inlined function. Functions move to the top of the file to
 * preserve hoisting.
 */
import { type ESTree, parseSync } from 'rolldown/utils';

/**
 * Transforms the module `code`, which must not reassign its functions or classes. Throws an error with the file `name`
 * if it does not parse.
 */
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

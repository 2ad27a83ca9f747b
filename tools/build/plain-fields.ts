/**
 * Rewrites class fields so that V8 can track their types.
 *
 * A field declared without a value holds `undefined` until the constructor assigns it. V8 then treats it as mutable and
 * of any type, and optimized code checks it at each use. Without the declaration, V8 sees a constant of one class, or a
 * small integer. Private fields must be declared, so they become plain fields with the class name as a suffix.
 *
 * The type checker has already enforced privacy. The only visible difference is that these fields appear in JSON and in
 * `Object.keys`.
 */
import { type ESTree, parseSync, Visitor } from 'rolldown/utils';

/** Transforms the TypeScript source `code`. Throws an error with the file `name` if it does not parse. */
export function withPlainFields(name: string, code: string): string {
  const { program, errors } = parseSync(name, code);
  if (errors.length > 0) throw new Error(`${name}: ${errors[0].message}`);
  /** The enclosing classes, innermost last. */
  const classes: ESTree.Class[] = [];
  let result = '';
  let copied = 0;
  const replace = ({ start, end }: ESTree.Span, text: string): void => {
    // Skip nodes inside a range that has already been replaced.
    if (start < copied) return;
    result += code.slice(copied, start) + text;
    copied = end;
  };
  const plainName = (field: string): string => {
    const owner = classes.findLast((one) => declares(one, field));
    return `${field}$${owner?.id?.name ?? owner?.start}`;
  };
  const enter = (one: ESTree.Class): void => void classes.push(one);
  const leave = (): void => void classes.pop();
  new Visitor({
    ClassDeclaration: enter,
    ClassExpression: enter,
    'ClassDeclaration:exit': leave,
    'ClassExpression:exit': leave,
    PropertyDefinition(field) {
      if (field.value === null) replace(field, '');
    },
    BinaryExpression({ left }: ESTree.BinaryExpression | ESTree.PrivateInExpression) {
      if (left.type === 'PrivateIdentifier') replace(left, `'${plainName(left.name)}'`);
    },
    PrivateIdentifier(field) {
      replace(field, plainName(field.name));
    },
  }).visit(program);
  return result + code.slice(copied);
}

function declares({ body }: ESTree.Class, field: string): boolean {
  return body.body.some(
    (one) => 'key' in one && one.key.type === 'PrivateIdentifier' && one.key.name === field,
  );
}

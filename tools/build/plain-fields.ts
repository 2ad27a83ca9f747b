/**
 * Gives the classes of a source file fields that V8 can know something about.
 *
 * A field that is declared without a value holds `undefined` until the constructor gives it one. So for V8 it may hold
 * anything, and it changes: compiled code looks at what it is, at each use. Without the declaration it is a constant of
 * one class, or a small integer. Private fields cannot go undeclared, so they become plain ones, named by class.
 *
 * The type checker has seen to privacy by then. What differs: such fields show in JSON and in `Object.keys`.
 */
import { type ESTree, parseSync, Visitor } from 'rolldown/utils';

/** Takes and gives TypeScript. Throws where `code`, of the file `name`, is none. */
export function withPlainFields(name: string, code: string): string {
  const { program, errors } = parseSync(name, code);
  if (errors.length > 0) throw new Error(`${name}: ${errors[0].message}`);
  /** Those that the walk is in, the innermost last. */
  const classes: ESTree.Class[] = [];
  let result = '';
  let copied = 0;
  const replace = ({ start, end }: ESTree.Span, text: string): void => {
    // a part of what is replaced already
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

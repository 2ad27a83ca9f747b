/** Renders the reference of the custom resources from their declarations in src/api. */
import { API_VERSION, type KindDefinition, KINDS } from '#api/kinds.ts';
import type { Rule } from '#api/schema/rules.ts';
import type { Fields, Node, Schema } from '#api/schema/schema.ts';
import { code, escaped, linkTo, page, table, title } from './markdown.ts';
import { describePattern } from './patterns.ts';

const INTRODUCTION = `The custom resources in \`${API_VERSION}\` are all namespaced. You set \`spec\`, and the operator
writes \`status\`. The page of each kind lists all its fields.`;

const NOTATION = `- \`[]\` in a path stands for each item of a list.
- A required field of an optional object is required only if you set the object.
- A field without a default is unset unless you set it. Its description explains the behavior in that case.
- A quantity is a Kubernetes quantity, such as \`500m\` or \`2Gi\`.
- The API server enforces the limits and rules in the tables. The operator checks further constraints, such as that a volume cannot
  shrink, and reports them in the [\`Accepted\` condition](conditions.md#accepted).
- [Member options](options.md) lists the names that \`spec.parameters\` accepts.`;

interface Field {
  readonly path: string;
  readonly node: Node;
  /** The path of an earlier field with the same nested fields. */
  readonly sameAs?: string;
}

/** Returns the path of a kind's page, relative to the index. */
export function pagePathOf({ kind }: KindDefinition): string {
  return `resources/${kind.toLowerCase()}.md`;
}

export function renderResourceIndex(): string {
  const overview = Object.values(KINDS).map((definition) => [
    `[${definition.kind}](${pagePathOf(definition)})`,
    code(definition.plural),
    code(definition.shortName),
    escaped(definition.description),
  ]);
  return page([
    title('Custom resources', 'src/api'),
    INTRODUCTION,
    table(['Kind', 'Plural', 'Short name', 'Description'], overview),
    '## Reading the tables',
    NOTATION,
  ]);
}

export function renderKind(definition: KindDefinition): string {
  const { kind, description, spec, status, rootRules, updateRules = [], specRules } = definition;
  const immutable = 'Immutable fields';
  const transitions = [
    ...specRules.filter((rule) => rule.checkTransition !== undefined),
    ...updateRules.map((rule) => ({ ...rule, field: rule.field.replace(/^spec\./, '') })),
  ];
  const specRow = ({ path, node, sameAs }: Field): string[] => {
    const isRestricted = transitions.some((rule) => path === `spec.${subjectOf(rule)}`);
    const restriction = isRestricted ? [linkTo(immutable, 'changes are restricted')] : [];
    const limits = [...limitsOf(node.schema), ...restriction].join('; ');
    return [code(path), typeOf(node.schema), defaultOf(node), limits, descriptionOf(node, sameAs)];
  };
  const statusRow = ({ path, node, sameAs }: Field): string[] => {
    const limits = limitsOf(node.schema).join('; ');
    return [code(path), typeOf(node.schema), limits, descriptionOf(node, sameAs)];
  };
  const validations = specRules.filter((rule) => !transitions.includes(rule));
  const listed = new Map<string, string>();
  return page([
    title(kind, 'src/api'),
    escaped(description),
    '[Custom resources](../resources.md#reading-the-tables) explains the notation, and lists the other kinds.',
    '## Spec',
    ...groupedTables(fieldsBelow('spec', spec, listed), specRow),
    ...ruleSection(immutable, ruleRows('spec.', transitions)),
    ...ruleSection('Validation rules', [
      ...ruleRows('', rootRules),
      ...ruleRows('spec.', validations),
    ]),
    '## Status',
    table(
      ['Field', 'Type', 'Limits', 'Description'],
      fieldsBelow('status', status, listed).map(statusRow),
    ),
  ]);
}

/** Returns one table for the simple fields of a spec, and a section for each field that has nested fields. */
function groupedTables(
  fields: readonly Field[],
  row: (field: Field) => string[],
): readonly string[] {
  const header = ['Field', 'Type', 'Default', 'Limits', 'Description'];
  const groups = [...Map.groupBy(fields, ({ path }) => /^spec\.\w+/.exec(path)?.[0])];
  const simple = groups.flatMap(([, group]) => (group.length === 1 ? group : []));
  const nested = groups.filter(([, group]) => group.length > 1);
  return [
    table(header, simple.map(row)),
    ...nested.flatMap(([path, group]) => [`### ${path}`, table(header, group.map(row))]),
  ];
}

function ruleRows(prefix: string, rules: readonly Rule<never>[]): string[][] {
  return rules.map((rule) => [code(prefix + subjectOf(rule)), escaped(rule.message)]);
}

/** Returns the field that a rule restricts. Its message may start with a path below the field that its error names. */
function subjectOf({ field, message }: Rule<never>): string {
  return message.startsWith(`${field}.`) ? message.split(' ')[0] : field;
}

function ruleSection(heading: string, rows: readonly string[][]): readonly string[] {
  return rows.length === 0 ? [] : [`## ${heading}`, table(['Field', 'Rule'], rows)];
}

/**
 * Returns the fields nested in `node`, with each parent before its children. A backup location that repeats an
 * earlier one only refers to it.
 * @param listed the path of each listed location, by its fields as JSON
 */
function fieldsBelow(
  path: string,
  { schema }: Node,
  listed: Map<string, string>,
): readonly Field[] {
  if (schema.type === 'list') return fieldsBelow(`${path}[]`, schema.item, listed);
  if (schema.type === 'map') return fieldsBelow(`${path}.*`, schema.value, listed);
  const fields: Fields = schema.type === 'object' ? schema.fields : {};
  return Object.entries(fields).flatMap(([name, node]) => {
    const field = { path: `${path}.${name}`, node };
    if (node.schema.type === 'object' && 's3' in node.schema.fields) {
      const key = JSON.stringify(node.schema.fields);
      const sameAs = listed.get(key);
      if (sameAs !== undefined) return [{ ...field, sameAs }];
      listed.set(key, field.path);
    }
    return [field, ...fieldsBelow(field.path, node, listed)];
  });
}

function descriptionOf(node: Node, sameAs: string | undefined): string {
  return escaped(node.description) + (sameAs ? ` It has the fields of ${code(sameAs)}.` : '');
}

function typeOf(schema: Schema): string {
  if (schema.type === 'list') return `list of ${typeOf(schema.item.schema)}s`;
  if (schema.type === 'map') return `map of ${typeOf(schema.value.schema)}s`;
  return schema.type === 'string' && schema.format === 'date-time' ? 'timestamp' : schema.type;
}

/** An empty default means the same as unset, so it is not shown. */
function defaultOf({ presence, fallback }: Node): string {
  if (presence === 'required') return 'required';
  if (typeof fallback === 'number' || typeof fallback === 'boolean') return code(`${fallback}`);
  return typeof fallback === 'string' && fallback !== '' ? code(scalar(fallback)) : '';
}

/** Quotes a string that YAML would read as another type. */
function scalar(text: string): string {
  return /^([\d.]*|True|False)$/.test(text) ? `"${text}"` : text;
}

function limitsOf(schema: Schema): readonly string[] {
  switch (schema.type) {
    case 'string': {
      const { values, format, minLength, maxLength, pattern } = schema;
      if (values !== undefined) return [values.map((value) => code(scalar(value))).join(', ')];
      if (format !== undefined) return ['RFC 3339'];
      const length = `${range(minLength, maxLength)} characters`;
      return pattern === undefined ? [length] : [`${describePattern(pattern)}, ${length}`];
    }
    case 'integer':
    case 'number':
      return [range(schema.minimum, schema.maximum)].filter((text) => text !== '');
    case 'list': {
      const items = schema.listType === 'set' ? 'unique items' : 'items';
      const key = schema.mapKey === undefined ? '' : `, unique by ${code(schema.mapKey)}`;
      const each = limitsOf(schema.item.schema).map((limit) => `each item: ${limit}`);
      return [`at most ${schema.maxItems} ${items}${key}`, ...each];
    }
    case 'map': {
      const each = limitsOf(schema.value.schema).map((limit) => `each value: ${limit}`);
      return [`at most ${schema.maxProperties} entries`, ...each];
    }
    default:
      return [];
  }
}

function range(minimum: number | undefined, maximum: number | undefined): string {
  if (minimum === undefined) return maximum === undefined ? '' : `at most ${maximum}`;
  return maximum === undefined ? `at least ${minimum}` : `${minimum} to ${maximum}`;
}

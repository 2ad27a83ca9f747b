/** Renders the reference of the Helm values from values.yaml. The comment above a value is its description. */
import { isMap, isNode, isScalar, parseDocument, stringify, type YAMLMap } from 'yaml';
import { code, escaped, page, table, title } from './markdown.ts';

export const VALUES_FILE = 'charts/holdfast/values.yaml';

const INTRODUCTION = `This page lists every value of the Helm chart in \`charts/holdfast\`. Pass values to Helm with \`--set\` or in a file with
\`--values\`. [Install](../how-to/install.md) describes the installation. A row without a default groups the values below it.`;

/** Throws if a value has no comment. */
export function renderHelmValues(yaml: string): string {
  const { contents, errors } = parseDocument(yaml);
  if (errors.length > 0) throw errors[0];
  if (!isMap(contents)) throw new Error(`${VALUES_FILE} must contain a map`);
  return page([
    title('Helm values', VALUES_FILE),
    INTRODUCTION,
    table(['Value', 'Default', 'Description'], rowsOf(contents, '')),
  ]);
}

/** A map in block style is a group of values. A map in flow style, such as `{cpu: 1}`, is one value. */
function rowsOf(map: YAMLMap, prefix: string): string[][] {
  return map.items.flatMap(({ key, value }, at) => {
    if (!isScalar(key)) throw new Error(`${VALUES_FILE}: a key in ${prefix} is not a string`);
    // Helm's --set requires a backslash before a dot in a key.
    const path = prefix + String(key.value).replaceAll('.', '\\.');
    // The parser attaches the comment above the first key of a nested map to the map.
    const comment = (key.commentBefore ?? (at === 0 ? map.commentBefore : null) ?? '').trim();
    if (comment === '') throw new Error(`${VALUES_FILE}: add a comment above ${path}`);
    if (isMap(value) && value.flow !== true) {
      return [[code(path), '', escaped(comment)], ...rowsOf(value, `${path}.`)];
    }
    const fallback = stringify(isNode(value) ? value.toJSON() : null, {
      collectionStyle: 'flow',
      flowCollectionPadding: false,
      lineWidth: 0,
    });
    return [[code(path), code(fallback.trim()), escaped(comment)]];
  });
}

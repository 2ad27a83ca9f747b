/**
 * Parses YAML as kubectl does (YAML 1.1 where it matters): `yes` and `off` are booleans, `0644` is octal, and `<<`
 * merges. For error messages, each document records the line and the source text of its fields.
 */
import { isNode, isScalar, LineCounter, parseAllDocuments, type ScalarTag } from 'yaml';

export interface ManifestDocument {
  readonly value: unknown;
  /** Returns the line, counted from 1, of a field such as `spec.users[0].name`, or of its nearest existing parent. */
  readonly lineOf: (field: string) => number;
  /** Returns the source text of a scalar field; null if the field is not a scalar. */
  readonly typed: (field: string) => string | null;
}

export interface YamlProblem {
  readonly problem: string;
  readonly line: number;
}

const BOOLEAN: ScalarTag = {
  tag: 'tag:yaml.org,2002:bool',
  default: true,
  test: /^(?:[yYnN]|yes|Yes|YES|no|No|NO|on|On|ON|off|Off|OFF|true|True|TRUE|false|False|FALSE)$/,
  resolve: (text) => /^(?:y|on|t)/i.test(text),
};

const INTEGER: ScalarTag = {
  tag: 'tag:yaml.org,2002:int',
  default: true,
  test: /^[-+]?(?:0[bB][01_]+|0[oO]?[0-7_]+|0[xX][\da-fA-F_]+|[1-9][\d_]*)$/,
  resolve: (text) => {
    const digits = text.replaceAll(/[-+_]/g, '').replace(/^0(?=\d)/, '0o');
    return text.startsWith('-') ? -Number(digits) : Number(digits);
  },
};

/** Parses the documents of `text`, which must have LF line endings. Empty documents are skipped. */
export function manifestDocuments(text: string): (ManifestDocument | YamlProblem)[] {
  const lineCounter = new LineCounter();
  const lineAt = (offset: number): number => lineCounter.linePos(offset).line;
  const documents = parseAllDocuments(text, {
    lineCounter,
    prettyErrors: false,
    merge: true,
    customTags: (tags) => [BOOLEAN, INTEGER, ...tags],
  });
  if ('empty' in documents) return [];
  return documents.flatMap((document): (ManifestDocument | YamlProblem)[] => {
    const start = document.contents?.range?.[0] ?? document.range[0];
    const [error] = document.errors;
    if (error !== undefined) {
      return [{ problem: `not YAML: ${error.message}`, line: lineAt(error.pos[0]) }];
    }
    let value: unknown;
    try {
      value = document.toJS();
    } catch (error) {
      // For example, too many nested aliases.
      const problem = `not YAML: ${error instanceof Error ? error.message : String(error)}`;
      return [{ problem, line: lineAt(start) }];
    }
    if (value === null) return [];
    const nodeAt = (path: readonly string[]): unknown => document.getIn(path, true);
    return [
      {
        value,
        lineOf: (field) => {
          const path = pathOf(field);
          for (; path.length > 0; path.pop()) {
            const node = nodeAt(path);
            if (isNode(node) && node.range) return lineAt(node.range[0]);
          }
          return lineAt(start);
        },
        typed: (field) => {
          const node = nodeAt(pathOf(field));
          return isScalar(node) && node.source !== undefined ? node.source : null;
        },
      },
    ];
  });
}

/** Splits a path such as `spec.users[0].name` into its parts. */
function pathOf(field: string): string[] {
  return field.split(/[.[\]]+/).filter((part) => part !== '');
}

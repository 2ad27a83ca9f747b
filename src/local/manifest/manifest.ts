/**
 * Loads manifest files for local mode. They are the same YAML that `kubectl apply` accepts, validated with the same
 * schema and rules as the API server and the operator use. An unsupported kind is an error instead of being skipped,
 * because its author expects it to have an effect.
 */
import { readdirSync, readFileSync, statSync } from 'node:fs';
import { join } from 'node:path';
import {
  type Acl,
  API_VERSION,
  isKind,
  type Kind,
  type MemoryCluster,
  type ParameterGroup,
  type Snapshot,
  type SubnetGroup,
  type User,
} from '#api/kinds.ts';
import { parseManifest } from '#api/schema/parse.ts';
import { oddLines } from './lookalike-characters.ts';
import { manifestText } from './text.ts';
import { type ManifestDocument, manifestDocuments } from './yaml.ts';

export interface Secret {
  readonly name: string;
  /** The decoded values. */
  readonly data: ReadonlyMap<string, Uint8Array>;
}
import { generatedPasswordProblem } from './generated-passwords.ts';

/** All loaded objects, by name. Local mode has only one namespace. */
export interface Manifests {
  readonly clusters: ReadonlyMap<string, MemoryCluster>;
  readonly users: ReadonlyMap<string, User>;
  readonly acls: ReadonlyMap<string, Acl>;
  readonly snapshots: ReadonlyMap<string, Snapshot>;
  readonly parameterGroups: ReadonlyMap<string, ParameterGroup>;
  readonly subnetGroups: ReadonlyMap<string, SubnetGroup>;
  readonly secrets: ReadonlyMap<string, Secret>;
}

/** All problems in the manifests, one line each. */
export class ManifestError extends Error {
  override readonly name = 'ManifestError';
  readonly code = 'MANIFEST_INVALID';
  readonly problems: readonly string[];

  constructor(problems: readonly string[]) {
    super(problems.join('\n'));
    this.problems = problems;
  }
}

/** The file and document that an object came from. */
interface Source {
  readonly file: string;
  readonly document: ManifestDocument;
  /** For an item of a List, its path in the document. */
  readonly prefix: string;
}

/** Reads and validates the files. Throws a {@link ManifestError} with the problems of all files. */
export function loadManifests(paths: readonly string[]): Manifests {
  return validateManifests(readManifestFiles(paths));
}

/** The content of a file, or the reason why it cannot be read. */
export type ManifestFile =
  { readonly file: string; readonly bytes: Uint8Array } | { readonly problem: string };

export function readManifestFiles(paths: readonly string[]): readonly ManifestFile[] {
  return paths.flatMap((path): readonly ManifestFile[] => {
    try {
      if (path === '-') return [{ file: 'stdin', bytes: readFileSync(0) }];
      return filesAt(path).map((file) => ({ file, bytes: readFileSync(file) }));
    } catch (error) {
      return [{ problem: failureAt(path, error) }];
    }
  });
}

/** Like {@link loadManifests}, for files that were already read. */
export function validateManifests(files: readonly ManifestFile[]): Manifests {
  const collector = new Collector();
  for (const read of files) {
    if ('problem' in read) {
      collector.problem(read.problem);
      continue;
    }
    try {
      readDocuments(read.file, read.bytes, collector);
    } catch (error) {
      collector.problem(failureAt(read.file, error));
    }
  }
  return collector.finish();
}

function failureAt(path: string, error: unknown): string {
  return `${path}: ${error instanceof Error ? error.message : String(error)}`;
}

/** Expands a folder to its manifest files, as `kubectl apply -f` does. */
function filesAt(path: string): string[] {
  if (!statSync(path).isDirectory()) return [path];
  // `.#name` is the lock file that Emacs creates while a file is edited.
  const names = readdirSync(path).filter((name) => /^(?!\.#).*\.(?:json|ya?ml)$/.test(name));
  return names.sort().map((name) => join(path, name));
}

/** Like {@link loadManifests}, for one text. `file` is its name in error messages. */
export function parseManifests(file: string, content: string | Uint8Array): Manifests {
  const collector = new Collector();
  const bytes = typeof content === 'string' ? new TextEncoder().encode(content) : content;
  readDocuments(file, bytes, collector);
  return collector.finish();
}

function readDocuments(file: string, bytes: Uint8Array, collector: Collector): void {
  const read = manifestText(bytes);
  if ('problem' in read) {
    collector.problem(`${file}:${read.line}: ${read.problem}`);
    return;
  }
  const before = collector.problemCount;
  for (const document of manifestDocuments(read.text)) {
    if ('problem' in document) collector.problem(`${file}:${document.line}: ${document.problem}`);
    else collector.add(document.value, { file, document, prefix: '' });
  }
  if (collector.problemCount === before) return;
  const causes = oddLines(read.text).map(
    ({ line, advice }) => `${file}:${line}: the line ${advice}`,
  );
  collector.explain(before, causes);
}

class Collector {
  readonly #problems: string[] = [];
  /** The file and line at which each object was defined. */
  readonly #seen = new Map<string, string>();
  readonly #clusters = new Map<string, MemoryCluster>();
  readonly #users = new Map<string, User>();
  readonly #acls = new Map<string, Acl>();
  readonly #snapshots = new Map<string, Snapshot>();
  readonly #parameterGroups = new Map<string, ParameterGroup>();
  readonly #subnetGroups = new Map<string, SubnetGroup>();
  readonly #secrets = new Map<string, Secret>();

  problem(text: string): void {
    this.#problems.push(text);
  }

  /** Inserts likely causes before the problem at index `at`. */
  explain(at: number, causes: readonly string[]): void {
    this.#problems.splice(at, 0, ...causes);
  }

  get problemCount(): number {
    return this.#problems.length;
  }

  add(value: unknown, source: Source): void {
    const where = positionOf(source, '');
    if (!isRecord(value) || typeof value['kind'] !== 'string') {
      this.problem(`${where}: not a Kubernetes object: it has no kind`);
      return;
    }
    const { kind, apiVersion, metadata, items } = value;
    if (kind === 'List' && Array.isArray(items)) {
      for (const [at, item] of items.entries()) {
        this.add(item, { ...source, prefix: `${source.prefix}items[${at}].` });
      }
      return;
    }
    const name = isRecord(metadata) ? metadata['name'] : undefined;
    if (typeof name !== 'string') {
      this.problem(`${where}: ${kind}: metadata.name must be given`);
      return;
    }
    const what = `${kind}/${name}`;
    const earlier = this.#seen.get(what);
    if (earlier !== undefined) {
      this.problem(`${where}: ${what} is defined already in ${earlier}`);
      return;
    }
    this.#seen.set(what, where);
    const report = (field: string, text: string): void => {
      this.problem(`${positionOf(source, field)}: ${what}: ${text}`);
    };
    // In local mode, a volume claim for backups is just a folder.
    if (kind === 'PersistentVolumeClaim' && apiVersion === 'v1') return;
    if (kind === 'Secret' && apiVersion === 'v1') this.#addSecret(name, value, report);
    else if (apiVersion === API_VERSION && isKind(kind)) this.#addOurs(kind, value, source, report);
    else report('', `local mode does not support ${kind} of ${String(apiVersion)}`);
  }

  #addOurs(kind: Kind, value: unknown, source: Source, report: Report): void {
    const parsed = parseManifest(kind, value, { mayExist: true });
    if (!parsed.ok) {
      for (const { field, value: found, rule, message } of parsed.errors) {
        const unquoted = isUnquoted(found, message) ? typedAt(source, field) : null;
        const shown = found === undefined ? '' : ` (is ${unquoted ?? show(found)})`;
        const advice = unquoted === null ? '' : `: write "${unquoted}"`;
        report(field, `${field} ${message}${shown}${advice} [${rule}]`);
      }
      return;
    }
    const object = parsed.value;
    const { name } = object.metadata;
    const problem = generatedPasswordProblem(object);
    if (problem !== '') report('spec', problem);
    if (object.kind === 'MemoryCluster') this.#clusters.set(name, object);
    else if (object.kind === 'User') this.#users.set(name, object);
    else if (object.kind === 'ACL') this.#acls.set(name, object);
    else if (object.kind === 'ParameterGroup') this.#parameterGroups.set(name, object);
    else if (object.kind === 'SubnetGroup') this.#subnetGroups.set(name, object);
    else this.#snapshots.set(name, object);
  }

  #addSecret(name: string, value: Record<string, unknown>, report: Report): void {
    const data = new Map<string, Uint8Array>();
    for (const [field, encoding] of [
      ['data', 'base64'],
      ['stringData', 'utf8'],
    ] as const) {
      const entries = value[field] ?? {};
      if (!isRecord(entries)) {
        report(field, `${field} must be a map [type]`);
        continue;
      }
      for (const [key, text] of Object.entries(entries)) {
        const path = `${field}.${key}`;
        // The value may be a password, so it is not printed.
        if (typeof text !== 'string') {
          report(path, `${path} must be a string: write it in quotes [type]`);
        } else if (encoding === 'base64' && !isBase64(text)) {
          report(path, `${path} must be base64; plain text belongs in stringData [format]`);
        } else {
          data.set(key, Buffer.from(text, encoding));
        }
      }
    }
    this.#secrets.set(name, { name, data });
  }

  finish(): Manifests {
    if (this.#problems.length > 0) throw new ManifestError(this.#problems);
    return {
      clusters: this.#clusters,
      users: this.#users,
      acls: this.#acls,
      snapshots: this.#snapshots,
      parameterGroups: this.#parameterGroups,
      subnetGroups: this.#subnetGroups,
      secrets: this.#secrets,
    };
  }
}

/** Reports a problem with a field of an object. */
type Report = (field: string, text: string) => void;

/** Returns the file and line of a field of the object. */
function positionOf({ file, document, prefix }: Source, field: string): string {
  return `${file}:${document.lineOf(prefix + field)}`;
}

/** Returns a field's scalar as it was typed, such as `7.0` for the number 7. */
function typedAt({ document, prefix }: Source, field: string): string | null {
  return document.typed(prefix + field);
}

/** True if a string was expected but YAML parsed the value as another type, such as 7.2 or yes. */
function isUnquoted(found: unknown, message: string): boolean {
  return (
    message === 'must be a string' && (typeof found === 'number' || typeof found === 'boolean')
  );
}

function isBase64(text: string): boolean {
  return /^(?:[A-Za-z0-9+/]{4})*(?:[A-Za-z0-9+/]{2}==|[A-Za-z0-9+/]{3}=)?$/.test(
    text.replaceAll(/\s/g, ''),
  );
}

function show(value: unknown): string {
  const text = JSON.stringify(value);
  return text.length > 80 ? `${text.slice(0, 77)}…` : text;
}

export function isRecord(value: unknown): value is Record<string, unknown> {
  return typeof value === 'object' && value !== null && !Array.isArray(value);
}

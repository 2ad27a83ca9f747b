/** Validates the YAML blocks of the manual against the CRD schemas and rules, the chart values and the metrics. */
import { API_VERSION, isKind, type Kind } from '#api/kinds.ts';
import { describeErrors, parseManifest } from '#api/schema/parse.ts';
import { manifestDocuments } from '#local/manifest/yaml.ts';
import { isKnownMetric, metricsIn } from '../metrics/known-metrics.ts';
import { chartValueFaults } from './chart.ts';

/** Validates complete objects, as passed to `kubectl apply`. */
export function manifestFaults(text: string): readonly string[] {
  const documents = manifestDocuments(text);
  if (documents.length === 0) return ['there is no object'];
  return documents.flatMap((document) => {
    if ('problem' in document) return [document.problem];
    const { apiVersion, kind } = document.value as Readonly<Record<string, string>>;
    if (apiVersion === 'v1' && ['PersistentVolumeClaim', 'Pod'].includes(kind)) return [];
    if (apiVersion === 'networking.k8s.io/v1' && kind === 'NetworkPolicy') return [];
    return isKind(kind)
      ? objectFaults(kind, document.value)
      : [`no check exists for the kind ${kind}`];
  });
}

/** Validates a partial spec that the reader adds to an existing object. */
export function specFaults(kind: Kind, spec: unknown): readonly string[] {
  return objectFaults(kind, { apiVersion: API_VERSION, kind, metadata: { name: 'shop' }, spec });
}

function objectFaults(kind: Kind, object: unknown): readonly string[] {
  const parsed = parseManifest(kind, object);
  return parsed.ok ? [] : [describeErrors(parsed.errors)];
}

/** Validates a block with objects, a `spec`, chart values (after a comment with a file name) or Prometheus rules. */
export function yamlFaults(text: string, page: string): readonly string[] {
  const [document] = manifestDocuments(text);
  if ('problem' in document) return [document.problem];
  const value = document.value as object;
  if ('kind' in value) return manifestFaults(text);
  if ('spec' in value) return specFaults('MemoryCluster', value.spec);
  if (/^# \w+\.yaml\n/.test(text)) return pathsIn(value).flatMap(chartValueFaults);
  const unknown = metricsIn(text)
    // prometheus-adapter derives some metrics from others.
    .filter((name) => !isKnownMetric(name) && !page.includes(`name: {as: ${name}}`))
    .map((name) => `there is no metric ${name}`);
  return metricsIn(text).length > 0 ? unknown : ['no check exists for this block'];
}

function pathsIn(value: unknown): readonly (readonly string[])[] {
  if (typeof value !== 'object' || value === null || Array.isArray(value)) return [[]];
  return Object.entries(value).flatMap(([key, inner]) =>
    pathsIn(inner).map((path) => [key, ...path]),
  );
}

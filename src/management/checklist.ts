/** Reads what the production checklist needs from the Kubernetes API. */
import { parseManifest } from '#api/schema/parse.ts';
import { isNotFound } from '#kube/errors.ts';
import { type KubeObject, listAt } from '#kube/object.ts';
import { missingForProduction, type MissingItem } from '#management/model/checklist.ts';
import { type Kube, tryRead } from './kube.ts';

export const ALERT_RULES_PATH = '/apis/monitoring.coreos.com/v1/prometheusrules';

/** Returns whether the chart's alert rules are installed, or null if they cannot be listed. */
export function hasAlertRules({ client }: Kube): Promise<boolean | null> {
  const query = { labelSelector: 'app.kubernetes.io/part-of=holdfast' };
  return tryRead('', [], async () => {
    try {
      const list = await client.request({ method: 'GET', path: ALERT_RULES_PATH, query });
      return listAt(list, 'items').length > 0;
    } catch (error) {
      // The Prometheus Operator is not installed.
      if (isNotFound(error)) return false;
      throw error;
    }
  });
}

export function checklistOf(object: KubeObject, hasRules: boolean | null): readonly MissingItem[] {
  const cluster = parseManifest('MemoryCluster', object, { unknownFields: 'ignore' });
  if (cluster.ok) return missingForProduction(cluster.value, hasRules);
  return [
    { item: 'all', remedy: 'not checked, because this version cannot read the MemoryCluster' },
  ];
}

/** Evaluates a Kubernetes label selector, as the API server sends it. */
import { fieldAt, isRecord, listAt, stringAt } from './object.ts';

/** Returns true if `labels` meet every requirement of `selector`. An empty selector matches all labels. */
export function matchesSelector(
  selector: unknown,
  labels: Readonly<Record<string, string>>,
): boolean {
  const exact = fieldAt(selector, 'matchLabels');
  return (
    Object.entries(isRecord(exact) ? exact : {}).every(([key, value]) => labels[key] === value) &&
    listAt(selector, 'matchExpressions').every((requirement) => {
      const key = stringAt(requirement, 'key');
      const isListed = listAt(requirement, 'values').includes(labels[key]);
      switch (stringAt(requirement, 'operator')) {
        case 'In':
          return isListed;
        case 'NotIn':
          return !isListed;
        case 'Exists':
          return Object.hasOwn(labels, key);
        case 'DoesNotExist':
          return !Object.hasOwn(labels, key);
        default:
          return false;
      }
    })
  );
}

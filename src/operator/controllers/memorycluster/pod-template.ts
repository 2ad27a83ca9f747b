/** Reads the pod template of a member's StatefulSet. Pure. */
import { ANNOTATIONS, CONTAINERS } from '#api/names.ts';
import { itemNamed, type KubeObject, stringAt } from '#kube/object.ts';

export function containerOf(set: KubeObject | undefined): unknown {
  return itemNamed(CONTAINERS.member, set, 'spec', 'template', 'spec', 'containers');
}

export function templateAnnotation(set: KubeObject, key: string): string {
  return stringAt(set, 'spec', 'template', 'metadata', 'annotations', key);
}

export function templateHash(set: KubeObject): string {
  return templateAnnotation(set, ANNOTATIONS.specHash);
}

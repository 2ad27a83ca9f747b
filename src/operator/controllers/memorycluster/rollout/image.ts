/**
 * Chooses the image of the members. Removing `spec.image` keeps the image that the members run, because an older one
 * may be unable to read their data. An image on which no member has started is not kept. Pure.
 */
import type { MemoryClusterStatus } from '#api/memorycluster-status.ts';
import { ANNOTATIONS } from '#api/names.ts';
import { editsTemplate } from '#kube/cache.ts';
import { type KubeObject, stringAt } from '#kube/object.ts';
import type { Observed } from '#operator/controllers/memorycluster/observed.ts';
import {
  containerOf,
  templateAnnotation,
  templateHash,
} from '#operator/controllers/memorycluster/pod-template.ts';

export interface ImageDecision {
  readonly image: string;
  /** The image that applies if `spec.image` is removed; '' if that is `image`. */
  readonly fallbackImage: string;
}

/** @param effective undefined if the status was lost, in which case the StatefulSets `sets` decide */
export function decideImage(
  { members, operator }: Observed,
  sets: readonly KubeObject[],
  effective: MemoryClusterStatus['effective'],
  asked: string,
): ImageDecision {
  const running = sets.flatMap((set) => {
    const { pod = null, status = null } = members.get(set.metadata.name) ?? {};
    if (status === null || pod === null) return [];
    if (set.metadata.managedFields?.some(editsTemplate) === true) return [pod.image];
    // Admission may rewrite the image of a pod, so an unedited template is the better source.
    return pod.specHash === templateHash(set) ? [imageOf(set)] : [];
  });
  const { image = '', fallbackImage = '' } = effective ?? {};
  const candidates = [
    running.includes(image) ? '' : fallbackImage,
    image,
    ...running,
    ...sets.map(imageOf).filter((one) => one !== asked),
  ];
  const kept = candidates.find((one) => one !== '') ?? operator.image;
  const isUntried = ![kept, '', ...running].includes(asked);
  return { image: asked || kept, fallbackImage: isUntried ? kept : '' };
}

/** Returns the image that the operator wrote, even if the template was edited. Templates of 0.2.0 do not record it. */
function imageOf(set: KubeObject): string {
  return templateAnnotation(set, ANNOTATIONS.image) || stringAt(containerOf(set), 'image');
}

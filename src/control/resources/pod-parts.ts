/** Builds the pod settings that members and backup jobs share. They pass Pod Security `restricted`. */

/**
 * `fsGroup` makes the volume readable for a new user ID, so the ID may change between starts. The ID is not part of a
 * member's hash: a member gets the new one when it restarts for another reason.
 */
export function podSecurity(userId: number | null): object {
  const ids = { runAsUser: userId, runAsGroup: userId, fsGroup: userId };
  return {
    runAsNonRoot: true,
    ...(userId === null ? {} : ids),
    fsGroupChangePolicy: 'OnRootMismatch',
    seccompProfile: { type: 'RuntimeDefault' },
  };
}

export const CONTAINER_SECURITY = {
  allowPrivilegeEscalation: false,
  readOnlyRootFilesystem: true,
  capabilities: { drop: ['ALL'] },
} as const;

export const TEMPORARY_VOLUME = { name: 'temporary', emptyDir: { sizeLimit: '64Mi' } } as const;

/**
 * Without this annotation, an `emptyDir` keeps the Cluster Autoscaler from removing the pod's node. Disruption budgets
 * still apply. Backup jobs omit it, because they end by themselves and would have to start over.
 */
export const EVICTABLE = {
  'cluster-autoscaler.kubernetes.io/safe-to-evict-local-volumes': TEMPORARY_VOLUME.name,
} as const;

export function secretVolume(name: string, secretName: string, optional = false): object {
  return { name, secret: { secretName, defaultMode: 0o440, ...(optional && { optional }) } };
}

export function mount(name: string, mountPath: string, readOnly: boolean): object {
  return { name, mountPath, ...(readOnly ? { readOnly } : {}) };
}

# A cluster that stores its backups on a volume, and a first backup.
# See docs/how-to/back-up.md for other locations, and docs/how-to/restore.md for restores.
apiVersion: v1
kind: PersistentVolumeClaim
metadata:
  name: backups
spec:
  accessModes: [ReadWriteOnce]
  resources:
    requests:
      storage: 10Gi
---
apiVersion: holdfast.dev/v1alpha1
kind: MemoryCluster
metadata:
  name: shop
spec:
  engineVersion: "8.0"
  backups:
    volumeClaim:
      name: backups
  snapshotRetentionLimit: 7
---
apiVersion: holdfast.dev/v1alpha1
kind: Snapshot
metadata:
  name: first
spec:
  clusterName: shop

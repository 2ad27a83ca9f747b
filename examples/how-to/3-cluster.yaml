# A cluster with the same settings as a MemoryDB cluster. status.inactiveFields lists the fields that have no effect.
apiVersion: holdfast.dev/v1alpha1
kind: MemoryCluster
metadata:
  name: my-memorydb-cluster
spec:
  # nodeType: db.r6g.large        # 13 GiB for each data member
  numShards: 3
  numReplicasPerShard: 1
  aclName: my-app-acl
  engineVersion: "7.0"
  tlsEnabled: true
  snapshotRetentionLimit: 7
  snapshotWindow: "03:00-04:00"
  maintenanceWindow: sun:05:00-sun:06:00
  backups:
    volumeClaim: {name: my-memorydb-backups}
---
# Unlike MemoryDB, Holdfast needs a location for the snapshots. In production, use a bucket (../production.yaml).
apiVersion: v1
kind: PersistentVolumeClaim
metadata:
  name: my-memorydb-backups
spec:
  accessModes: [ReadWriteOnce]
  resources: {requests: {storage: 5Gi}}

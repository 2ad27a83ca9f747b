# A cluster for production. docs/how-to/production.md creates its three Secrets, enables the alerts in the chart, and
# restores the cluster after the loss of its namespace.
apiVersion: holdfast.dev/v1alpha1
kind: User
metadata:
  name: shop-app
spec:
  # Without FLUSHALL, KEYS and the other dangerous commands. Many clients send INFO when they connect.
  accessString: "on ~* &* +@all -@dangerous +info"
  authenticationMode:
    type: password
    passwords:
    - {name: shop-app-password, key: password}
---
apiVersion: holdfast.dev/v1alpha1
kind: ACL
metadata:
  name: shop
spec:
  userNames: [shop-app]
---
apiVersion: holdfast.dev/v1alpha1
kind: MemoryCluster
metadata:
  name: shop
spec:
  engineVersion: "8.0"
  # For clients without Redis Cluster support, replace the next two lines with `clusterMode: false`.
  numShards: 2
  autoscaling: {maxShards: 8}
  numReplicasPerShard: 1
  resources:
    requests: {cpu: 500m}
    limits: {memory: 2Gi}
  storage:
    size: 4Gi
    # Only the backups are encrypted. To encrypt the volumes too, replace this with `secretName: backup-key`.
    encryption: {plaintext: true}
  aclName: shop
  topology: {zoneSpread: Required}
  maintenanceWindow: sun:05:00-sun:06:00
  deletionProtection: true
  backups:
    s3: {bucket: my-backups, region: eu-central-1, secretName: bucket-keys}
    encryption: {secretName: backup-key}
  snapshotRetentionLimit: 14
  snapshotVerifyDays: 7
  pointInTimeRecovery: {retentionDays: 7}
  # restoreFrom: {clusterName: shop, time: latest}

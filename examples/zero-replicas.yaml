# Three shards without replicas: each primary has two log members in other zones. An acknowledged write is still
# on disk in two zones, but a shard is unavailable while its primary is down.
apiVersion: holdfast.dev/v1alpha1
kind: MemoryCluster
metadata:
  name: zero-replicas
spec:
  engineVersion: "8.0"
  numShards: 3
  numReplicasPerShard: 0

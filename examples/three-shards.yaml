# Three shards, each with a primary, a replica and a log member in three zones.
apiVersion: holdfast.dev/v1alpha1
kind: MemoryCluster
metadata:
  name: three-shards
spec:
  engineVersion: "8.0"
  numShards: 3

# The smallest cluster: one shard with a primary, a replica and a log member, TLS on, open to its namespace.
apiVersion: holdfast.dev/v1alpha1
kind: MemoryCluster
metadata:
  name: minimal
spec:
  engineVersion: "8.0"
  numShards: 1

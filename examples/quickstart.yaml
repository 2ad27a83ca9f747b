# One shard with a primary, a replica and a log member. Clients connect with TLS.
# On this machine:       npm run quickstart
# On Kubernetes:         kubectl apply -f examples/quickstart.yaml
apiVersion: holdfast.dev/v1alpha1
kind: MemoryCluster
metadata:
  name: quickstart
spec:
  engineVersion: "8.0"
  numShards: 1
  numReplicasPerShard: 1

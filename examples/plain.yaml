# Standalone mode, for clients without cluster support: a command can use any keys, on any member. One shard with a
# primary, a replica and a log member. Clients connect with TLS.
# On this machine:       npm run quickstart -- --plain
# On Kubernetes:         kubectl apply -f examples/plain.yaml
apiVersion: holdfast.dev/v1alpha1
kind: MemoryCluster
metadata:
  name: plain
spec:
  engineVersion: "8.0"
  clusterMode: false
  numShards: 1
  numReplicasPerShard: 1

# A cluster that records every change to an order in the stream __changes__:orders:0. It has no TLS and no users.
apiVersion: holdfast.dev/v1alpha1
kind: MemoryCluster
metadata:
  name: shop
spec:
  engineVersion: "8.0"
  numShards: 1
  tlsEnabled: false
  changeCaptures:
    - name: orders
      prefixes: ["order:"]
      values: New
      groups: [postgres]
      # If the consumer falls too far behind, writes to orders fail with OOM, and no event is lost.
      whenFull: Refuse

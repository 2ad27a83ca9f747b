# A cluster that takes its parameters and zones from groups. Replace the zones with those of your nodes.
apiVersion: holdfast.dev/v1alpha1
kind: ParameterGroup
metadata:
  name: cache
spec:
  parameters:
    maxmemory-policy: allkeys-lru
    timeout: 300
---
apiVersion: holdfast.dev/v1alpha1
kind: SubnetGroup
metadata:
  name: three-zones
spec:
  subnetIds: [zone-a, zone-b, zone-c]
---
apiVersion: holdfast.dev/v1alpha1
kind: MemoryCluster
metadata:
  name: catalog
spec:
  engineVersion: "8.0"
  parameterGroupName: cache
  subnetGroupName: three-zones

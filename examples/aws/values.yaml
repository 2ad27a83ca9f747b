# Chart values for the examples in this folder. Replace the zones with yours. The namespace shop must exist, with the
# ServiceAccount deployer and the PersistentVolumeClaim backups.
gateway:
  enabled: true
  callers:
  - {namespace: shop, serviceAccount: deployer}
subnets:
  subnet-abc123: zone-a
  subnet-def456: zone-b
  subnet-ghi789: zone-c
securityGroups:
  # All pods in the namespace of the cluster.
  sg-memorydb123:
  - podSelector: {}
backups:
  volumeClaim: {name: backups}
# The real sizes would need 468 GiB of memory for the walk-through.
nodeTypes:
  db.r6g.large: {cpu: 10m, memory: 384Mi}
  db.r6g.xlarge: {cpu: 20m, memory: 448Mi}

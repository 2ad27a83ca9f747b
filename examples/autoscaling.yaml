# Scales replicas with the read load: a HorizontalPodAutoscaler changes numReplicasPerShard of three-shards.yaml.
# It requires metrics-server. For the settings, see docs/how-to/autoscale.md.
apiVersion: autoscaling/v2
kind: HorizontalPodAutoscaler
metadata:
  name: three-shards
spec:
  scaleTargetRef:
    apiVersion: holdfast.dev/v1alpha1
    kind: MemoryCluster
    name: three-shards
  minReplicas: 1
  maxReplicas: 3
  metrics:
  - type: Resource
    resource:
      name: cpu
      target:
        # A percentage of spec.resources.requests.cpu, which defaults to 100m.
        type: Utilization
        averageUtilization: 70
  behavior:
    # A new replica must copy all data of its shard, so add one at a time and remove one only after an hour of low load.
    scaleUp:
      stabilizationWindowSeconds: 300
      policies:
      - {type: Pods, value: 1, periodSeconds: 900}
    scaleDown:
      stabilizationWindowSeconds: 3600
      policies:
      - {type: Pods, value: 1, periodSeconds: 1800}

# Health checks for Holdfast's resources, as a merge patch for Argo CD's ConfigMap argocd-cm.
# docs/how-to/gitops.md explains the results.
data:
  resource.customizations.health.holdfast.dev_MemoryCluster: &health |
    local status = obj.status or {}
    if status.observedGeneration ~= obj.metadata.generation then
      return { status = "Progressing", message = "Waiting for the Holdfast operator" }
    end

    local conditions = {}
    for _, condition in ipairs(status.conditions or {}) do
      conditions[condition.type] = condition
    end

    -- These reasons end without a change to the object, for example when another object of the application is ready.
    local transient = {
      ClusterNotFound = true, ClusterNotReady = true, Creating = true, EvictionRefused = true,
      Removing = true, Restoring = true, Resuming = true, Retrying = true, SecretNotFound = true,
      ShardsWait = true, SnapshotNotReady = true, SourceNotReady = true, SubnetGroupNotFound = true,
      UserNotFound = true, UserNotReady = true,
    }

    -- The first rule that matches decides: a condition, its status, and the health.
    local rules = {
      { "Paused", "True", "Suspended" },
      { "Accepted", "False", "Degraded" },
      { "Stalled", "True", "Degraded" },
      { "Restartable", "False", "Degraded" },
      { "Reconciling", "True", "Progressing" },
      { "Ready", "False", "Degraded" },
      { "Ready", "Unknown", "Degraded" },
      { "QuorumHealthy", "False", "Degraded" },
      { "Ready", "True", "Healthy" },
    }
    for _, rule in ipairs(rules) do
      local condition = conditions[rule[1]]
      if condition ~= nil and condition.status == rule[2] then
        local health = rule[3]
        if condition.reason == "Suspended" then
          health = "Suspended"
        elseif health == "Degraded" and transient[condition.reason] then
          health = "Progressing"
        end
        return { status = health, message = condition.message }
      end
    end
    return { status = "Progressing", message = "Waiting for the Holdfast operator" }
  resource.customizations.health.holdfast.dev_User: *health
  resource.customizations.health.holdfast.dev_ACL: *health
  resource.customizations.health.holdfast.dev_Snapshot: *health
  resource.customizations.health.holdfast.dev_ParameterGroup: *health
  resource.customizations.health.holdfast.dev_SubnetGroup: *health

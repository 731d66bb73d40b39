# Argo CD's health checks for Confman's objects: a patch that adds four keys to argocd-cm. One script serves all kinds.
#   kubectl -n argocd patch configmap argocd-cm --patch-file manifests/gitops/argocd/health.yaml
# With Kustomize, list a copy under `patches`, with `target: {kind: ConfigMap, name: argocd-cm}`.
# With Helm, put the entries of `data` under the argo-cd chart's `configs.cm`; docs/guides/gitops.md has the commands.
#
# Do not add an apiVersion. Without one, kubectl refuses to apply this patch, which would erase Argo CD's own settings.
kind: ConfigMap
metadata:
  name: argocd-cm
data:
  resource.customizations.health.confman.io_PublishRequest: &health |
    local status = obj.status or {}
    if status.conditions == nil or status.observedGeneration ~= obj.metadata.generation then
      return {status = "Progressing", message = "the operator has not looked at it yet"}
    end
    local found = {}
    for _, condition in ipairs(status.conditions) do
      found[condition.type] = condition
    end
    local function is(kind, status)
      return found[kind] ~= nil and found[kind].status == status
    end
    if is("Stalled", "True") then
      return {status = "Degraded", message = found.Stalled.reason .. ": " .. found.Stalled.message}
    end
    -- Ready only says that the values are published. Delivered says whether the workloads run them.
    local rollout = {
      Queued = "Progressing", RollingOut = "Progressing", Soaking = "Progressing", Baking = "Progressing",
      RolloutFailed = "Degraded", RolloutBlocked = "Degraded",
    }
    if is("Delivered", "False") and rollout[found.Delivered.reason] ~= nil then
      return {status = rollout[found.Delivered.reason], message = found.Delivered.reason .. ": " .. found.Delivered.message}
    end
    if is("Ready", "True") then
      return {status = "Healthy", message = found.Ready.message}
    end
    -- The request may be published in a moment, by the approvals of its pull requests.
    if is("PullRequestVerified", "Unknown") and found.PullRequestVerified.reason == "Checking" then
      return {status = "Progressing", message = found.PullRequestVerified.message}
    end
    -- People decide, and may take their time: nothing is in progress, and nothing is wrong.
    if found.Approved ~= nil then
      return {status = "Suspended", message = found.Approved.message}
    end
    if is("GovernancePending", "True") then
      return {status = "Suspended", message = found.GovernancePending.message}
    end
    return {status = "Progressing", message = found.Ready ~= nil and found.Ready.message or ""}
  resource.customizations.health.confman.io_ConfigSet: *health
  resource.customizations.health.confman.io_ConfigNamespace: *health
  resource.customizations.health.confman.io_ConfmanCluster: *health

# Makes a ConfigSet Healthy only once it is approved, live and delivered, in every Application. This patch replaces the
# ConfigSet key of health.yaml, so install it after that file, each time:
#   kubectl -n argocd patch configmap argocd-cm --patch-file manifests/gitops/argocd/health-waves.yaml
# With Kustomize, list a copy under `patches`, with `target: {kind: ConfigMap, name: argocd-cm}`.
# With Helm, put the entries of `data` under the argo-cd chart's `configs.cm`; docs/guides/gitops.md has the commands.
#
# Do not add an apiVersion. Without one, kubectl refuses to apply this patch, which would erase Argo CD's own settings.
kind: ConfigMap
metadata:
  name: argocd-cm
data:
  resource.customizations.health.confman.io_ConfigSet: |
    local health = {True = "Healthy", False = "Degraded", Unknown = "Progressing"}
    for _, condition in ipairs((obj.status or {}).conditions or {}) do
      if condition.type == "Succeeded" and condition.observedGeneration == obj.metadata.generation then
        return {status = health[condition.status], message = condition.reason .. ": " .. condition.message}
      end
    end
    return {status = "Progressing", message = "the operator has not looked at it yet"}

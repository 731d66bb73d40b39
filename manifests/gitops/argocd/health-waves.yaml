# Makes a ConfigSet Healthy only once it is approved, live and delivered. Apply it after health.yaml:
#   kubectl apply --server-side --field-manager=confman-waves --force-conflicts -f manifests/gitops/argocd/health-waves.yaml
# It replaces that file's entry for ConfigSets, in every Application.
apiVersion: v1
kind: ConfigMap
metadata:
  name: argocd-cm
  namespace: argocd
data:
  resource.customizations.health.confman.io_ConfigSet: |
    local health = {True = "Healthy", False = "Degraded", Unknown = "Progressing"}
    for _, condition in ipairs((obj.status or {}).conditions or {}) do
      if condition.type == "Succeeded" and condition.observedGeneration == obj.metadata.generation then
        return {status = health[condition.status], message = condition.reason .. ": " .. condition.message}
      end
    end
    return {status = "Progressing", message = "the operator has not looked at it yet"}

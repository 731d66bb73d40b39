package live

import (
	"fmt"
	"slices"
	"strings"
	"testing"
)

// RolloutTool drives Argo CD or Flux for PlayRollout.
type RolloutTool struct {
	// Apply commits these manifests in place of the previous ones, and returns once the tool has applied them.
	Apply func(manifests ...string)
	// Expect reconciles again and checks the tool's verdict while the Delivered condition has this reason.
	Expect func(reason string)
}

// PlayRollout rolls out a good value, a crashing one and its revert. The ConfigNamespace and the ConfigSet are named TEAM-shop,
// and the Deployment TEAM-app.
func (k Kubernetes) PlayRollout(t *testing.T, team string, tool RolloutTool) {
	t.Helper()
	name := team + "-shop"
	base := []string{rolloutNamespace(team), rolloutDeployment(team, k.readerImage(t))}
	publish := func(workers int) {
		t.Helper()
		tool.Apply(append(slices.Clone(base), rolloutValues(team, workers))...)
		request, _ := k.Await(t, "ConfigSet", name, configSetIs("pending")).At("status", "request").(string)
		k.Approve(t, request)
	}
	expect := func(reason string) {
		t.Helper()
		k.Await(t, "ConfigNamespace", name, DeliveredIs(reason))
		k.Await(t, "ConfigSet", name, DeliveredIs(reason))
		before := k.Get(t, "Deployment", Home, team+"-app")
		if before.At("spec", "template", "metadata", "annotations", "confman.io/config-revision") == nil {
			t.Errorf("%s: the Deployment has no restart annotation: %v", reason, before.At("spec", "template", "metadata"))
		}
		tool.Expect(reason)
		after := k.Get(t, "Deployment", Home, team+"-app")
		if was, is := before.At("metadata", "generation"), after.At("metadata", "generation"); was != is {
			t.Errorf("%s: reconciling again changed the Deployment's generation from %v to %v", reason, was, is)
		}
	}

	tool.Apply(base...)
	k.Await(t, "ConfigNamespace", name, Ready)
	k.Await(t, "Deployment", team+"-app", available)

	publish(8)
	expect("Baking")
	expect("Delivered")

	// Without autoUndo the value stays published, but the pods return to the last good one.
	generation, _ := k.Get(t, "Deployment", Home, team+"-app").At("metadata", "generation").(float64)
	publish(500)
	k.Await(t, "ConfigSet", name, DeliveredIs("RolloutFailed"))
	k.Await(t, "ConfigMap", name, func(object Object) error {
		if workers := object.At("data", "WORKERS"); workers != "8" {
			return fmt.Errorf("WORKERS is %v", workers)
		}
		return nil
	})
	k.Await(t, "Deployment", team+"-app", func(object Object) error {
		if now := object.At("metadata", "generation"); now != generation+2 {
			return fmt.Errorf("expected two restarts after generation %v, but it is at %v", generation, now)
		}
		return available(object)
	})
	expect("RolloutFailed")

	// The failure must not keep out the commit that fixes it.
	publish(8)
	expect("Delivered")
}

// DeliveredIs accepts an object whose Delivered condition has this reason.
func DeliveredIs(reason string) func(Object) error {
	return func(object Object) error {
		if object.Condition("Delivered")["reason"] != reason {
			return fmt.Errorf("the Delivered reason is not %s: %v", reason, object["status"])
		}
		return nil
	}
}

// available accepts a Deployment whose only pod is up to date and available.
func available(object Object) error {
	for _, count := range []string{"replicas", "updatedReplicas", "availableReplicas"} {
		if object.At("status", count) != 1.0 || object.Condition("Available") == nil {
			return fmt.Errorf("it is not available: %v", object["status"])
		}
	}
	return nil
}

// readerImage finds the test application's image on the node, where it is tagged by its content.
func (k Kubernetes) readerImage(t *testing.T) string {
	t.Helper()
	var image string
	Eventually(t, "find the reader's image", func() error {
		names, err := k.run("admin", "", "get", "nodes", "-o", "jsonpath={.items[*].status.images[*].names[*]}")
		if err != nil {
			return err
		}
		for _, image = range strings.Fields(names) {
			if strings.HasPrefix(image, "localhost/confman-reader:") {
				return nil
			}
		}
		return fmt.Errorf("the node has only %s", names)
	})
	return image
}

// AllowRollouts lets a tool's ServiceAccount apply Deployments, and the operator restart them.
func (k Kubernetes) AllowRollouts(t *testing.T, toolNamespace, account string) {
	t.Helper()
	k.Apply(t, fmt.Sprintf(`
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata: {name: confman-rollout, namespace: confman-demo}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: confman-rollout}
subjects: [{kind: ServiceAccount, name: confman-operator, namespace: confman-system}]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata: {name: %[1]s-workloads, namespace: confman-demo}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: edit}
subjects: [{kind: ServiceAccount, name: %[2]s, namespace: %[1]s}]
`, toolNamespace, account))
}

// rolloutNamespace has a bake time that outlasts several of Flux's health polls, which are 5 s apart.
func rolloutNamespace(team string) string {
	return fmt.Sprintf(`
apiVersion: confman.io/v1alpha1
kind: ConfigNamespace
metadata: {name: %[1]s-shop}
spec:
  clusterRef: {name: demo}
  path: /teams/%[1]s/shop
  projections:
    - configMapName: %[1]s-shop
      format: keys
      rollout:
        bake: 45s
        stages:
          - name: main
            soak: 10s
            workloads: [{kind: Deployment, name: %[1]s-app}]
`, team)
}

// rolloutDeployment exits when WORKERS is above 100. Its pod template has an annotation, so that the tool and the operator
// share that map.
func rolloutDeployment(team, image string) string {
	return fmt.Sprintf(`
apiVersion: apps/v1
kind: Deployment
metadata:
  name: %[1]s-app
  annotations: {confman.io/rollout: %[1]s-shop}
spec:
  replicas: 1
  selector:
    matchLabels: {app: %[1]s-app}
  template:
    metadata:
      labels: {app: %[1]s-app}
      annotations: {example.com/team: %[1]s}
    spec:
      automountServiceAccountToken: false
      terminationGracePeriodSeconds: 1
      securityContext: {runAsNonRoot: true, runAsUser: 65532, seccompProfile: {type: RuntimeDefault}}
      containers:
        - name: app
          image: %[2]s
          imagePullPolicy: IfNotPresent
          args: [work]
          envFrom:
            - configMapRef: {name: %[1]s-shop}
          securityContext: {allowPrivilegeEscalation: false, capabilities: {drop: [ALL]}}
`, team, image)
}

func rolloutValues(team string, workers int) string {
	return fmt.Sprintf(`
apiVersion: confman.io/v1alpha1
kind: ConfigSet
metadata: {name: %[1]s-shop}
spec:
  namespaceRef: {name: %[1]s-shop}
  values: {WORKERS: %[2]d}
`, team, workers)
}

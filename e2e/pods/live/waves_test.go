// The example of waves: one Flux, the samples' Confman cluster as staging, and a second one as production.
package live

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestWavesKeepAFailedValueFromTheSecondCluster(t *testing.T) {
	const name = "wave-shop"
	staging := Connect(t)
	production := &cluster{Kubernetes: Kubernetes{staging.Kubeconfig, "second-wave"}}
	production.create(t, "unused", Object{})
	staging.Delegate(t, "wave", fluxNamespace, "config")
	staging.AllowRollouts(t, fluxNamespace, "config")
	shorter := strings.NewReplacer("bake: 45s", "bake: 5s", "soak: 10s", "soak: 5s")
	source := startWaves(t, staging, production.Namespace, map[string]string{
		"../staging/shop.yaml": shorter.Replace(rolloutNamespace("wave")) + "---" + rolloutDeployment("wave", staging.readerImage(t)),
		"README.md":            "Nothing yet.\n",
	})
	first := &flux{kubernetes: staging, name: "config-staging"}
	second := &flux{kubernetes: staging, name: "config-production"}
	staging.Await(t, "ConfigNamespace", name, Ready)
	staging.Await(t, "Deployment", "wave-app", available)
	production.Await(t, "ConfigNamespace", "checkout", Ready)

	commit := func(workers int) {
		set := rolloutValues("wave", workers)
		source.commit(t, map[string]string{
			"../staging/values.yaml": set,
			"values.yaml":            strings.Replace(set, "namespaceRef: {name: "+name, "namespaceRef: {name: checkout", 1),
		})
		first.revision, second.revision = source.revision, source.revision
	}
	approve := func(k Kubernetes) {
		t.Helper()
		set := k.Await(t, "ConfigSet", name, configSetIs("pending"))
		Check(t, succeededIs("Unknown", "")(set))
		k.Approve(t, fmt.Sprint(set.At("status", "request")))
	}
	// expectHeld has production try the newest commit now. It must wait, and keep `workers`.
	expectHeld := func(workers any) {
		t.Helper()
		second.again(t)
		Eventually(t, "production waits for staging", func() error {
			object := staging.Get(t, "Kustomization", fluxNamespace, second.name)
			conditions := fmt.Sprint(object.At("status", "conditions"))
			if object.At("status", "lastHandledReconcileAt") != fmt.Sprint(second.asked) || !strings.Contains(conditions, "DependencyNotReady") {
				return fmt.Errorf("its status is %v", object["status"])
			}
			return nil
		})
		if found := production.Get(t, "ConfigSet", production.Namespace, name).At("spec", "values", "WORKERS"); found != workers {
			t.Fatalf("production has WORKERS %v, not %v", found, workers)
		}
	}

	commit(8)
	staging.Await(t, "ConfigSet", name, configSetIs("pending"))
	expectHeld(nil)
	approve(staging)
	staging.Await(t, "ConfigSet", name, succeededIs("Unknown", "Soaking"))
	expectHeld(nil)
	first.expect(t, "ReconciliationSucceeded", "")
	Check(t, succeededIs("True", "Delivered")(staging.Get(t, "ConfigSet", Home, name)))
	second.again(t)
	approve(production.Kubernetes)
	production.Await(t, "ConfigSet", name, succeededIs("True", "Published"))
	second.expect(t, "ReconciliationSucceeded", "")

	commit(500)
	approve(staging)
	expectHeld(8.0)
	staging.Await(t, "ConfigSet", name, succeededIs("False", "RolloutFailed"))
	first.expect(t, "HealthCheckFailed", name)
	expectHeld(8.0)
	get, stop := production.nodeClient(t)
	defer stop()
	if _, value := get("config/checkout/WORKERS", "text/plain"); value != "8" {
		t.Errorf("production serves %q, not 8", value)
	}
}

// startWaves commits `files` and applies the example, whose first wave goes to Home and whose second goes to `namespace`.
func startWaves(t *testing.T, kubernetes Kubernetes, namespace string, files map[string]string) *flux {
	t.Helper()
	served := t.TempDir()
	source := &flux{kubernetes: kubernetes, name: "waves", repository: filepath.Join(served, "config")}
	Check(t, os.MkdirAll(source.repository, 0o755))
	Git(t, source.repository, "init", "--quiet", "--initial-branch=main")
	source.commit(t, files)
	StartFluxControllers(t, kubernetes)

	kubeconfig := Output(t, kubernetes.Kubectl("admin", "config", "view", "--flatten", "--minify"))
	for _, wave := range []string{"staging", "production"} {
		kubernetes.Apply(t, fmt.Sprintf(`
apiVersion: v1
kind: Secret
metadata: {name: %s-kubeconfig, namespace: %s}
stringData: {value: %q}
`, wave, fluxNamespace, kubeconfig))
	}
	example, err := os.ReadFile("../../../manifests/gitops/flux/waves.yaml")
	Check(t, err)
	fitted := strings.Replace(string(example), "https://git.example/platform/config.git", ServeGit(t, served)+"/config/.git", 1)
	for _, target := range []string{Home, namespace} {
		fitted = strings.Replace(fitted, "targetNamespace: config\n", "targetNamespace: "+target+"\n", 1)
	}
	kubernetes.Apply(t, fitted)
	// This runs before the controllers stop, so they can remove their finalizers.
	t.Cleanup(func() {
		_, err := kubernetes.run("admin", fitted, "delete", "--timeout=2m", "-f", "-")
		Check(t, err)
	})
	source.isKnown = true
	return source
}

// succeededIs accepts a ConfigSet whose Succeeded condition has this status and, unless it is empty, this reason.
func succeededIs(status, reason string) func(Object) error {
	return func(object Object) error {
		if found := object.Condition("Succeeded"); found["status"] != status || reason != "" && found["reason"] != reason {
			return fmt.Errorf("Succeeded is not %s %s: %v", status, reason, object["status"])
		}
		return nil
	}
}

// Flux's own controllers, from a Git repository on the loopback to what people decide and what a service reads.
package live

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"
)

func TestFluxBringsWhatIsInGitToPeople(t *testing.T) {
	kubernetes := Connect(t)
	kubernetes.Delegate(t, "web", fluxNamespace, "config")
	flux := startFlux(t, kubernetes)
	first := map[string]string{"checkout.yaml": NamespaceBelow("web"), "timeout.yaml": RequestIn("web", "timeout-30", "30s")}

	flux.commit(t, first)
	flux.expect(t, "ReconciliationSucceeded", "")
	request := kubernetes.Await(t, "PublishRequest", "web-timeout-30", InState("PendingReview"))
	if by := request.At("spec", "requestedBy", "username"); by != "system:serviceaccount:flux-system:config" {
		t.Errorf("%s asks, not the account that the Kustomization names", by)
	}
	kubernetes.Approve(t, "web-timeout-30")
	kubernetes.ExpectRead(t, "web", "30s")

	// Nothing that the API server, admission or the operator added is taken for a change.
	flux.expectNoWrite(t, "ReconciliationSucceeded", "",
		map[string]string{"ConfigNamespace": "web-checkout", "PublishRequest": "web-timeout-30"})

	// Out of Git, out of Kubernetes; and still read.
	flux.commit(t, map[string]string{"checkout.yaml": "", "timeout.yaml": ""})
	flux.expect(t, "ReconciliationSucceeded", "")
	kubernetes.AwaitPruned(t, "web", "web-timeout-30")

	// Back in Git, the namespace finds its values, and the request publishes nothing again.
	flux.commit(t, first)
	flux.expect(t, "ReconciliationSucceeded", "")
	kubernetes.Await(t, "ConfigNamespace", "web-checkout", func(object Object) error {
		if keys := object.At("status", "keys"); keys != 1.0 {
			return fmt.Errorf("it has %v keys", keys)
		}
		return Ready(object)
	})
	kubernetes.Await(t, "PublishRequest", "web-timeout-30", Ready)

	// What people refuse, what came too late and what is wrong fail, by name, until Git says something else.
	flux.commit(t, map[string]string{"timeout.yaml": RequestIn("web", "timeout-40", "40s"),
		"late.yaml": RequestIn("web", "timeout-50", "50s"), "refused.yaml": RequestIn("web", "timeout-90", "90s")})
	flux.expect(t, "ReconciliationSucceeded", "")
	kubernetes.Review(t, "bob", "web-timeout-90", "Reject")
	kubernetes.Await(t, "PublishRequest", "web-timeout-90", InState("Rejected"))
	flux.again(t)
	flux.expect(t, "HealthCheckFailed", "web-timeout-90")
	kubernetes.Approve(t, "web-timeout-40")
	kubernetes.Review(t, "bob", "web-timeout-50", "Approve")
	kubernetes.Await(t, "PublishRequest", "web-timeout-50", InState("Superseded"))
	flux.commit(t, map[string]string{"refused.yaml": ""})
	flux.expect(t, "HealthCheckFailed", "web-timeout-50")
	flux.commit(t, map[string]string{"late.yaml": "", "wrong.yaml": RequestIn("web", "timeout-soon", "soon")})
	flux.expect(t, "HealthCheckFailed", "web-timeout-soon")
	flux.commit(t, map[string]string{"wrong.yaml": ""})
	flux.expect(t, "ReconciliationSucceeded", "")

	kubernetes.PlayConfigSet(t, "web", "40s", flux.tool(t))
}

// overlay patches the timeout of the ConfigSet in the base.
const overlay = `
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources: [../../base]
patches:
  - patch: |
      apiVersion: confman.io/v1alpha1
      kind: ConfigSet
      metadata: {name: web-values}
      spec:
        values: {timeout: %s}
`

// tool edits the ConfigSet through a Kustomize overlay.
func (f *flux) tool(t *testing.T) Tool {
	commit := func(files map[string]string) {
		f.commit(t, files)
		f.expect(t, "ReconciliationSucceeded", "")
	}
	return Tool{
		Edit: func(timeout string) {
			commit(map[string]string{
				"../base/kustomization.yaml": "resources: [values.yaml]\n",
				"../base/values.yaml":        ConfigSetIn("web", "10s"),
				"values/kustomization.yaml":  fmt.Sprintf(overlay, timeout),
			})
		},
		Revert: func() {
			Git(t, f.repository, "revert", "--no-edit", "HEAD")
			f.announce(t)
			f.expect(t, "ReconciliationSucceeded", "")
		},
		Add: func(manifest string) { commit(map[string]string{"added.yaml": manifest}) },
		Expect: func(state string) {
			reason, named := "ReconciliationSucceeded", ""
			if state == "drifted" || state == "rejected" {
				reason, named = "HealthCheckFailed", "web-values"
			}
			f.expectNoWrite(t, reason, named, map[string]string{"ConfigSet": "web-values"})
		},
	}
}

// flux is a Git repository, and the GitRepository and Kustomization that apply it.
type flux struct {
	kubernetes Kubernetes
	// The name of both objects.
	name       string
	repository string
	revision   string
	asked      int
	// Flux has heard of the repository.
	isKnown bool
}

func startFlux(t *testing.T, kubernetes Kubernetes) *flux {
	t.Helper()
	served := t.TempDir()
	made := &flux{kubernetes: kubernetes, name: "config", repository: filepath.Join(served, "config")}
	Check(t, os.MkdirAll(filepath.Join(made.repository, "production"), 0o755))
	Git(t, made.repository, "init", "--quiet", "--initial-branch=main")
	made.commit(t, map[string]string{"README.md": "Nothing yet.\n"})
	StartFluxControllers(t, kubernetes)
	made.follow(t, ServeGit(t, served)+"/config/.git")
	made.expect(t, "ReconciliationSucceeded", "")
	return made
}

// follow applies the example of the documentation, fitted as it says and with further pairs of old and new text.
func (f *flux) follow(t *testing.T, url string, replacements ...string) {
	t.Helper()
	example, err := os.ReadFile("../../../manifests/gitops/flux/kustomization.yaml")
	Check(t, err)
	f.kubernetes.Apply(t, strings.NewReplacer(append(replacements, "https://git.example/platform/config.git", url,
		"name: config", "name: "+f.name, "targetNamespace: config", "targetNamespace: "+f.kubernetes.Namespace,
	)...).Replace(string(example)))
	// The next test uses the same names. This runs before the controllers stop, so they can remove their finalizers.
	t.Cleanup(func() {
		_, err := f.kubernetes.run("admin", "", "delete", "--namespace", fluxNamespace, "--timeout=2m", "Kustomization,GitRepository", f.name)
		Check(t, err)
	})
	f.isKnown = true
}

// commit writes the files, or removes those that are empty, and tells Flux.
func (f *flux) commit(t *testing.T, files map[string]string) {
	t.Helper()
	for name, content := range files {
		path := filepath.Join(f.repository, "production", name)
		if content == "" {
			Check(t, os.Remove(path))
		} else {
			Check(t, os.MkdirAll(filepath.Dir(path), 0o755))
			Check(t, os.WriteFile(path, []byte(content), 0o644))
		}
	}
	Git(t, f.repository, "add", "--all")
	Git(t, f.repository, "commit", "--quiet", "--message=change the configuration")
	f.announce(t)
}

// announce tells Flux about the newest commit.
func (f *flux) announce(t *testing.T) {
	t.Helper()
	f.revision = "main@sha1:" + Git(t, f.repository, "rev-parse", "HEAD")
	if f.isKnown {
		f.ask(t, "GitRepository")
	}
}

// again has Flux look once more at what it has applied.
func (f *flux) again(t *testing.T) {
	t.Helper()
	f.ask(t, "Kustomization")
}

// ask is what `flux reconcile` does.
func (f *flux) ask(t *testing.T, kind string) {
	t.Helper()
	f.asked++
	_, err := f.kubernetes.run("admin", "", "annotate", "--overwrite", "--namespace", fluxNamespace, kind, f.name,
		fmt.Sprintf("reconcile.fluxcd.io/requestedAt=%d", f.asked))
	Check(t, err)
}

// expect waits until Flux has done with the newest commit and says why it is as it is, in words that hold `named`.
func (f *flux) expect(t *testing.T, reason, named string) {
	t.Helper()
	began := time.Now()
	Eventually(t, "Flux says "+reason+" "+named, func() error {
		object := f.kubernetes.Get(t, "Kustomization", fluxNamespace, f.name)
		asked := object.At("metadata", "annotations", "reconcile.fluxcd.io/requestedAt")
		if object.At("status", "lastAttemptedRevision") != f.revision || asked != object.At("status", "lastHandledReconcileAt") {
			return fmt.Errorf("it has not come to %s: %v", f.revision, object["status"])
		}
		ready := object.Condition("Ready")
		message, _ := ready["message"].(string)
		if ready["reason"] != reason || !strings.Contains(message, named) {
			return fmt.Errorf("it says %v", ready)
		}
		t.Logf("%s after %.1f s: %s", reason, time.Since(began).Seconds(), message)
		return nil
	})
}

// expectNoWrite reconciles again, which must end as in expect and leave `objects` (kind to name) untouched.
func (f *flux) expectNoWrite(t *testing.T, reason, named string, objects map[string]string) {
	t.Helper()
	before := f.written(t, objects)
	f.again(t)
	f.expect(t, reason, named)
	if after := f.written(t, objects); after != before || before == "" {
		t.Errorf("Flux wrote what had not changed: %s, then %s", before, after)
	}
}

// written is when Flux last changed each of these objects.
func (f *flux) written(t *testing.T, objects map[string]string) string {
	t.Helper()
	var times []string
	for kind, name := range objects {
		entries, _ := f.kubernetes.Get(t, kind, Home, name).At("metadata", "managedFields").([]any)
		for _, entry := range entries {
			if entry, _ := entry.(map[string]any); entry["manager"] == "kustomize-controller" {
				times = append(times, fmt.Sprintf("%s %s %s", kind, entry["operation"], entry["time"]))
			}
		}
	}
	slices.Sort(times)
	return strings.Join(times, ", ")
}

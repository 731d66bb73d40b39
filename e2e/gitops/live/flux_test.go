// Flux's own controllers, from a Git repository on the loopback to what people decide and what a service reads.
package live

import (
	"fmt"
	"net/http/cgi"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"
)

const fluxNamespace = "flux-system"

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
			git(t, f.repository, "revert", "--no-edit", "HEAD")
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
	git(t, made.repository, "init", "--quiet", "--initial-branch=main")
	made.commit(t, map[string]string{"README.md": "Nothing yet.\n"})
	startControllers(t, kubernetes)
	made.follow(t, serve(t, served)+"/config/.git")
	made.expect(t, "ReconciliationSucceeded", "")
	return made
}

func startControllers(t *testing.T, kubernetes Kubernetes) {
	t.Helper()
	definitions, err := filepath.Glob(filepath.Join(module(t, "source-controller"), "config/crd/bases/*.yaml"))
	Check(t, err)
	definitions = append(definitions, filepath.Join(module(t, "kustomize-controller"), "config/crd/bases/kustomize.toolkit.fluxcd.io_kustomizations.yaml"))
	for _, definition := range definitions {
		manifest, err := os.ReadFile(definition)
		Check(t, err)
		kubernetes.Apply(t, string(manifest))
	}
	address := reserveAddress(t)
	run(t, kubernetes, "source-controller", "--storage-path="+t.TempDir(), "--storage-addr="+address, "--storage-adv-addr="+address)
	run(t, kubernetes, "kustomize-controller", "--feature-gates=CancelHealthCheckOnNewRevision=true")
}

// reserveAddress returns a loopback address whose port the kernel gives to nobody else until the test ends. The socket
// is bound but does not listen, so a server that sets SO_REUSEADDR, as Go does, can listen there and restart.
func reserveAddress(t *testing.T) string {
	t.Helper()
	socket, err := syscall.Socket(syscall.AF_INET, syscall.SOCK_STREAM|syscall.SOCK_CLOEXEC, 0)
	Check(t, err)
	t.Cleanup(func() { _ = syscall.Close(socket) })
	Check(t, syscall.SetsockoptInt(socket, syscall.SOL_SOCKET, syscall.SO_REUSEADDR, 1))
	Check(t, syscall.Bind(socket, &syscall.SockaddrInet4{Addr: [4]byte{127, 0, 0, 1}}))
	bound, err := syscall.Getsockname(socket)
	Check(t, err)
	return fmt.Sprintf("127.0.0.1:%d", bound.(*syscall.SockaddrInet4).Port)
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

// module is the folder of a controller's sources, which hold its definitions.
func module(t *testing.T, controller string) string {
	t.Helper()
	command := exec.Command("go", "list", "-m", "-f", "{{.Dir}}", "github.com/fluxcd/"+controller)
	command.Dir = "../flux"
	printed, err := command.Output()
	Check(t, err)
	return strings.TrimSpace(string(printed))
}

// serve lets others clone what is in `folder`.
func serve(t *testing.T, folder string) string {
	t.Helper()
	programs, err := exec.Command("git", "--exec-path").Output()
	Check(t, err)
	server := httptest.NewServer(&cgi.Handler{
		Path: filepath.Join(strings.TrimSpace(string(programs)), "git-http-backend"),
		Env:  []string{"GIT_PROJECT_ROOT=" + folder, "GIT_HTTP_EXPORT_ALL=1"},
	})
	t.Cleanup(server.Close)
	return server.URL
}

// run starts a controller, which ends with the test. It is alone, and outside of a cluster it could not lead.
func run(t *testing.T, kubernetes Kubernetes, controller string, arguments ...string) {
	t.Helper()
	folder := os.Getenv("CONFMAN_GITOPS_PROGRAMS")
	arguments = append(arguments, "--metrics-addr=0", "--health-addr=0")
	command := exec.Command(filepath.Join(folder, controller), arguments...)
	command.Env = append(os.Environ(), "KUBECONFIG="+kubernetes.Kubeconfig, "RUNTIME_NAMESPACE="+fluxNamespace)
	start(t, command)
}

// start runs a program until the test ends, and shows the end of its log if the test fails.
func start(t *testing.T, command *exec.Cmd) {
	t.Helper()
	log, err := os.Create(filepath.Join(t.TempDir(), "log"))
	Check(t, err)
	command.Stdout, command.Stderr = log, log
	Check(t, command.Start())
	t.Cleanup(func() {
		kill(command)
		if t.Failed() {
			written, _ := os.ReadFile(log.Name())
			t.Logf("the end of the log of %s:\n%s", filepath.Base(command.Path), written[max(0, len(written)-6000):])
		}
	})
}

// output runs a program that must succeed.
func output(t *testing.T, command *exec.Cmd) string {
	t.Helper()
	var stderr strings.Builder
	command.Stderr = &stderr
	printed, err := command.Output()
	if err != nil {
		t.Fatalf("%s: %v: %s%s", command, err, printed, &stderr)
	}
	return strings.TrimSpace(string(printed))
}

func git(t *testing.T, repository string, arguments ...string) string {
	t.Helper()
	options := []string{"-C", repository, "-c", "user.name=ada", "-c", "user.email=ada@example.com"}
	return output(t, exec.Command("git", append(options, arguments...)...))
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
	git(t, f.repository, "add", "--all")
	git(t, f.repository, "commit", "--quiet", "--message=change the configuration")
	f.announce(t)
}

// announce tells Flux about the newest commit.
func (f *flux) announce(t *testing.T) {
	t.Helper()
	f.revision = "main@sha1:" + git(t, f.repository, "rev-parse", "HEAD")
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

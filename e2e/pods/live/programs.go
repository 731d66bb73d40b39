// The programs that tests run beside the cluster: controllers, Git and a server for it.

package live

import (
	"fmt"
	"net/http/cgi"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
)

const (
	fluxNamespace = "flux-system"
	// FluxShard is the label of the sources that belong to StartHelmControllers. Two source controllers must share none.
	FluxShard = "sharding.fluxcd.io/key"
)

// StartFluxControllers runs those that a Kustomization needs.
func StartFluxControllers(t *testing.T, kubernetes Kubernetes) {
	t.Helper()
	installFluxCRDs(t, kubernetes, "../flux", "kustomize-controller")
	startSourceController(t, kubernetes, "!"+FluxShard)
	run(t, kubernetes, "kustomize-controller", "--feature-gates=CancelHealthCheckOnNewRevision=true")
}

// StartHelmControllers runs those that a HelmRelease needs.
func StartHelmControllers(t *testing.T, kubernetes Kubernetes) {
	t.Helper()
	installFluxCRDs(t, kubernetes, "../flux/helm", "helm-controller")
	startSourceController(t, kubernetes, FluxShard)
	run(t, kubernetes, "helm-controller")
}

func installFluxCRDs(t *testing.T, kubernetes Kubernetes, requiredIn, controller string) {
	t.Helper()
	definitions, err := filepath.Glob(filepath.Join(Module(t, requiredIn, "github.com/fluxcd/"+controller), "config/crd/bases/*.yaml"))
	Check(t, err)
	for _, definition := range definitions {
		manifest, err := os.ReadFile(definition)
		Check(t, err)
		kubernetes.Apply(t, string(manifest))
	}
	kubernetes.AwaitCRDs(t)
}

func startSourceController(t *testing.T, kubernetes Kubernetes, selector string) {
	t.Helper()
	installFluxCRDs(t, kubernetes, "../flux", "source-controller")
	address := ReserveAddress(t)
	run(t, kubernetes, "source-controller", "--watch-label-selector="+selector,
		"--storage-path="+t.TempDir(), "--storage-addr="+address, "--storage-adv-addr="+address)
}

// ReserveAddress returns a loopback address whose port the kernel gives to nobody else until the test ends. The socket
// is bound but does not listen, so a server that sets SO_REUSEADDR, as Go does, can listen there and restart.
func ReserveAddress(t *testing.T) string {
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

// Module is the folder of a controller's sources, which hold its definitions.
func Module(t *testing.T, requiredIn, path string) string {
	t.Helper()
	command := exec.Command("go", "list", "-m", "-f", "{{.Dir}}", path)
	command.Dir = requiredIn
	command.Env = append(os.Environ(), "GOTOOLCHAIN=auto")
	printed, err := command.Output()
	Check(t, err)
	return strings.TrimSpace(string(printed))
}

// ServeGit lets others clone what is in `folder`.
func ServeGit(t *testing.T, folder string) string {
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

// Start runs a program until the test ends, and shows the end of its log if the test fails.
func Start(t *testing.T, command *exec.Cmd) {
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

// Output runs a program that must succeed.
func Output(t *testing.T, command *exec.Cmd) string {
	t.Helper()
	var stderr strings.Builder
	command.Stderr = &stderr
	printed, err := command.Output()
	if err != nil {
		t.Fatalf("%s: %v: %s%s", command, err, printed, &stderr)
	}
	return strings.TrimSpace(string(printed))
}

func Git(t *testing.T, repository string, arguments ...string) string {
	t.Helper()
	options := []string{"-C", repository, "-c", "user.name=ada", "-c", "user.email=ada@example.com"}
	return Output(t, exec.Command("git", append(options, arguments...)...))
}

// run starts a controller, which ends with the test. It is alone, and outside of a cluster it could not lead.
func run(t *testing.T, kubernetes Kubernetes, controller string, arguments ...string) {
	t.Helper()
	folder := os.Getenv("CONFMAN_GITOPS_PROGRAMS")
	arguments = append(arguments, "--metrics-addr=0", "--health-addr=0")
	command := exec.Command(filepath.Join(folder, controller), arguments...)
	command.Env = append(os.Environ(), "KUBECONFIG="+kubernetes.Kubeconfig, "RUNTIME_NAMESPACE="+fluxNamespace)
	Start(t, command)
}

// Argo CD's own application controller and repository server as a deployer, with self-heal and pruning.

package cases

import (
	"crypto/rand"
	"fmt"
	"net"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"confman.io/e2e/pods/live"
)

type argoCD struct {
	repository
	application string
	// When the sync of the last deploy began. Any later one is self-healing.
	lastSync          string
	hasServerSideDiff bool
}

// With IncludeMutationWebhook, Argo CD compares whole objects, so it can sync one again whose status has just changed.
// A loop would go on once everything is healthy.
const maxStraySyncs = 2

const advisedComparison = "ServerSideDiff=true,IncludeMutationWebhook=true"

func newArgoCD(t *team, chart string) deployer {
	a := &argoCD{application: "/apis/argoproj.io/v1alpha1/namespaces/argocd/applications/" + t.name}
	a.repository = newRepository(t, chart, func() { a.lastSync = syncStart(a.refresh()) })
	t.Apply(t.T, fmt.Sprintf(`
apiVersion: argoproj.io/v1alpha1
kind: Application
metadata: {name: %[1]s, namespace: argocd}
spec:
  project: default
  source: {repoURL: %[2]q, targetRevision: main, path: .}
  destination: {server: "https://kubernetes.default.svc", namespace: %[1]s}
  syncPolicy:
    automated: {prune: true, selfHeal: true}
`, t.name, a.serve()))
	t.Cleanup(func() { t.check(t.write(http.MethodDelete, a.application, nil)) })
	return a
}

// installCRDs applies those of an Argo project from its sources.
func installCRDs(t *testing.T, c cluster, sources string) {
	folder := filepath.Join(sources, "manifests/crds")
	live.Output(t, c.Kubectl("admin", "apply", "--server-side", "-k", folder))
	c.AwaitCRDs(t)
}

func configureArgoCD(t *team) {
	installCRDs(t.T, t.cluster, live.Module(t.T, "..", "github.com/argoproj/argo-cd/v3"))
	t.Apply(t.T, fmt.Sprintf(`
apiVersion: v1
kind: Namespace
metadata: {name: argocd}
---
apiVersion: v1
kind: ConfigMap
metadata: {name: argocd-cm, namespace: argocd, labels: {app.kubernetes.io/part-of: argocd}}
---
apiVersion: v1
kind: Secret
metadata: {name: argocd-secret, namespace: argocd, labels: {app.kubernetes.io/part-of: argocd}}
stringData: {server.secretkey: %q}
---
apiVersion: argoproj.io/v1alpha1
kind: AppProject
metadata: {name: default, namespace: argocd}
spec:
  sourceRepos: ["*"]
  destinations: [{server: "*", namespace: "*"}]
  clusterResourceWhitelist: [{group: "*", kind: "*"}]
`, rand.Text()))
	t.run(t.command("kubectl", "-n", "argocd", "patch", "configmap", "argocd-cm", "--patch-file", "../../../manifests/gitops/argocd/health.yaml"))
}

func startArgoCD(t *team) {
	redis, repositories, scratch := live.ReserveAddress(t.T), live.ReserveAddress(t.T), t.TempDir()
	start := func(component string, arguments ...string) {
		command := t.command(controller("argocd"), append(arguments, "--redis", redis, "--metrics-port=0", "--logformat=text")...)
		command.Env = append(command.Env, "ARGOCD_BINARY_NAME="+component, "ARGOCD_FAKE_IN_CLUSTER=true",
			"ARGOCD_GPG_ENABLED=false", "ARGOCD_ASK_PASS_SOCK="+filepath.Join(scratch, "ask"), "TMPDIR="+scratch)
		live.Start(t.T, command)
	}
	host, port, _ := net.SplitHostPort(redis)
	live.Start(t.T, t.command(tool(t.T, "redis"), "--bind", host, "--port", port, "--save", "", "--dir", scratch))
	awaitListener(t, redis)
	host, port, _ = net.SplitHostPort(repositories)
	start("argocd-repo-server", "--address", host, "--port", port, "--metrics-address", host, "--disable-tls")
	awaitListener(t, repositories)
	start("argocd-application-controller", "--namespace=argocd", "--repo-server", repositories, "--repo-server-plaintext",
		"--app-resync=20", "--app-resync-jitter=0", "--self-heal-timeout-seconds=1")
}

// controller is the path of a program that the Makefile has built.
func controller(name string) string { return filepath.Join(os.Getenv("CONFMAN_GITOPS_PROGRAMS"), name) }

func awaitListener(t *team, address string) {
	eventually(t.T, "a server listens on "+address, func() error {
		connection, err := net.Dial("tcp", address)
		if err != nil {
			return err
		}
		return connection.Close()
	})
}

func syncStart(application live.Object) string {
	return textAt(application, "status", "operationState", "startedAt")
}

// refresh has Argo CD compare again, and returns the Application once it is synced to the newest commit.
func (a *argoCD) refresh() live.Object {
	const request = "argocd.argoproj.io/refresh"
	t, commit := a.team, a.git("rev-parse", "HEAD")
	t.check(t.write(http.MethodPatch, a.application, annotation(request, "normal")))
	return t.await("the Application is synced", a.application, func(object live.Object) error {
		isIdle := object.At("metadata", "annotations", request) == nil && object["operation"] == nil
		isSynced := object.At("status", "sync", "status") == "Synced" && object.At("status", "sync", "revision") == commit
		hasSucceeded := object.At("status", "operationState", "phase") == "Succeeded"
		return ensure(isIdle && isSynced && hasSucceeded, "its status is %s", toJSON(object["status"]))
	})
}

// syncs counts the syncs that have started, including those that self-healing leaves out of the history.
func (a *argoCD) syncs() int {
	selector := url.QueryEscape("reason=OperationStarted,involvedObject.name=" + a.team.name)
	return len(objectsAt(a.team.get("/api/v1/namespaces/argocd/events?fieldSelector="+selector), "items"))
}

func (a *argoCD) expectWarning(string) {}

func (a *argoCD) expectInSync() {
	t := a.team
	a.refresh()
	t.await("the Application is healthy", a.application, func(object live.Object) error {
		return ensure(object.At("status", "health", "status") == "Healthy", "its status is %s", toJSON(object["status"]))
	})
	if a.hasServerSideDiff {
		a.lastSync = syncStart(a.refresh())
	}
	consistently(t.T, "Argo CD syncs only for a commit", 3*time.Second, func() error {
		object := t.get(a.application)
		return ensure(syncStart(object) == a.lastSync, "it synced after %s: %s", a.lastSync, toJSON(object["status"]))
	})
}

func (a *argoCD) followAdvice(printed string) {
	if strings.Contains(printed, advisedComparison) {
		a.team.check(contains(printed, "ServerSideApply=true"))
		a.switchToServerSideApply()
		a.hasServerSideDiff = true
		a.compareWith(advisedComparison)
		return
	}
	a.team.check(contains(printed, "ignoreDifferences"))
	var ignored []fields
	for _, name := range webConfigMaps {
		ignored = append(ignored, fields{"kind": "ConfigMap", "name": name, "jsonPointers": []string{"/data", "/binaryData"}})
	}
	a.ignore(ignored)
}

func (a *argoCD) compareWith(options string) {
	a.team.check(a.team.write(http.MethodPatch, a.application, annotation("argocd.argoproj.io/compare-options", options)))
}

func (a *argoCD) switchToServerSideApply() {
	options := fields{"syncOptions": []string{"ServerSideApply=true"}}
	a.team.check(a.team.write(http.MethodPatch, a.application, fields{
		"spec": fields{"syncPolicy": options}, "operation": fields{"sync": options},
	}))
	a.lastSync = syncStart(a.refresh())
}

func (a *argoCD) dropAdvice() { a.ignore(nil) }

func (a *argoCD) ignore(differences []fields) {
	spec := fields{"ignoreDifferences": differences}
	a.team.check(a.team.write(http.MethodPatch, a.application, fields{"spec": spec}))
}

// manifests/example, unchanged, in the wrong order and under Argo CD and Flux. The tutorial tests `kubectl apply -k`.

package cases

import (
	"errors"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"confman.io/e2e/pods/live"
)

const (
	manifestsFolder = "../../../manifests/"
	exampleFolder   = manifestsFolder + "example"
	placeholderURL  = "https://git.example/platform/config.git"
)

// example is a test with a new ConfmanCluster in `config`. The example's names are fixed, so it cannot be parallel.
type example struct{ *team }

func TestExample(t *testing.T) {
	c := connect(t)
	live.Output(t, exec.Command("../../suites/curl-image", filepath.Base(filepath.Dir(c.Kubeconfig))))
	run := func(name string, scenario func(example)) {
		t.Run(name, func(t *testing.T) { scenario(example{&team{T: t, cluster: c, name: "config", began: time.Now()}}) })
	}
	run("reversed", example.applyReversed)
	run("argocd", example.syncWithArgoCD)
	run("flux", example.syncWithFlux)
}

func (e example) applyReversed() {
	e.createCluster()
	e.step("The reader comes first, values before their namespaces, and children before their parent.")
	objects := strings.Split(live.Output(e.T, e.command("kubectl", "kustomize", exampleFolder)), "\n---\n")
	// Kubernetes itself needs the Namespace before its contents.
	e.check(contains(objects[0], "\nkind: Namespace\n"))
	slices.Reverse(objects[1:])
	for _, object := range objects {
		e.pipe(object, "apply", "--as=ada", "--as-group=system:masters")
		if strings.Contains(object, "\nkind: ConfigNamespace\n") {
			e.pipe(object, "wait", "--for=condition=Ready", "--timeout=2m")
		} else if strings.Contains(object, "\nkind: ConfigSet\n") {
			e.pipe(object, "wait", "--for=jsonpath={.status.observedGeneration}", "--timeout=2m")
		}
	}
	e.approveAndRead("bob")
}

func (e example) syncWithArgoCD() {
	const account = "argocd-application-controller"
	e.createCluster(e.createToolAccount("argocd", account))
	e.Setenv("PATH", filepath.Dir(tool(e.T, "kustomize"))+":"+os.Getenv("PATH"))
	configureArgoCD(e.team)
	startArgoCD(e.loggedInAs("argocd", account))
	argo := &argoCD{repository: e.commit(), application: "/apis/argoproj.io/v1alpha1/namespaces/argocd/applications/config"}
	e.applyAdapted("gitops/argocd/application.yaml", placeholderURL, argo.serve(), "path: production", "path: example")

	synced := argo.refresh()
	retries := numberAt(synced, "status", "operationState", "retryCount")
	e.check(ensure(retries == 0, "the sync was refused %d times", retries))
	argo.lastSync = syncStart(synced)
	e.approveAndRead("ada", "bob")
	argo.expectInSync()
	e.reorganise(argo.repository, func() { argo.refresh() })
}

func (e example) syncWithFlux() {
	const kustomization = "/apis/kustomize.toolkit.fluxcd.io/v1/namespaces/flux-system/kustomizations/config"
	e.createCluster(e.createToolAccount("flux-system", "config"))
	live.StartFluxControllers(e.T, e.Kubernetes)
	git := e.commit()
	e.applyAdapted("gitops/flux/kustomization.yaml",
		placeholderURL, git.serve(), "./production", "./example", "  targetNamespace: config\n", "")

	synced := e.await("Flux has applied the example", kustomization, live.Ready)
	for _, attempt := range objectsAt(synced, "status", "history") {
		e.check(ensure(attempt["lastReconciledStatus"] == "ReconciliationSucceeded", "a sync failed: %s", toJSON(attempt)))
	}
	e.approveAndRead("ada", "bob")
	e.reorganise(git, func() {
		const source = "/apis/source.toolkit.fluxcd.io/v1/namespaces/flux-system/gitrepositories/config"
		commit := git.git("rev-parse", "HEAD")
		e.check(e.write(http.MethodPatch, source, annotation("reconcile.fluxcd.io/requestedAt", commit)))
		e.await("Flux has applied the commit", kustomization, func(object live.Object) error {
			return errors.Join(live.Ready(object), contains(textAt(object, "status", "lastAppliedRevision"), commit))
		})
	})
}

// reorganise renames a ConfigSet, removes a key and moves another. `sync` returns once the tool has applied the commit.
func (e example) reorganise(git repository, sync func()) {
	commit := func(read string, replacements ...string) {
		const file = "example/values.yaml"
		before, err := os.ReadFile(filepath.Join(git.folder, file))
		e.check(err)
		git.add(file, strings.NewReplacer(replacements...).Replace(string(before)))
		git.git("commit", "--quiet", "--message=Reorganise the values")
		sync()
		e.approveAll("ada", "bob")
		e.expectRead(read)
	}
	const limit, timeout, debug = "    rate-limit: 1000\n", "    timeout-ms: 5000\n", "    debug: true\n"

	e.step("One commit renames a ConfigSet and removes one of its keys.")
	commit("debug=true rate-limit=1000 timeout-ms=5000", limit, limit+debug)
	commit("rate-limit=1000 timeout-ms=5000", "{name: prod,", "{name: production,", debug, "")

	e.step("A key moves from the parent to a child and back, and the pod never lacks it.")
	earlier := len(e.readerLog())
	commit("rate-limit=1000 timeout-ms=4000", "values:\n"+timeout, "values: {}\n", limit, limit+"    timeout-ms: 4000\n")
	commit("rate-limit=1000 timeout-ms=5000", "values: {}\n", "values:\n"+timeout, "    timeout-ms: 4000\n", "")
	for _, line := range e.readerLog()[earlier:] {
		e.check(contains(line, "timeout-ms="))
	}
}

// createCluster applies the README's cluster, with one node and further admins, and does not wait until it is ready.
func (e example) createCluster(admins ...string) {
	render := e.command(tool(e.T, "helm4"), "template", "confman", "../../../charts/confman", "-n", "confman-system",
		"--show-only=templates/cluster.yaml", "--show-only=templates/cluster-namespaces.yaml",
		"--set=cluster.create=true,cluster.name=demo,cluster.namespace=config,cluster.spec.replicas=1",
		"--set=cluster.admins={"+strings.Join(append(admins, "ada", "bob"), ",")+"}")
	e.pipe(live.Output(e.T, render), "apply")
	e.onCleanup(func() {
		e.run(e.command("kubectl", "delete", "-k", exampleFolder, "--ignore-not-found", "--timeout=3m"))
		e.kubectl("delete", "namespace", e.name, "--timeout=3m")
	})
}

// createToolAccount returns the username of a ServiceAccount with cluster-admin, which is how both tools are installed.
func (e example) createToolAccount(namespace, name string) string {
	e.Apply(e.T, fmt.Sprintf(`
apiVersion: v1
kind: Namespace
metadata: {name: %[1]s}
---
apiVersion: v1
kind: ServiceAccount
metadata: {name: %[2]s, namespace: %[1]s}
`, namespace, name))
	username := "system:serviceaccount:" + namespace + ":" + name
	e.kubectl("create", "clusterrolebinding", "example", "--clusterrole=cluster-admin", "--user="+username)
	e.Cleanup(func() { e.kubectl("delete", "clusterrolebinding", "example") })
	return username
}

// loggedInAs returns a team whose programs use the token of a ServiceAccount.
func (e example) loggedInAs(namespace, account string) *team {
	token := live.Output(e.T, e.kubectlCommand("create", "token", account, "-n", namespace))
	kubeconfig := live.Output(e.T, e.command("kubectl", "config", "view", "--minify", "--flatten"))
	other := *e.team
	other.Kubeconfig = filepath.Join(e.TempDir(), "kubeconfig")
	e.check(os.WriteFile(other.Kubeconfig, []byte(kubeconfig), 0o600))
	live.Output(e.T, other.command("kubectl", "config", "set-credentials", account, "--token="+token))
	live.Output(e.T, other.command("kubectl", "config", "set-context", "--current", "--user="+account))
	return &other
}

func (e example) commit() repository {
	git := newRepository(e.team, "", nil)
	e.check(os.CopyFS(filepath.Join(git.folder, "example"), os.DirFS(exampleFolder)))
	git.git("add", "example")
	git.git("commit", "--quiet", "--message=Add the example")
	return git
}

// applyAdapted applies a file of manifests/, with pairs of old and new text, until the test ends.
func (e example) applyAdapted(file string, replacements ...string) {
	shipped, err := os.ReadFile(manifestsFolder + file)
	e.check(err)
	manifest := strings.NewReplacer(replacements...).Replace(string(shipped))
	e.pipe(manifest, "apply")
	e.onCleanup(func() { e.pipe(manifest, "delete", "--timeout=3m") })
}

// pipe gives a manifest to kubectl once, so that any refusal fails the test.
func (e example) pipe(manifest string, arguments ...string) {
	e.Helper()
	command := e.command("kubectl", append(arguments, "-f", "-")...)
	command.Stdin = strings.NewReader(manifest)
	e.run(command)
}

func (e example) approveAndRead(reviewers ...string) {
	e.step("Every namespace is ready without an approval, and the pod gets the values once they have theirs.")
	e.kubectl("wait", "confignamespaces", "--all", "--for=condition=Ready", "--timeout=3m")
	e.approveAll(reviewers...)
	e.expectRead("rate-limit=1000 timeout-ms=5000")
}

// approveAll approves each request as soon as it is open, until every ConfigSet is ready.
func (e example) approveAll(reviewers ...string) {
	config := live.Kubernetes{Kubeconfig: e.Kubeconfig, Namespace: e.name}
	approved := map[string]bool{}
	eventually(e.T, "every ConfigSet is ready", func() (problems error) {
		for _, set := range objectsAt(e.get(e.confmanPath("configsets")), "items") {
			request := textAt(set, "status", "request")
			if set.At("status", "requestState") == "PendingReview" && !approved[request] {
				approved[request] = true
				for _, reviewer := range reviewers {
					config.Review(e.T, reviewer, request, "Approve")
				}
			}
			isCurrent := set.At("status", "observedGeneration") == set.At("metadata", "generation")
			isWhole := set.Condition("Conflict") == nil
			problems = errors.Join(problems, live.Ready(set), ensure(isCurrent && isWhole, "%s is changing", nameOf(set)))
		}
		return problems
	})
}

func (e example) expectRead(values string) {
	eventually(e.T, "the pod reads "+values, func() error {
		log := e.readerLog()
		return ensure(log[len(log)-1] == values, "it has read %q", log)
	})
}

// readerLog returns a line for each state of the values that the pod has seen.
func (e example) readerLog() []string {
	log, _ := e.kubectlCommand("logs", "-n", "gateway", "deployment/api-gateway").CombinedOutput()
	return strings.Split(strings.TrimSpace(string(log)), "\n")
}

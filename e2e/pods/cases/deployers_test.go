// The tools with which teams deploy. Helm installs a chart from testdata, and the others apply its rendered manifests.

package cases

import (
	"errors"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"time"

	"confman.io/e2e/pods/live"
)

type deployer interface {
	// deploy returns once the chart is applied with these values.
	deploy(values fields)
	// rollBack applies what was deployed before the last deploy.
	rollBack()
	// expectWarning checks what the last deploy showed, if the tool shows warnings.
	expectWarning(text string)
	// expectInSync has a controller reconcile again, and checks its verdict.
	expectInSync()
	// followAdvice makes the settings that `onboard` has printed, and dropAdvice removes them.
	followAdvice(printed string)
	dropAdvice()
}

var deployers = map[string]func(t *team, chart string) deployer{
	"helm3":       func(t *team, chart string) deployer { return newHelm(t, "helm3", chart) },
	"helm4":       func(t *team, chart string) deployer { return newHelm(t, "helm4", chart) },
	"kustomize":   newKustomize,
	"flux":        newFlux,
	"helmrelease": newHelmRelease,
	"argocd":      newArgoCD,
}

// startControllers runs those of a deployer, if it has any, until the test's end. They serve all teams.
func startControllers(t *team, deployerName string) {
	switch deployerName {
	case "flux":
		live.StartFluxControllers(t.T, t.Kubernetes)
	case "helmrelease":
		live.StartHelmControllers(t.T, t.Kubernetes)
	case "argocd":
		configureArgoCD(t)
		startArgoCD(t)
	}
}

type needsNoAdvice struct{}

func (needsNoAdvice) followAdvice(string) {}
func (needsNoAdvice) dropAdvice()         {}

// commandLine is what the deployers that run as a command have in common.
type commandLine struct {
	needsNoAdvice
	t       *team
	printed string
}

func (c *commandLine) expectWarning(text string) { c.t.check(contains(c.printed, text)) }
func (c *commandLine) expectInSync()             {}

type helm struct {
	commandLine
	program, chart string
}

func newHelm(t *team, version, chart string) deployer {
	return &helm{commandLine{t: t}, tool(t.T, version), "testdata/" + chart}
}

func (h *helm) deploy(values fields) { h.printed = h.t.run(h.upgradeCommand(values)) }

func (h *helm) upgradeCommand(values fields) *exec.Cmd {
	command := h.command("upgrade", h.chart, "--install", "--values=-")
	// `onboard` has created the ConfigSet, and Helm refuses an object that it did not create.
	if strings.Contains(textAt(values, "extra"), "kind: ConfigSet") {
		command.Args = append(command.Args, "--take-ownership")
	}
	command.Stdin = strings.NewReader(toJSON(values))
	return command
}

func (h *helm) rollBack() { h.printed = h.t.run(h.command("rollback")) }

func (h *helm) command(verb string, arguments ...string) *exec.Cmd {
	return h.t.command(h.program, append([]string{verb, "web", "-n", h.t.name}, arguments...)...)
}

// repository keeps the rendered manifests in Git, and calls `apply` after each commit.
type repository struct {
	team          *team
	chart, folder string
	apply         func()
}

func newRepository(t *team, chart string, apply func()) repository {
	folder := t.TempDir()
	live.Git(t.T, folder, "init", "--quiet", "--initial-branch=main")
	return repository{t, "testdata/" + chart, folder, apply}
}

func (r repository) git(arguments ...string) string {
	return live.Git(r.team.T, r.folder, arguments...)
}

func (r repository) serve() string { return live.ServeGit(r.team.T, r.folder) + "/.git" }

func (r repository) add(name, content string) {
	r.team.check(os.WriteFile(filepath.Join(r.folder, name), []byte(content+"\n"), 0o644))
	r.git("add", name)
}

// render writes the manifests, without a commit.
func (r repository) render(values fields) {
	render := r.team.command(tool(r.team.T, "helm4"), "template", "web", r.chart, "--values=-")
	render.Stdin = strings.NewReader(toJSON(values))
	r.add("web.yaml", live.Output(r.team.T, render))
}

func (r repository) deploy(values fields) {
	r.render(values)
	r.git("commit", "--quiet", "--message=Deploy")
	r.apply()
}

func (r repository) rollBack() {
	r.git("revert", "--no-edit", "HEAD")
	r.apply()
}

type kustomize struct {
	commandLine
	repository
}

func newKustomize(t *team, chart string) deployer {
	k := &kustomize{commandLine: commandLine{t: t}}
	k.repository = newRepository(t, chart, func() {
		k.printed = t.kubectl("apply", "-k", k.folder, "--prune", "--selector=release=web",
			"--prune-allowlist=core/v1/ConfigMap", "--prune-allowlist=confman.io/v1alpha1/ConfigSet")
	})
	k.add("kustomization.yaml", "resources: [web.yaml]\nlabels: [{pairs: {release: web}}]")
	return k
}

type flux struct {
	needsNoAdvice
	repository
}

func newFlux(t *team, chart string) deployer {
	f := &flux{}
	f.repository = newRepository(t, chart, f.expectInSync)
	t.Apply(t.T, fmt.Sprintf(`
apiVersion: source.toolkit.fluxcd.io/v1
kind: GitRepository
metadata: {name: web, namespace: %[1]s}
spec: {interval: 1m, url: %[2]q, ref: {branch: main}}
---
apiVersion: kustomize.toolkit.fluxcd.io/v1
kind: Kustomization
metadata: {name: web, namespace: %[1]s}
spec:
  interval: 20s
  sourceRef: {kind: GitRepository, name: web}
  targetNamespace: %[1]s
  prune: true
  deletionPolicy: Orphan
`, t.name, f.serve()))
	// This runs before the controllers stop, so they can remove their finalizers.
	t.Cleanup(func() { t.kubectl("delete", "kustomization,gitrepository", "web", "--timeout=2m") })
	return f
}

func (f *flux) expectWarning(string) {}

func (f *flux) expectInSync() {
	hasCommit := func(field ...string) func(live.Object) error {
		commit := f.git("rev-parse", "HEAD")
		return func(object live.Object) error { return contains(textAt(object, field...), commit) }
	}
	f.team.reconcile("source.toolkit.fluxcd.io/v1", "gitrepositories", hasCommit("status", "artifact", "revision"))
	f.team.reconcile("kustomize.toolkit.fluxcd.io/v1", "kustomizations", hasCommit("status", "lastAppliedRevision"))
}

// reconcile does what `flux reconcile` does, and waits until the object is ready and `check` accepts it.
func (t *team) reconcile(apiVersion, resource string, check func(live.Object) error) {
	path, now := fmt.Sprintf("/apis/%s/namespaces/%s/%s/web", apiVersion, t.name, resource), time.Now().Format(time.RFC3339Nano)
	t.check(t.write(http.MethodPatch, path, annotation("reconcile.fluxcd.io/requestedAt", now)))
	t.await("Flux has reconciled its "+resource, path, func(object live.Object) error {
		return errors.Join(live.Ready(object), check(object),
			ensure(object.At("status", "lastHandledReconcileAt") == now, "it has not handled the request"))
	})
}

func annotation(name, value string) fields {
	return fields{"metadata": fields{"annotations": fields{name: value}}}
}

// A team's namespace, and what its pods serve.

package cases

import (
	"cmp"
	"crypto/rand"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"os"
	"os/exec"
	"slices"
	"strings"
	"testing"
	"time"

	"confman.io/e2e/pods/live"
)

// team is a test with one workload, `web`. Its Kubernetes namespace, path, ConfigNamespace and ConfigSet share one name.
type team struct {
	*testing.T
	cluster
	name  string
	began time.Time
	// What the team has last deployed.
	replicas int
	tag      string
	port     int
}

func (c cluster) newTeam(test *testing.T, prefix string, replicas int) *team {
	// `make screenshot-canary` chooses the name of its only team.
	name := cmp.Or(os.Getenv("CONFMAN_GITOPS_TEAM"), prefix+"-"+strings.ToLower(rand.Text()[:5]))
	t := &team{test, c, name, time.Now(), replicas, "1", 8080}
	t.check(t.write(http.MethodPost, "/api/v1/namespaces", fields{"metadata": fields{"name": t.name}}))
	t.onCleanup(func() { t.check(t.write(http.MethodDelete, "/api/v1/namespaces/"+t.name, nil)) })
	t.kubectl("create", "rolebinding", "view", "--clusterrole=view", "--group=devs", "--group=leads")
	return t
}

// onCleanup registers a function that removes objects. A failed test describes them first.
func (t *team) onCleanup(remove func()) {
	t.Cleanup(func() {
		if t.Failed() {
			t.describe()
		}
		remove()
	})
}

func (t *team) describe() {
	for _, line := range []string{
		"get pods,configmaps,configsets,publishrequests -o wide",
		"get confignamespaces -o yaml",
		"get events --field-selector=type=Warning",
		"logs --selector=app=web --prefix --tail=5 --ignore-errors",
		"confman rollout status " + t.name,
		"logs --namespace=confman-system deployment/confman-operator --tail=30",
	} {
		_, _ = t.try(t.kubectlCommand(strings.Fields(line)...))
	}
}

func (t *team) step(sentence string) {
	t.Helper()
	t.Logf("==> [%s, %.0f s] %s", t.name, time.Since(t.began).Seconds(), sentence)
}

func (t *team) check(err error) {
	t.Helper()
	live.Check(t.T, err)
}

func (t *team) command(program string, arguments ...string) *exec.Cmd {
	command := exec.Command(program, arguments...)
	command.Env = append(os.Environ(), "KUBECONFIG="+t.Kubeconfig, "NO_COLOR=1")
	return command
}

// kubectlCommand puts the namespace second, because kubectl finds a plugin only by its first argument. A command that
// has -n already stays as it is.
func (t *team) kubectlCommand(arguments ...string) *exec.Cmd {
	if slices.Contains(arguments, "-n") {
		return t.command("kubectl", arguments...)
	}
	return t.command("kubectl", append([]string{arguments[0], "-n", t.name}, arguments[1:]...)...)
}

// try logs a command, and returns its output and its warnings.
func (t *team) try(command *exec.Cmd) (string, error) {
	t.Helper()
	printed, err := command.CombinedOutput()
	t.Logf("$ %s\n%s", strings.Join(command.Args, " "), strings.TrimSpace(string(printed)))
	return string(printed), err
}

func (t *team) run(command *exec.Cmd) string {
	t.Helper()
	printed, err := t.try(command)
	t.check(err)
	return printed
}

func (t *team) kubectl(arguments ...string) string {
	t.Helper()
	return t.run(t.kubectlCommand(arguments...))
}

func (t *team) corePath(rest string) string { return "/api/v1/namespaces/" + t.name + "/" + rest }

func (t *team) confmanPath(rest string) string {
	return "/apis/confman.io/v1alpha1/namespaces/" + t.name + "/" + rest
}

func (t *team) configNamespace() string { return t.confmanPath("confignamespaces/" + t.name) }

func (t *team) configSet() string { return t.confmanPath("configsets/" + t.name) }

func (t *team) get(path string) live.Object {
	t.Helper()
	object, err := t.read(path)
	t.check(err)
	return object
}

// await returns the object at `path` once `check` accepts it.
func (t *team) await(what, path string, check func(live.Object) error) (object live.Object) {
	t.Helper()
	eventually(t.T, what, func() (err error) {
		if object, err = t.read(path); err != nil {
			return err
		}
		return check(object)
	})
	return object
}

func (t *team) pods() []live.Object {
	t.Helper()
	pods, err := t.list(t.corePath("pods"), "app=web")
	t.check(err)
	return pods
}

// awaitPods waits until the pods are those of the last deploy, and ready.
func (t *team) awaitPods() {
	t.Helper()
	eventually(t.T, "all pods are ready", func() error {
		pods := t.pods()
		err := allReady(pods, t.replicas)
		for _, pod := range pods {
			err = errors.Join(err, contains(textAt(objectsAt(pod, "spec", "containers")[0], "image"), ":"+t.tag))
		}
		return err
	})
}

// ask returns a pod's answer: the body, or the header X-Answer of a program that cannot set a body.
func (t *team) ask(pod, path string) (string, error) {
	header, body, err := t.send(http.MethodGet, t.corePath(fmt.Sprintf("pods/%s:%d/proxy/%s", pod, t.port, path)), nil)
	return cmp.Or(header.Get("X-Answer"), string(body)), err
}

// allServe asks each pod that a Service would send requests to.
func (t *team) allServe(expected string) (problems error) {
	asked := 0
	for _, pod := range t.pods() {
		if !isReady(pod) || isTerminating(pod) {
			continue
		}
		answer, err := t.ask(nameOf(pod), "")
		if err != nil && t.hasLeft(pod) {
			continue
		}
		asked++
		problems = errors.Join(problems, err, ensure(answer == expected, "%s serves %q, not %q", nameOf(pod), answer, expected))
	}
	return errors.Join(problems, ensure(asked > 0, "no pod is ready"))
}

// hasLeft tells whether a pod was deleted since it was listed.
func (t *team) hasLeft(pod live.Object) bool {
	now, err := t.read(t.corePath("pods/" + nameOf(pod)))
	return errors.Is(err, errNotFound) || err == nil && (isTerminating(now) || uidOf(now) != uidOf(pod))
}

// restartCounts has the container restarts of each pod, by its name and UID.
func (t *team) restartCounts() map[string]int { return restartCountsOf(t.pods()) }

func restartCountsOf(pods []live.Object) map[string]int {
	counts := map[string]int{}
	for _, pod := range pods {
		if !isTerminating(pod) {
			counts[nameOf(pod)+"/"+uidOf(pod)] = restartsOf(pod)
		}
	}
	return counts
}

func restartsOf(pod live.Object) (restarts int) {
	for _, container := range objectsAt(pod, "status", "containerStatuses") {
		restarts += numberAt(container, "restartCount")
	}
	return restarts
}

func (t *team) expectNoRestartSince(before map[string]int) {
	t.Helper()
	consistently(t.T, "nothing restarts", 2*time.Second, func() error {
		now := t.restartCounts()
		return ensure(maps.Equal(before, now), "the pods were %v, and are %v", before, now)
	})
}

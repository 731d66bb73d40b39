// What a team's admins, editors and reviewers do with `kubectl confman`.

package cases

import (
	"cmp"
	"errors"
	"io"
	"net/http"
	"slices"
	"strings"
	"sync"
	"time"

	"confman.io/e2e/pods/live"
)

var (
	editor   = []string{"--as=ada", "--as-group=devs"}
	reviewer = []string{"--as=bob", "--as-group=leads"}
	// Onboarding and offboarding edit the ConfmanCluster, which has one pending change at a time.
	clusterEdits sync.Mutex
)

// as runs kubectl as a member of the team. It tries again, because a new team's access can take a minute to arrive.
func (t *team) as(person []string, arguments ...string) {
	t.Helper()
	for end := time.Now().Add(70 * time.Second); ; time.Sleep(5 * time.Second) {
		if _, err := t.try(t.kubectlCommand(slices.Concat(arguments, person)...)); err == nil || time.Now().After(end) {
			t.check(err)
			return
		}
	}
}

func (t *team) asSecondAdmin(arguments ...string) string {
	t.Helper()
	return t.inTerminal([]string{"--context=platform"}, arguments...)
}

// inTerminal runs kubectl as `person`, and confirms every prompt. The arguments must need no quoting.
func (t *team) inTerminal(person []string, arguments ...string) string {
	t.Helper()
	line := strings.Join(t.kubectlCommand(slices.Concat(arguments, person)...).Args, " ")
	terminal := t.command("script", "--quiet", "--return", "--command", line, "/dev/null")
	// The pipe stays open, since closing it looks like leaving the terminal.
	keyboard, err := terminal.StdinPipe()
	t.check(err)
	_, err = io.WriteString(keyboard, strings.Repeat("y\n", 8))
	t.check(err)
	return t.run(terminal)
}

// onboard runs the commands of both root admins, and returns what they print.
func (t *team) onboard(workload, soak string, flags ...string) string {
	t.Helper()
	clusterEdits.Lock()
	defer clusterEdits.Unlock()
	command := append([]string{"confman", "onboard", "/" + t.name, workload, "--soak", soak, "--bake=5s", "--timeout=2m"}, flags...)
	printed := t.kubectl(append(command, "--editors=devs", "--reviewers=leads", "--apply")...)
	printed += t.asSecondAdmin(append(command, "--approve")...)
	t.await("the rollout is in force", t.configNamespace(), func(namespace live.Object) error {
		hasRollout := namespace.At("status", "watchProgress", "rollout") != nil
		return errors.Join(live.Ready(namespace), ensure(hasRollout, "the status has no rollout"))
	})
	return printed
}

// offboard returns the ConfigMaps for Git.
func (t *team) offboard() string {
	t.Helper()
	clusterEdits.Lock()
	defer clusterEdits.Unlock()
	manifests := live.Output(t.T, t.kubectlCommand("confman", "offboard", "/"+t.name))
	t.kubectl("confman", "offboard", "/"+t.name, "--apply")
	t.asSecondAdmin("confman", "offboard", "/"+t.name, "--approve")
	t.awaitGone(t.configNamespace())
	return manifests
}

func (t *team) awaitGone(path string) {
	t.Helper()
	eventually(t.T, path+" is gone", func() error {
		object, err := t.read(path)
		return ensure(errors.Is(err, errNotFound), "found %v, with error %v", object["metadata"], err)
	})
}

// publish replaces pairs of old and new text in the ConfigSet's values, has that approved, and returns the request's path.
func (t *team) publish(replacements ...string) string {
	t.Helper()
	before := toJSON(t.get(t.configSet()).At("spec", "values"))
	after := strings.NewReplacer(replacements...).Replace(before)
	t.check(ensure(after != before, "replacing %q changes nothing in %s", replacements, before))
	t.as(editor, "patch", "configset", t.name, "--type=merge", `--patch={"spec":{"values":`+after+`}}`)
	return t.approve()
}

// approve approves the team's only open request, and returns its path.
func (t *team) approve() string {
	t.Helper()
	var request live.Object
	t.await("a request is open", t.confmanPath("publishrequests"), func(list live.Object) error {
		for _, request = range objectsAt(list, "items") {
			if request.At("status", "state") == "PendingReview" {
				return nil
			}
		}
		return errors.New("none is pending review")
	})
	t.as(reviewer, "confman", "approve", nameOf(request), "--yes", "--digest", textAt(request, "status", "digest"))
	return t.confmanPath("publishrequests/" + nameOf(request))
}

func (t *team) awaitDelivery(request string) {
	t.Helper()
	t.await("the request is delivered", request, isDelivered)
}

// prepareStandby has a standby change approved. It has the team's name.
func (t *team) prepareStandby(key, value string) { t.prepareNamedStandby(t.name, key, value) }

func (t *team) prepareNamedStandby(name, key, value string) {
	t.Helper()
	t.as(editor, "confman", "submit", "/"+t.name, "--key", key, value, "--standby", name, "--reason=A kill switch")
	t.await("the change is on standby", t.approve(), live.Ready)
}

// awaitIdle waits until the status claims that the workload has the published values.
func (t *team) awaitIdle() {
	t.Helper()
	t.await("the namespace is ready and no rollout runs", t.configNamespace(), func(namespace live.Object) error {
		if namespace.Condition("Delivered") == nil {
			return live.Ready(namespace)
		}
		return cmp.Or(isDelivered(namespace), live.Ready(namespace))
	})
}

// changeSpec is for stricter rules, which need no second admin.
func (t *team) changeSpec(spec fields) {
	t.check(t.write(http.MethodPatch, t.configNamespace(), fields{"spec": spec}))
	t.await("the operator has seen the spec", t.configNamespace(), func(namespace live.Object) error {
		accepted := numberAt(namespace, "status", "acceptedGeneration")
		return ensure(accepted == numberAt(namespace, "metadata", "generation"), "it has accepted generation %d", accepted)
	})
}

func (t *team) setDeadline(deadline string) {
	t.Helper()
	patch := []fields{{"op": "add", "path": "/spec/rollout/stages/0/deadline", "value": deadline}}
	t.kubectl("patch", "confignamespace", t.name, "--type=json", "--patch", toJSON(patch))
	t.await("the deadline is in force", t.configNamespace(), func(namespace live.Object) error {
		if namespace.Condition("GovernancePending")["status"] == "True" {
			t.asSecondAdmin("confman", "approve", "namespace/"+t.name)
		}
		return contains(toJSON(namespace.At("status", "rollout")), `"deadline":"`+deadline+`"`)
	})
}

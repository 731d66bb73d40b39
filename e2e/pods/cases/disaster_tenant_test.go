// A team whose nginx must not notice a disaster, and the steps of its recovery.

package cases

import (
	"errors"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"confman.io/e2e/pods/live"
)

const (
	// The time that the operator gets to do harm, once it has reported a new state.
	harmWindow = 8 * time.Second
	// The most rounds of `recover` that the manual allows.
	recoveryRounds = 3
)

var isHeld = hasCondition("Held", "True", "Held")

// tenant is an application that is onboarded to a store.
type tenant struct {
	*application
	store        store
	firstHarm    *atomic.Value
	stopWatching func()
}

func (s store) addTenant(prefix string) *tenant {
	team := s.newTeam(s.T, prefix, 2)
	a := &tenant{application: &application{team, nginx, newHelm(team, "helm4", "program"), 1}, store: s, firstHarm: new(atomic.Value)}
	a.install()
	a.onboard(a.workload(), "5s", "--adopt", "--confman="+s.name+"/demo")
	a.awaitIdle()
	return a
}

// in returns a copy that reports to a subtest.
func (a *tenant) in(t *testing.T) *tenant {
	copied, application, team, admins := *a, *a.application, *a.team, *a.store.team
	team.T, admins.T = t, t
	application.team = &team
	copied.application, copied.store.team = &application, &admins
	return &copied
}

func (a *tenant) inParallel(name string, scenario func(*tenant)) {
	a.Run(name, func(t *testing.T) {
		t.Parallel()
		scenario(a.in(t))
	})
}

func (a *tenant) path() string { return "/" + a.name }

// runbook returns a command of the manual for this team, followed by `more`.
func (a *tenant) runbook(part string, more ...string) []string {
	a.Helper()
	names := map[string]string{"/teams/shop": a.path(), "shop": a.name}
	arguments := a.store.runbook(part)
	for index, argument := range arguments {
		if name, isExample := names[argument]; isExample {
			arguments[index] = name
		}
	}
	return append(arguments, more...)
}

// watchForHarm asks every pod once a second until expectRecovered. Harm is any change of the ConfigMap's content, of the
// pods or of their answers.
func (a *tenant) watchForHarm() {
	a.awaitPods()
	a.expectAnswer()
	content, restarts, usual := contentOf(a.get(a.corePath("configmaps/web"))), a.restartCounts(), a.answer()
	a.stopWatching = a.everySecond(func() {
		if err := errors.Join(a.hasContent(content), a.hasSamePods(restarts, usual)); err != nil {
			a.firstHarm.CompareAndSwap(nil, fmt.Sprintf("at %.0f s: %v", time.Since(a.began).Seconds(), err))
		}
	})
}

func contentOf(configMap live.Object) string {
	return toJSON([]any{configMap["data"], configMap["binaryData"]})
}

func (a *tenant) hasContent(expected string) error {
	now, err := a.read(a.corePath("configmaps/web"))
	if err != nil {
		return err
	}
	return ensure(contentOf(now) == expected, "the ConfigMap changed from %s to %s", expected, contentOf(now))
}

func (a *tenant) hasSamePods(restarts map[string]int, usual string) error {
	pods, problems := a.list(a.corePath("pods"), "app=web")
	now := restartCountsOf(pods)
	if problems == nil && !maps.Equal(restarts, now) {
		return fmt.Errorf("the pods were %v, and are %v", restarts, now)
	}
	for _, pod := range pods {
		answer, err := a.ask(nameOf(pod), "")
		problems = errors.Join(problems, err, ensure(answer == usual, "%s serves %q, not %q", nameOf(pod), answer, usual))
	}
	return problems
}

func (a *tenant) harm() error {
	first := a.firstHarm.Load()
	return ensure(first == nil, "%s was harmed %v", a.name, first)
}

func (a *tenant) expectNoHarm() {
	a.Helper()
	consistently(a.T, "the application notices nothing", harmWindow, a.harm)
}

// awaitUnharmed is await, but fails at the first harm.
func (a *tenant) awaitUnharmed(what, path string, check func(live.Object) error) live.Object {
	a.Helper()
	return a.await(what, path, func(object live.Object) error {
		a.check(a.harm())
		return check(object)
	})
}

func (a *tenant) awaitNewCluster() {
	a.Helper()
	id := a.store.id()
	a.awaitUnharmed("the status is of the new cluster", a.configNamespace(), func(namespace live.Object) error {
		return ensure(clusterIDOf(namespace) == id, "it is %s", toJSON(namespace["status"]))
	})
}

// awaitUndeclared returns the ConfigNamespace a while after the new cluster has refused it.
func (a *tenant) awaitUndeclared() live.Object {
	a.Helper()
	a.awaitUnharmed("the new cluster refuses the namespace", a.configNamespace(), func(namespace live.Object) error {
		ready := namespace.Condition("Ready")
		refusals := []string{"NotDelegated", "Forbidden", "InvalidStamp", "StaleGovernanceStamp"}
		return ensure(isHeld(namespace) == nil || slices.Contains(refusals, textAt(ready, "reason")), "Ready is %s", toJSON(ready))
	})
	a.expectNoHarm()
	return a.get(a.configNamespace())
}

func (a *tenant) renewStamp() {
	a.step("A root admin declares the namespace again, in a cluster that has none of its values.")
	a.kubectl(a.runbook("annotate confignamespace")...)
}

// followPrintedAnnotation waits until a condition prints a command that sets the annotation, and runs it.
func (a *tenant) followPrintedAnnotation(path, annotation string) {
	a.Helper()
	pattern := regexp.MustCompile(`kubectl -n \S+ annotate \S+ \S+ ` + regexp.QuoteMeta(annotation) + `=\S+ --overwrite`)
	var command string
	a.awaitUnharmed("a condition advises "+annotation, path, func(object live.Object) error {
		conditions := toJSON(object.At("status", "conditions"))
		command = pattern.FindString(conditions)
		return ensure(command != "", "they are %s", conditions)
	})
	a.kubectl(strings.Fields(command)[1:]...)
}

func (a *tenant) expectHeld() {
	a.step("The ConfigMap is held, and the messages say how to go on.")
	a.expectNoHarm()
	namespace := a.awaitUnharmed("the ConfigMap is held", a.configNamespace(), isHeld)
	a.check(contains(toJSON(namespace.At("status", "heldConfigMaps")), `"web"`))
	a.check(contains(textAt(namespace.Condition("Held"), "message"), " recover"))
	for _, command := range []string{"status", "doctor"} {
		// A finding may set the exit code.
		printed, _ := a.try(a.kubectlCommand("confman", command))
		a.check(contains(printed, " recover"))
	}
	a.check(contains(a.kubectl(a.runbook(" recover ")...), a.path()))
}

func holdsNothing(namespace live.Object) error {
	return ensure(len(objectsAt(namespace, "status", "heldConfigMaps")) == 0, "Held is %s", toJSON(namespace.Condition("Held")))
}

// recoverWith alternates both admins' commands until the hold ends. It approves nothing that is submitted after that.
func (a *tenant) recoverWith(apply, approve []string) {
	a.step("Two root admins recover what the pods run.")
	for range recoveryRounds {
		a.store.runAlone(apply)
		a.check(a.harm())
		if holdsNothing(a.get(a.configNamespace())) == nil {
			return
		}
		a.store.approveAlone(approve)
		consistently(a.T, "the approval does no harm", 3*time.Second, a.harm)
	}
	a.awaitUnharmed("the hold ends", a.configNamespace(), holdsNothing)
}

// expectRecovered ends the time in which the application must notice nothing.
func (a *tenant) expectRecovered() {
	a.step("The ConfigMap follows the cluster again, and the application has noticed nothing.")
	a.awaitUnharmed("the namespace is ready", a.configNamespace(), func(namespace live.Object) error {
		return errors.Join(live.Ready(namespace), holdsNothing(namespace))
	})
	a.expectNoHarm()
	a.stopWatching()
	a.check(a.harm())
}

func (a *tenant) awaitSecondFile(request string) {
	a.awaitDelivery(request)
	a.version = 2
	a.awaitPods()
}

func (a *tenant) deliverNewChange() {
	a.step("A new change passes its canary.")
	stop := a.startClient()
	// After going back, the ConfigSet has another file than the pods.
	a.awaitDelivery(a.publish("file-1", "file-3", "file-2", "file-3"))
	a.version = 3
	a.awaitPods()
	a.expectAnswer()
	a.expectHealthyCanary(stop())
}

func (a *tenant) expectHealthyCanary(seen *observations) {
	a.Helper()
	a.expectOneCanary(seen)
	a.check(errors.Join(seen.canaryFailures...))
}

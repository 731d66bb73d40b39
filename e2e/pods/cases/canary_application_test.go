// The programs of the chart testdata/program, and the steps that the canary tests take with them.

package cases

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"confman.io/e2e/pods/live"
)

// The start of the name of a canary's ConfigMap.
const copyPrefix = "web-canary-"

type program struct {
	image, kind string
	// The bad file has `typo` in place of `word`.
	word, typo string
	// With the bad file it keeps running, but is not ready.
	survivesTypo bool
	// It is onboarded with --reload.
	reloads bool
	// See the chart's values.
	workloadRef, scripted bool
	maxUnavailable        int
}

// surges tells whether the canary is an additional pod. Up to three replicas, a Deployment's default lets none be unavailable.
func (p program) surges() bool { return p.kind == "Deployment" && p.maxUnavailable == 0 && !p.reloads }

var (
	nginx   = program{image: "nginx", kind: "Deployment", word: "listen", typo: "lisen"}
	traefik = program{image: "traefik", kind: "Deployment", word: "ping@", typo: "pign@", survivesTypo: true, reloads: true}
	redis   = program{image: "redis", kind: "StatefulSet", word: "maxmemory", typo: "maxmemroy"}
)

// application is a team that has installed a program with Helm 4.
type application struct {
	*team
	program
	helm deployer
	// The pods answer file-VERSION.
	version int
}

func (c cluster) newApplication(t *testing.T, p program) *application {
	if !p.scripted {
		var sidecars []string
		if p.image == "redis" {
			sidecars = []string{build(t, "redis-gateway")}
		}
		c.loadImage(t, p.image, sidecars...)
	}
	team := c.newTeam(t, p.image, 3)
	return &application{team, p, newHelm(team, "helm4", "program"), 1}
}

func (a *application) answer() string { return fmt.Sprintf("file-%d", a.version) }

func (a *application) workload() string { return strings.ToLower(a.kind) + "/web" }

func (a *application) deploy() {
	a.helm.deploy(fields{"program": a.image, "tag": a.tag, "kind": a.kind, "replicas": a.replicas,
		"workloadRef": a.workloadRef, "scripted": a.scripted, "maxUnavailable": a.maxUnavailable})
}

func (a *application) install() {
	a.step("Helm installs the program.")
	a.deploy()
	a.awaitPods()
	a.expectAnswer()
}

func (a *application) installAndAdopt(soak string) {
	a.install()
	a.step("Onboarding restarts nothing.")
	flags := []string{"--adopt"}
	if a.reloads {
		flags = append(flags, "--reload")
	}
	before := a.restartCounts()
	a.onboard(a.workload(), soak, flags...)
	a.awaitIdle()
	a.expectNoRestartSince(before)
}

func (a *application) expectAnswer() {
	a.Helper()
	if !a.scripted {
		a.check(a.allServe(a.answer()))
	}
}

// undoBadFile publishes a typo, and calls `meanwhile`, if any, once the canary has started.
func (a *application) undoBadFile(meanwhile func(*application)) *observations {
	note := ""
	// Only the case without --reload waits for the default deadline.
	isShortened := a.survivesTypo && a.reloads
	if isShortened {
		a.step("A canary that runs but is never ready fails at the deadline, so the test shortens that to 30s.")
		a.setDeadline("30s")
		note = ", with a deadline of 30s"
	}
	a.step("A bad file reaches one pod, and is undone.")
	stop := a.startClient()
	request := a.publish(a.word, a.typo)
	approved := time.Now()
	if meanwhile != nil {
		a.awaitCanary()
		meanwhile(a)
	}
	if a.survivesTypo && !isShortened {
		consistently(a.T, "the canary has time to start", shortestDeadline-10*time.Second, func() error {
			return ensure(a.get(request).Condition("Ready")["reason"] != "Undone", "the request is undone")
		})
	}
	a.await("the request is undone", request, hasCondition("Ready", "False", "Undone"))
	undone := time.Since(approved)
	a.awaitPods()
	recovered := time.Since(approved)
	a.expectAnswer()
	seen := stop()
	a.Logf("RESULT %s: %v; undone %.0f s after the approval, all pods ready after %.0f s%s",
		a.Name(), seen, undone.Seconds(), recovered.Seconds(), note)
	a.expectOneCanary(seen)
	a.check(ensure(!seen.sharedChanged, "the bad file reached the shared ConfigMap"))
	if isShortened {
		a.setDeadline("10m")
	}
	return seen
}

// deliverGoodFile publishes a new answer, and calls `meanwhile`, if any, after the approval.
func (a *application) deliverGoodFile(meanwhile func(request string)) {
	a.step("A good file reaches one pod, and then all.")
	stop := a.startClient()
	request := a.publishGoodFile()
	if meanwhile != nil {
		meanwhile(request)
	}
	a.awaitDelivery(request)
	a.version++
	a.expectAnswer()
	a.awaitPods()
	a.expectAnswer()
	a.expectOneCanary(stop())
}

// publishGoodFile also corrects the typo, which stays in the ConfigSet after an undo.
func (a *application) publishGoodFile() (request string) {
	return a.publish(a.typo, a.word, a.answer(), fmt.Sprintf("file-%d", a.version+1))
}

func (a *application) expectOneCanary(seen *observations) {
	a.Helper()
	a.check(errors.Join(
		ensure(seen.mostAtOnce == 1, "%d pods had the change at once before the canary passed, among %v", seen.mostAtOnce, seen.exposed),
		ensure(len(seen.otherFailures) == 0, "requests to other pods than the canary failed: %v", seen.otherFailures)))
}

func (a *application) expectAtMostOneRestartSince(before map[string]int) {
	a.Helper()
	now, untouched := a.restartCounts(), 0
	for pod, restarts := range before {
		if count, exists := now[pod]; exists && count == restarts {
			untouched++
		}
	}
	a.check(ensure(untouched >= len(before)-1, "more than the canary restarted: the pods were %v, and are %v", before, now))
}

func (a *application) awaitCanary() (canary live.Object) {
	a.Helper()
	eventually(a.T, "a canary has started", func() error {
		for _, canary = range a.pods() {
			if isCanary(canary) && canary.At("status", "phase") != "Pending" {
				return nil
			}
		}
		return errors.New("none has")
	})
	return canary
}

func (a *application) awaitNoCopies() {
	a.Helper()
	a.await("the canary's ConfigMap is removed", a.corePath("configmaps"), func(list live.Object) error {
		isCopy := func(object live.Object) bool { return strings.HasPrefix(nameOf(object), copyPrefix) }
		return ensure(!slices.ContainsFunc(objectsAt(list, "items"), isCopy), "it is still there")
	})
}

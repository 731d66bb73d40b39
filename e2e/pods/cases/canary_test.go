// Canaries for mounted files. The lines with RESULT have the figures for the benchmarks.

package cases

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"slices"
	"strings"
	"testing"
	"time"

	"confman.io/e2e/pods/live"
)

var programs = map[string]program{"nginx": nginx, "traefik": traefik, "redis": redis}

func (c cluster) inParallel(t *testing.T, programs map[string]program, scenario func(*application)) {
	for name, program := range programs {
		t.Run(name, func(t *testing.T) {
			a := c.newApplication(t, program)
			t.Parallel()
			scenario(a)
		})
	}
}

func TestCanaryStopsABadFile(t *testing.T) {
	restarted := traefik
	restarted.reloads = false
	evicted := nginx
	evicted.maxUnavailable = 1
	all := map[string]program{"nginx": nginx, "nginx-evicted": evicted, "traefik-reload": traefik, "traefik-restart": restarted, "redis": redis}
	connect(t).inParallel(t, all, badThenGoodFile)
}

func TestCanaryOfAnArgoRollout(t *testing.T) {
	c := connect(t)
	installCRDs(t, c, live.Module(t, "../argo-rollouts", "github.com/argoproj/argo-rollouts"))
	command := exec.Command(controller("rollouts-controller"), "--leader-elect=false", "--metricsPort=0", "--healthzPort=0")
	command.Env = append(os.Environ(), "KUBECONFIG="+c.Kubeconfig, "POD_NAMESPACE=default")
	live.Start(t, command)
	inline := nginx
	inline.kind = "Rollout"
	referring := inline
	referring.workloadRef = true
	c.inParallel(t, map[string]program{"template": inline, "workloadRef": referring}, badThenGoodFile)
}

func badThenGoodFile(a *application) {
	a.installAndAdopt("5s")
	if a.program == redis {
		expectRedisReply(a, "SET/basket/apples", "+OK")
	}
	before := a.restartCounts()
	seen := a.undoBadFile(nil)
	a.check(ensure(len(seen.exposed) == 1, "the bad file reached %v", seen.exposed))
	a.awaitNoCopies()
	if a.surges() {
		a.expectNoRestartSince(before)
	} else {
		a.expectAtMostOneRestartSince(before)
	}
	if a.program == redis {
		a.step("The canary was the highest ordinal, so the other pods still have their data.")
		expectRedisReply(a, "GET/basket", "apples")
	}

	before = a.restartCounts()
	a.deliverGoodFile(nil)
	if a.reloads {
		a.expectAtMostOneRestartSince(before)
	}
}

// expectRedisReply sends a command to each pod but the highest ordinal.
func expectRedisReply(a *application, command, expected string) {
	for ordinal := range a.replicas - 1 {
		reply, err := a.ask(fmt.Sprintf("web-%d", ordinal), command)
		a.check(errors.Join(err, ensure(reply == expected, "web-%d answers %s with %q", ordinal, command, reply)))
	}
}

func TestCanaryStaysAloneInAScaleUp(t *testing.T) {
	disturbCanaries(t, func(a *application) {
		a.step("The workload is scaled up.")
		a.replicas++
		a.kubectl("scale", a.workload(), fmt.Sprintf("--replicas=%d", a.replicas))
	})
}

func TestCanaryStaysAloneInAHelmUpgrade(t *testing.T) {
	disturbCanaries(t, func(a *application) {
		a.step("Helm deploys another image.")
		a.tag = map[string]string{"1": "2", "2": "1"}[a.tag]
		a.deploy()
	})
}

func disturbCanaries(t *testing.T, disturb func(*application)) {
	connect(t).inParallel(t, programs, func(a *application) {
		// The soak is long enough for the new pods to start within it.
		a.installAndAdopt("30s")
		a.undoBadFile(disturb)
		a.deliverGoodFile(func(request string) {
			a.await("the canary soaks", request, hasCondition("Delivered", "False", "Soaking"))
			disturb(a)
		})
	})
}

func TestCanaryWaitsForAdmission(t *testing.T) {
	c := connect(t)
	for name, program := range programs {
		t.Run(name, func(t *testing.T) {
			// A budget holds back only a canary that needs an eviction.
			program.maxUnavailable = 1
			a := c.newApplication(t, program)
			a.installAndAdopt("5s")
			// An approval needs admission. This budget holds the canary back from then until admission is down.
			a.kubectl("create", "poddisruptionbudget", "hold", "--selector=app=web", "--min-available=100%")
			a.deliverGoodFile(func(request string) { interruptAdmission(a, request) })
		})
	}
}

func interruptAdmission(a *application, request string) {
	a.await("the request is published", request, live.InState("Published"))
	a.step("While admission is down, no pod gets the file, and the stage says why.")
	resume := a.stopAdmission(a.T)
	a.kubectl("delete", "poddisruptionbudget", "hold")
	a.await("the stage names admission", a.configNamespace(), func(namespace live.Object) error {
		return contains(toJSON(namespace.At("status", "watchProgress")), "admission")
	})
	a.awaitPods()
	consistently(a.T, "all pods keep the last good file", 15*time.Second, func() error {
		return errors.Join(a.allServe(a.answer()), ensure(!slices.ContainsFunc(a.pods(), isCanary), "a pod is a canary"))
	})
	a.step("The rollout continues when admission is back.")
	resume()
}

func TestCanaryIsMissingAndAnOutageIsUndoneAtOnce(t *testing.T) {
	a := connect(t).newApplication(t, traefik)
	a.installAndAdopt("5s")
	a.step("Without pod admission, the kubelet gives the bad file to every pod.")
	a.kubectl("label", "namespace", a.name, "confman.io/canary=false", "--overwrite")
	stop := a.startClient()
	request := a.publish(a.word, a.typo)
	eventually(t, "a pod loses readiness", func() error {
		return ensure(slices.ContainsFunc(a.pods(), func(pod live.Object) bool { return !isReady(pod) }), "all are ready")
	})
	began := time.Now()
	a.await("the request is undone", request, hasCondition("Ready", "False", "Undone"))
	undone := time.Since(began)
	eventually(t, "the pods recover", func() error { return a.allServe(a.answer()) })
	a.Logf("RESULT %s: %v; undone %.0f s after the first pod lost readiness, all serving after %.0f s",
		a.Name(), stop(), undone.Seconds(), time.Since(began).Seconds())
}

func TestCanaryBaselineIsAPlainEdit(t *testing.T) {
	// Nothing undoes the edit. In this time, the kubelet brings the file to the running pods too.
	const observed = 2 * time.Minute
	connect(t).inParallel(t, programs, func(a *application) {
		a.install()
		a.step("Without Confman, the bad file goes into the ConfigMap, and the workload is restarted.")
		stop := a.startClient()
		data := strings.ReplaceAll(toJSON(a.get(a.corePath("configmaps/web"))["data"]), a.word, a.typo)
		a.kubectl("patch", "configmap", "web", "--type=merge", `--patch={"data":`+data+`}`)
		a.kubectl("rollout", "restart", a.workload())
		time.Sleep(observed)
		seen := stop()
		for _, pod := range a.pods() {
			if !isReady(pod) {
				seen.exposed[uidOf(pod)] = nameOf(pod)
			}
		}
		a.Logf("RESULT %s: %v; not undone in %s", a.Name(), seen, observed)
		a.check(ensure(len(seen.exposed) > 0, "the bad file harmed no pod"))
	})
}

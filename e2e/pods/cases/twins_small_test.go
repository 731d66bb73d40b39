// The cases for workloads that have no pod to spare. The plain twin gets the edit and `kubectl rollout restart`.

package cases

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"confman.io/e2e/pods/live"
)

// The default deadline of a program that starts at once.
const shortestDeadline = time.Minute

func (p *pair) restartWithAValue() {
	// The rolling restart that adds the canary replaces every pod, and so does the one after the stage.
	p.expectNewPodsAtMost(2*p.replicas, p.compareNewValue())
}

func (p *pair) compareNewValue() (adopted outcome) {
	_, adopted = p.compare("edit", func() {
		p.deploy(notAtAll, p.newValue())
		p.expectFileSettled()
	})
	return adopted
}

func (p *pair) restartWithATypo() {
	a := p.adopted
	p.compare("edit", func() {
		before := a.restartCounts()
		p.deploy(notAtAll, fields{"typo": true})
		p.nudgePlain()
		eventually(p.T, "a plain pod has crashed", func() error {
			return ensure(slices.ContainsFunc(p.plain.pods(), func(pod live.Object) bool { return restartsOf(pod) > 0 }), "none has")
		})
		if p.hasProbe() {
			p.expectUndone()
			a.expectNoRestartSince(before)
		} else {
			// A canary that is ready for a moment takes the place of an old pod.
			p.awaitUndo()
			eventually(p.T, "the adopted twin serves again", func() error {
				return errors.Join(allReady(a.pods(), p.replicas), a.allServe(p.answer()), p.isAnswering(a))
			})
		}
	})
	p.compare("correction", func() {
		p.deploy(notAtAll, fields{"typo": false})
		p.expectFileSettled()
	})
}

func (p *pair) awaitUndo() {
	p.adopted.await("the deploy is undone", p.adopted.configNamespace(), hasCondition("Drifted", "True", "DeployUndone"))
}

// The pods stay pinned, so this case comes last.
func (p *pair) restartWithAPendingSibling() {
	label := "example.com/" + p.adopted.name
	setRoom := func(suffix string) { p.adopted.kubectl("label", "nodes", "--all", label+suffix) }
	setRoom("=true")
	defer setRoom("-")
	p.deploy(untilReady, fields{"nodeLabel": label})
	p.expectSettled()

	setRoom("-")
	p.both(func(w *twin) {
		w.kubectl("delete", "pod", nameOf(w.pods()[0]))
		eventually(p.T, "its replacement fits no node", func() error { return contains(toJSON(w.pods()), "Unschedulable") })
	})
	p.compare("edit without room", func() {
		usual := p.answer()
		p.deploy(notAtAll, p.newValue())
		p.nudgePlain()
		// No new pod can start, so only the old one can answer.
		consistently(p.T, "the last serving pod stays", pastTheHold+shortestDeadline, func() error { return p.adopted.allServe(usual) })
	})
	p.compare("room again", func() {
		setRoom("=true")
		p.expectSettled()
	})
}

// A terminating pod counts, so the quota refuses each replacement for some seconds. It stays, so this case comes last.
func (p *pair) restartWithAFullQuota() {
	p.deploy(untilReady, fields{"surge": false})
	p.expectSettled()
	p.both(func(w *twin) {
		// The plain twin's namespace also has the client.
		full := fmt.Sprint(len(objectsAt(w.get(w.corePath("pods")), "items")))
		w.kubectl("create", "quota", "full", "--hard=pods="+full)
		w.await("the quota is full", w.corePath("resourcequotas/full"), func(quota live.Object) error {
			return ensure(textAt(quota, "status", "used", "pods") == full, "its status is %v", quota["status"])
		})
	})
	p.expectNewPodsAtMost(p.replicas+1, p.compareNewValue())
}

// The typo stays in the manifests, so this case comes last.
func (p *pair) typoUntilTheDefaultDeadline() {
	a := p.adopted
	_, adopted := p.compare("edit", func() {
		p.deploy(notAtAll, fields{"typo": true})
		p.nudgePlain()
		started := a.awaitCanaryStart()
		p.awaitUndo()
		took := time.Since(started)
		p.Logf("RESULT %s: undone %.0f s after the canary's start, with the default deadline", p.Name(), took.Seconds())
		// On a busy machine the siblings start slowly, which lengthens the deadline.
		a.check(ensure(took > shortestDeadline/2 && took < 2*shortestDeadline, "the undo took %s", took))
		p.expectUndone()
	})
	a.check(ensure(adopted.failures == 0, "%d requests failed, the last at %s", adopted.failures, adopted.lastFailure))
}

func (w *twin) awaitCanaryStart() (started time.Time) {
	eventually(w.T, "a canary has started", func() (err error) {
		for _, pod := range w.pods() {
			if containers := objectsAt(pod, "status", "containerStatuses"); isCanary(pod) && len(containers) > 0 {
				started, err = time.Parse(time.RFC3339, textAt(containers[0], "state", "running", "startedAt"))
				return err
			}
		}
		return errors.New("none has")
	})
	return started
}

// The cases of the comparison. Each leaves both twins serving the same.

package cases

import (
	"errors"
	"fmt"
	"net/http"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"confman.io/e2e/pods/live"
)

const (
	nginxKey = "web-files/nginx.conf"
	// Longer than the operator waits for a new pod template before it starts a canary.
	pastTheHold = 15 * time.Second
	// The time in which a fix must reach all pods, however long the bake is.
	untilFixed = 3 * time.Minute
)

var twinCases = map[string]func(*pair){
	"port":                 func(p *pair) { p.releaseAndRollBack(p.newPort()) },
	"image":                func(p *pair) { p.releaseAndRollBack(p.newImage()) },
	"value-checksum":       func(p *pair) { p.releaseAndRollBack(p.withChecksum(p.newValue())) },
	"value":                (*pair).changeOnlyTheFile,
	"typo":                 (*pair).typoInTheFile,
	"typo-again":           (*pair).repeatATypo,
	"typo-checksum":        (*pair).typoWithAChecksum,
	"typo-watched":         (*pair).typoInAWatchedDirectory,
	"typo-deadline":        (*pair).typoUntilTheDefaultDeadline,
	"typo-reinstall":       (*pair).reinstallAfterATypo,
	"fix-during-bake":      (*pair).fixDuringABake,
	"diff":                 (*pair).diffAnEdit,
	"diff-without-webhook": (*pair).deployWithoutComparingMutations,
	"hand-edit":            (*pair).editByHand,
	"discard":              (*pair).discardATypo,
	"restart-value":        (*pair).restartWithAValue,
	"restart-typo":         (*pair).restartWithATypo,
	"pending":              (*pair).restartWithAPendingSibling,
	"quota":                (*pair).restartWithAFullQuota,
	"twice-template":       func(p *pair) { p.deployTwice(p.newPort, p.expectSettled) },
	"twice-file":           func(p *pair) { p.deployTwice(p.newValue, p.expectFileSettled) },
	"hook":                 func(p *pair) { p.runHook(p.newImage(), p.expectSettled) },
	"hook-file":            func(p *pair) { p.runHook(p.newValue(), p.expectFileSettled) },
	"hold-template":        func(p *pair) { p.rollBackDuringTheHold(p.newImage()) },
	"hold-file":            func(p *pair) { p.rollBackDuringTheHold(p.newValue()) },
	"workload-first":       (*pair).applyTheWorkloadFirst,
	"removed-key":          (*pair).removeAKey,
	"hotfix":               (*pair).deployOverAHotfix,
	"kill-switch":          (*pair).deployOverAKillSwitch,
	"reinstall":            (*pair).reinstall,
	"force":                (*pair).replaceByForce,
	"freeze":               (*pair).deployDuringAFreeze,
	"admission":            func(p *pair) { p.deployWithout(p.adopted.stopAdmission) },
	"operator":             func(p *pair) { p.deployWithout(p.adopted.stopOperator) },
	"nodes":                func(p *pair) { p.deployWithout(p.adopted.stopNodes) },
}

// compareRelease is for a step that changes the pod template. Confman must add no restart.
func (p *pair) compareRelease(step string, work func()) {
	plain, adopted := p.compare(step, func() {
		work()
		p.expectSettled()
	})
	p.expectNewPodsAtMost(plain.newPods, adopted)
}

func (p *pair) releaseAndRollBack(change fields) {
	p.compareRelease("deploy", func() { p.deploy(untilReady, change) })
	p.expectInHistory()
	p.compareRelease("rollback", p.rollBack)
}

func (p *pair) changeOnlyTheFile() {
	p.compare("deploy", func() {
		p.deploy(untilReady, p.newValue())
		p.expectFileSettled()
		p.expectInHistory()
	})
	p.compare("rollback", func() {
		p.rollBack()
		p.expectFileSettled()
	})
}

// deployTypo leaves the plain twin's pods alone, so they do not read the typo.
func (p *pair) deployTypo() {
	p.deploy(briefly, fields{"typo": true})
	p.expectUndone()
}

func (p *pair) typoInTheFile() {
	p.compare("deploy", p.deployTypo)
	p.compareRelease("rollback", p.rollBack)
}

func (p *pair) repeatATypo() {
	p.compare("deploy", p.deployTypo)
	_, adopted := p.compare("same deploy", func() {
		p.deployTypo()
		time.Sleep(pastTheHold)
	})
	p.expectNewPodsAtMost(0, adopted)
	p.correctTheTypo()
}

func (p *pair) correctTheTypo() {
	p.compare("correction", func() {
		p.deploy(untilReady, merged(p.newValue(), fields{"typo": false}))
		p.expectFileSettled()
	})
}

func (p *pair) typoWithAChecksum() {
	p.compare("deploy", func() {
		p.deploy(briefly, p.withChecksum(fields{"typo": true}))
		p.plain.check(ensure(p.plain.failure != nil, "the typo did not fail the plain deploy"))
	})
	p.compareRelease("rollback", p.rollBack)
}

func (p *pair) typoInAWatchedDirectory() {
	a, exposed := p.adopted, map[string]bool{}
	// Traefik keeps running, so its canary fails only at the deadline.
	a.setDeadline("30s")
	_, adopted := p.compare("deploy", func() {
		defer a.everySecond(func() { a.notePodsWithoutRoute(exposed) })()
		p.deploy(notAtAll, fields{"typo": true})
		p.nudgePlain()
		eventually(p.T, "the plain twin is down", func() error {
			return ensure(!slices.ContainsFunc(p.plain.pods(), isReady), "a pod is ready")
		})
		p.expectUndone()
	})
	a.check(errors.Join(ensure(len(exposed) == 1, "the typo reached %d pods: %v", len(exposed), exposed),
		ensure(adopted.failures == 0, "%d requests failed, the last at %s", adopted.failures, adopted.lastFailure)))
	p.compare("rollback", func() {
		p.deploy(notAtAll, fields{"typo": false})
		p.expectFileSettled()
	})
}

func (w *twin) notePodsWithoutRoute(names map[string]bool) {
	pods, _ := w.list(w.corePath("pods"), "app=web")
	for _, pod := range pods {
		// Traefik has no route at all until it has read the file.
		if _, _, err := w.send(http.MethodGet, w.corePath("pods/"+nameOf(pod)+":8079/proxy/"), nil); err != nil {
			continue
		}
		if _, err := w.ask(nameOf(pod), ""); errors.Is(err, errNotFound) && !w.hasLeft(pod) {
			names[nameOf(pod)] = true
		}
	}
}

func (p *pair) deployTwice(change func() fields, expect func()) {
	p.compare("two deploys", func() {
		p.deploy(notAtAll, change())
		p.deploy(untilReady, change())
		expect()
	})
}

// The long bake stays, so this case comes last.
func (p *pair) fixDuringABake() {
	a := p.adopted
	a.changeSpec(fields{"rollout": fields{"bake": "10m"}})
	p.compare("wrong value", func() {
		p.deploy(notAtAll, p.newValue())
		p.nudgePlain()
		p.expectServed()
		a.check(reports("RollingOut")(teamObjects{a.get(a.configNamespace())}))
	})
	p.compare("fix", func() {
		began := time.Now()
		p.deploy(notAtAll, p.newValue())
		p.nudgePlain()
		within(p.T, untilFixed-time.Since(began), "all pods have the fix", func() error {
			return errors.Join(allReady(a.pods(), p.replicas), a.allServe(p.answer()))
		})
		p.Logf("RESULT %s: all pods have the fix %.0f s after its deploy", p.Name(), time.Since(began).Seconds())
		p.expectServed()
	})
}

// runHook does not wait for the pods, so the Job starts while the shared ConfigMap may have the old file.
func (p *pair) runHook(change fields, expect func()) {
	p.compare("deploy", func() {
		p.deploy(notAtAll, change, "--set=hook=true")
		p.both(func(w *twin) { w.check(contains(w.kubectl("logs", "job/hook"), change["value"].(string)+";")) })
		expect()
	})
}

// Helm 3 sends no update for a ConfigMap that already equals its manifest.
func (p *pair) rollBackDuringTheHold(change fields) {
	p.compare("deploy and rollback", func() {
		p.deploy(notAtAll, change)
		p.rollBack()
		time.Sleep(pastTheHold)
		p.expectSettled()
	})
}

func (p *pair) applyTheWorkloadFirst() {
	p.both(func(w *twin) {
		k := w.deployer.(*kustomize)
		usual := k.apply
		p.Cleanup(func() { k.apply = usual })
		k.apply = func() {
			documents := strings.Split(live.Output(p.T, w.command("kubectl", "kustomize", k.folder)), "\n---\n")
			slices.Reverse(documents)
			apply := w.kubectlCommand("apply", "--filename=-")
			apply.Stdin = strings.NewReader(strings.Join(documents, "\n---\n") + "\n")
			w.run(apply)
		}
	})
	p.releaseAndRollBack(p.newImage())
}

func (p *pair) removeAKey() {
	p.compareRelease("add", func() { p.deploy(untilReady, p.withChecksum(fields{"extra": true})) })
	p.compareRelease("remove", func() { p.deploy(untilReady, p.withChecksum(fields{"extra": false})) })
}

// editedFile is the ConfigMap's file with another value for one variable.
func (w *twin) editedFile(variable, value string) string {
	line := regexp.MustCompile(`set \$` + variable + ` .*`)
	return line.ReplaceAllLiteralString(textAt(w.files(), "nginx.conf"), fmt.Sprintf("set $%s %s;", variable, value))
}

// override deploys to the plain twin what the adopted one is getting through Confman.
func (p *pair) override(variable, value string) {
	p.overrides[variable] = value
	p.plain.release(notAtAll, merged(p.values, p.overrides))
	p.nudgePlain()
	p.expectServed()
	p.adopted.awaitIdle()
}

func (p *pair) deployOverAHotfix() {
	a := p.adopted
	p.compare("hotfix", func() {
		a.as(editor, "confman", "submit", "/"+a.name, "--key", nginxKey, a.editedFile("fix", "fixed"), "--reason=A hotfix")
		a.approve()
		p.override("fix", "fixed")
	})
	p.releaseAndRollBack(p.newPort())
}

// prepareKillSwitch returns a function that activates it, calls `meanwhile`, and ends it.
func (p *pair) prepareKillSwitch(key, content string) (use func(meanwhile func())) {
	p.serial++
	a, name := p.adopted, fmt.Sprintf("switch-%d", p.serial)
	a.prepareNamedStandby(name, key, content)
	return func(meanwhile func()) {
		p.compare("kill switch", func() {
			a.as(reviewer, "confman", "activate", name)
			p.override("switch", "closed")
		})
		meanwhile()
		p.compare("end of the kill switch", func() {
			a.as(reviewer, "confman", "activate", name, "--end")
			p.override("switch", "open")
			p.expectSettled()
		})
	}
}

// prepareSwitchInOwnKey prepares one that changes of the main file cannot outdate.
func (p *pair) prepareSwitchInOwnKey() (use func(meanwhile func())) {
	return p.prepareKillSwitch("web-files/extra-switch.conf", "set $switch closed;\n")
}

func (p *pair) deployOverAKillSwitch() {
	use := p.prepareKillSwitch(nginxKey, p.adopted.editedFile("switch", "closed"))
	use(func() {
		plain, adopted := p.compare("deploy", func() {
			p.deploy(untilReady, p.newPort())
			p.expectServed()
			p.expectPipelineSuccess()
		})
		p.expectNewPodsAtMost(plain.newPods, adopted)
		p.compare("typo", p.deployTypo)
		p.correctTheTypo()
	})
	p.expectInHistory()
}

func (w *twin) uninstall() {
	w.run(w.deployer.(*helm).command("uninstall", "--wait"))
	eventually(w.T, "the pods are gone", func() error { return allReady(w.pods(), 0) })
	_, err := w.read(w.filesPath())
	w.check(ensure(errors.Is(err, errNotFound), "the ConfigMap of %s is left, or unreadable: %v", w.name, err))
}

func (p *pair) reinstall() {
	use := p.prepareSwitchInOwnKey()
	plain, adopted := p.compare("reinstall", func() {
		p.both((*twin).uninstall)
		p.deploy(untilReady, p.newPort())
		p.expectSettled()
	})
	limit := plain.newPods
	if len(p.overrides) > 0 {
		// The first pods may start before the operator has merged a hotfix back in.
		limit *= 2
	}
	p.expectNewPodsAtMost(limit, adopted)
	use(func() {})
}

// From 4.3 on, Helm uninstalls only objects that have its ownership marks. It stays the deployer, so this case comes last.
func (p *pair) reinstallAfterATypo() {
	p.compare("deploy", p.deployTypo)
	p.both(func(w *twin) {
		configMap := w.get(w.filesPath())
		w.check(ensure(configMap.At("metadata", "labels", "app.kubernetes.io/managed-by") == "Helm" &&
			configMap.At("metadata", "annotations", "meta.helm.sh/release-name") == "web" &&
			configMap.At("metadata", "annotations", "meta.helm.sh/release-namespace") == w.name,
			"an ownership mark is missing from %s", toJSON(configMap["metadata"])))
		w.deployer.(*helm).program = controller("helm")
	})
	p.compare("reinstall by Helm 4", func() {
		p.both((*twin).uninstall)
		p.deploy(untilReady, merged(p.newValue(), fields{"typo": false}))
		p.expectSettled()
	})
}

// Helm 4 applies on the client side from here on, so this case comes last.
func (p *pair) replaceByForce() {
	flags := map[string][]string{"helm3": {"--force"}, "helm4": {"--force-replace", "--server-side=false"}}[p.deployer]
	p.compareRelease("deploy", func() { p.deploy(untilReady, p.newPort(), flags...) })
	p.compare("next value", func() {
		p.deploy(untilReady, p.newValue())
		p.expectFileSettled()
	})
}

// The freeze stays, so this case comes last.
func (p *pair) deployDuringAFreeze() {
	a := p.adopted
	a.kubectl("confman", "freeze", a.name, "--until=10m", "--reason=Stocktaking")
	p.compare("deploy", func() {
		usual := p.answer()
		p.deploy(untilReady, p.newPort())
		a.check(ensure(a.failure != nil, "the deploy passed the freeze"))
		a.check(contains(a.failure.Error(), "Stocktaking"))
		consistently(p.T, "the last deploy stays", pastTheHold, func() error { return a.allServe(usual) })
	})
	p.compareRelease("rollback", p.rollBack)
}

func (p *pair) deployWithout(stop func(*testing.T) (resume func())) {
	p.compareRelease("deploy", func() {
		resume := stop(p.T)
		p.deploy(untilReady, p.newPort())
		p.expectServed()
		resume()
		p.expectInHistory()
	})
}

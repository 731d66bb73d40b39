// The cases in which people look at an edit, take it back, or write beside it.

package cases

import (
	"errors"
	"fmt"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"time"

	"confman.io/e2e/pods/live"
)

// The time that the operator gets to write the copy that shows an edit.
const untilShown = 30 * time.Second

func pendingEditOf(configMap live.Object) string {
	return textAt(configMap, "metadata", "annotations", "confman.io/pending-edit")
}

// printedCommands returns the arguments of the two kubectl commands that the ConfigMap names for its pending edit.
func (w *twin) printedCommands() (show, discard []string) {
	w.Helper()
	text := pendingEditOf(w.get(w.filesPath()))
	found := regexp.MustCompile("`kubectl ([^`]+)`").FindAllStringSubmatch(text, -1)
	w.check(ensure(len(found) == 2, "the note on the pending edit lacks its two commands: %q", text))
	return strings.Fields(found[0][1]), strings.Fields(found[1][1])
}

func (p *pair) expectTypoShown() {
	a, typo := p.adopted, map[string]string{"nginx": "evnets {}", "traefik": "pign@internal"}[p.program.image]
	within(p.T, untilShown, "the printed command shows the edit", func() error {
		show, _ := a.printedCommands()
		shown, err := a.try(a.command("kubectl", show...))
		return errors.Join(err, contains(shown, typo))
	})
}

func (p *pair) discardATypo() {
	a := p.adopted
	p.compare("discard while held", func() {
		p.deploy(notAtAll, fields{"typo": true})
		p.expectTypoShown()
		p.discardTheEdit()
		consistently(p.T, "the typo stays away", pastTheHold, p.hasNoTypo)
		a.awaitPods()
	})
	p.compareRelease("rollback", p.rollBack)

	p.compare("discard once undone", func() {
		p.deployTypo()
		p.discardTheEdit()
		// A new template would get an undone edit.
		a.kubectl("rollout", "restart", "deployment/web")
		a.kubectl("rollout", "status", "deployment/web", "--timeout="+untilReady.String())
		a.awaitPods()
		a.check(p.hasNoTypo())
	})
	p.compareRelease("second rollback", p.rollBack)
}

func (p *pair) discardTheEdit() {
	a := p.adopted
	_, discard := a.printedCommands()
	a.run(a.command("kubectl", discard...))
	a.check(p.hasNoTypo())
	a.await("the status lists no deploy", a.configNamespace(), func(namespace live.Object) error {
		return reports("")(teamObjects{namespace})
	})
}

func (p *pair) hasNoTypo() error {
	configMap := p.adopted.get(p.adopted.filesPath())
	return errors.Join(contains(textAt(configMap, "data", "nginx.conf"), "events {}"), p.adopted.allServe(p.answer()),
		ensure(pendingEditOf(configMap) == "", "the ConfigMap says: %s", pendingEditOf(configMap)))
}

// diffCommands renders the manifests, and returns the commands that compare them with the cluster.
func (w *twin) diffCommands(values fields) []*exec.Cmd {
	if f, isFlux := w.deployer.(*flux); isFlux {
		f.render(values)
		// This makes the same dry run as `flux diff kustomization`.
		return []*exec.Cmd{w.kubectlCommand("diff", "--server-side", "--force-conflicts", "--field-manager=kustomize-controller",
			"--filename", filepath.Join(f.folder, "web.yaml"))}
	}
	k := w.deployer.(*kustomize)
	k.render(values)
	return []*exec.Cmd{w.kubectlCommand("diff", "-k", k.folder), w.kubectlCommand("diff", "--server-side", "-k", k.folder)}
}

// The edit is never committed, and the next deploy overwrites it.
func (p *pair) diffAnEdit() {
	edited := merged(p.values, p.newValue())
	hasLine := func(diff, sign string, values fields) error {
		line := fmt.Sprintf(`(?m)^[%s] +set \$value %s;$`, sign, values["value"])
		return ensure(regexp.MustCompile(line).MatchString(diff), "no line matches %s in: %s", line, diff)
	}
	p.compareRelease("diff", func() {
		p.both(func(w *twin) {
			for _, command := range w.diffCommands(edited) {
				diff, err := w.try(command)
				w.check(errors.Join(ensure(command.ProcessState.ExitCode() == 1, "it reports no difference: %v", err),
					hasLine(diff, "-", p.values), hasLine(diff, "+", edited)))
			}
		})
	})
}

// Without IncludeMutationWebhook, Argo CD ignores what admission adds to a dry run. That stays, so this case comes last.
func (p *pair) deployWithoutComparingMutations() {
	p.adopted.deployer.(*argoCD).compareWith("ServerSideDiff=true")
	p.compare("deploy", func() {
		p.deploy(untilReady, p.newValue())
		p.expectFileSettled()
		p.expectInHistory()
	})
}

func (p *pair) editByHand() {
	a := p.adopted
	p.serial++
	patched, edited := fmt.Sprint("patched-", p.serial), fmt.Sprint("edited-", p.serial)
	p.compare("patch", func() {
		p.both(func(w *twin) {
			patch := fields{"data": fields{"nginx.conf": w.editedFile("fix", patched)}}
			p.expectAtOnce(w, w.kubectlCommand("patch", "configmap", "web-files", "--type=merge", "--patch="+toJSON(patch)), patched)
		})
		p.expectValueInHistory(patched)
		a.awaitIdle()
		a.awaitPods()
	})
	p.compare("edit during a hold", func() {
		change := merged(p.newValue(), fields{"fix": patched})
		p.deploy(notAtAll, change)
		p.both(func(w *twin) {
			edit := w.kubectlCommand("edit", "configmap", "web-files")
			edit.Env = append(edit.Env, fmt.Sprintf("KUBE_EDITOR=sed -i s/%s;$/%s;/", patched, edited))
			p.expectAtOnce(w, edit, edited)
		})
		configMap := a.get(a.filesPath())
		isHeld := pendingEditOf(configMap) != "" && contains(toJSON(configMap["data"]), change["value"].(string)+";") != nil
		a.check(ensure(isHeld, "the deploy is not held after the hand edit: %s", toJSON(configMap)))
		p.values = merged(p.values, fields{"fix": edited})
		p.expectFileSettled()
	})
	p.compareRelease("the same edit in Git", func() { p.deploy(untilReady, nil) })
}

// expectAtOnce runs a command that sets the variable `fix` by hand.
func (p *pair) expectAtOnce(w *twin, command *exec.Cmd, value string) {
	printed := w.run(command)
	w.check(contains(textAt(w.files(), "nginx.conf"), "set $fix "+value+";"))
	if w == p.adopted {
		w.check(ensure(regexp.MustCompile(`Warning: .*kubectl apply`).MatchString(printed), "no warning names `kubectl apply`: %s", printed))
	}
}

// A plain and an adopted installation of the chart testdata/twin, and how both are deployed.

package cases

import (
	"crypto/sha256"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"os/exec"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"confman.io/e2e/pods/live"
)

// How long a deployer waits for the pods.
const (
	untilReady = 2 * time.Minute
	briefly    = 20 * time.Second
	notAtAll   = time.Duration(0)
)

type setup struct {
	deployer string
	program  program
	replicas int
	// See the chart's values.
	probe string
}

func (s setup) hasProbe() bool { return s.probe != "none" }

type twin struct {
	*team
	deployer
	// What the deployer has reported in this step.
	failure error
}

type pair struct {
	*testing.T
	setup
	plain, adopted *twin
	// The values of the last deploy, and of the one before.
	values, previous fields
	// The adopted twin gets these values through Confman, and the plain one through its manifests.
	overrides fields
	// Releases up to 0.6.0 cannot accept deploys.
	acceptsDeploys bool
	// The last number in a value or port. Each is used once.
	serial int
}

func installPair(t *testing.T, c cluster, s setup) *pair {
	c.loadImage(t, s.program.image)
	newTwin := func(role string) *twin {
		team := c.newTeam(t, s.deployer+"-"+role, s.replicas)
		return &twin{team: team, deployer: deployers[s.deployer](team, "twin")}
	}
	p := &pair{T: t, setup: s, plain: newTwin("plain"), adopted: newTwin("adopted"), overrides: fields{}}
	p.deploy(untilReady, fields{"program": s.program.image, "replicas": s.replicas, "probe": s.probe,
		"tag": "1", "port": 8080, "value": "value-0", "fix": "unfixed", "switch": "open"})
	p.startClient()
	p.adopt()
	p.expectServed()
	return p
}

func (p *pair) adopt() {
	a, flags := p.adopted, []string{"--adopt"}
	p.acceptsDeploys = strings.Contains(live.Output(p.T, a.kubectlCommand("confman", "onboard", "--help")), "--accept-deploys")
	if p.acceptsDeploys {
		flags = append(flags, "--accept-deploys")
	}
	if p.program.reloads {
		flags = append(flags, "--reload")
	}
	a.followAdvice(a.onboard("web", "5s", flags...))
	a.awaitIdle()
}

func (p *pair) reportTo(t *testing.T) { p.T, p.plain.T, p.adopted.T = t, t, t }

// both works on the twins at the same time.
func (p *pair) both(work func(*twin)) {
	var workers sync.WaitGroup
	var hasReturned [2]bool
	for index, w := range []*twin{p.plain, p.adopted} {
		workers.Go(func() {
			work(w)
			hasReturned[index] = true
		})
	}
	workers.Wait()
	// A fatal failure has ended only the worker.
	if slices.Contains(hasReturned[:], false) {
		p.FailNow()
	}
}

func merged(parts ...fields) fields {
	all := fields{}
	for _, part := range parts {
		maps.Copy(all, part)
	}
	return all
}

func (p *pair) newValue() fields {
	p.serial++
	return fields{"value": fmt.Sprintf("value-%d", p.serial)}
}

func (p *pair) newPort() fields {
	change := p.newValue()
	change["port"] = 8080 + p.serial
	return change
}

func (p *pair) newImage() fields {
	return merged(p.newValue(), fields{"tag": map[any]string{"1": "2", "2": "1"}[p.values["tag"]]})
}

func (p *pair) withChecksum(change fields) fields {
	return merged(change, fields{"checksum": fmt.Sprintf("%x", sha256.Sum256([]byte(toJSON(merged(p.values, change)))))})
}

func (p *pair) deploy(wait time.Duration, change fields, helmFlags ...string) {
	p.previous, p.values = p.values, merged(p.values, change)
	p.both(func(w *twin) {
		values := p.values
		if w == p.plain {
			values = merged(values, p.overrides)
		}
		w.release(wait, values, helmFlags...)
	})
}

func (w *twin) release(wait time.Duration, values fields, helmFlags ...string) {
	if h, isHelm := w.deployer.(*helm); isHelm {
		w.runHelm(wait, h.upgradeCommand(values), helmFlags...)
	} else {
		w.deploy(values)
		w.awaitRollout(wait)
	}
}

func (p *pair) rollBack() {
	p.previous, p.values = p.values, p.previous
	p.both(func(w *twin) {
		if h, isHelm := w.deployer.(*helm); isHelm {
			w.runHelm(untilReady, h.command("rollback"))
		} else {
			w.rollBack()
			w.awaitRollout(untilReady)
		}
	})
}

func (w *twin) runHelm(wait time.Duration, command *exec.Cmd, flags ...string) {
	command.Args = append(command.Args, flags...)
	if wait != notAtAll {
		command.Args = append(command.Args, "--wait", "--timeout="+wait.String())
	}
	w.attempt(command)
}

func (w *twin) awaitRollout(wait time.Duration) {
	if wait != notAtAll {
		w.attempt(w.kubectlCommand("rollout", "status", "deployment/web", "--timeout="+wait.String()))
	}
}

func (w *twin) attempt(command *exec.Cmd) {
	if printed, err := w.try(command); err != nil {
		w.failure = errors.Join(w.failure, fmt.Errorf("%w: %s", err, printed))
	}
}

// nudgePlain brings a changed file to the plain twin's program.
func (p *pair) nudgePlain() {
	if !p.program.reloads {
		// Flux would remove the annotation of kubectl's own field manager, and so restart the pods again.
		p.plain.kubectl("rollout", "restart", "deployment/web", "--field-manager=flux-client-side-apply")
		return
	}
	// The kubelet refreshes the files of a changed pod at once, instead of a minute later.
	for _, pod := range p.plain.pods() {
		path := p.plain.corePath("pods/" + nameOf(pod))
		p.plain.check(p.plain.write(http.MethodPatch, path, annotation("example.com/refresh", time.Now().String())))
	}
}

func (w *twin) filesPath() string { return w.corePath("configmaps/web-files") }

func (w *twin) files() live.Object {
	files, _ := w.get(w.filesPath())["data"].(fields)
	return files
}

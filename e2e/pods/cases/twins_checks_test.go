// What must hold for a pair after a deploy.

package cases

import (
	"errors"
	"fmt"
	"strings"
	"time"
)

func (p *pair) answer() string {
	values := merged(p.values, p.overrides)
	answer := fmt.Sprint(values["value"], " ", values["fix"], " ", values["switch"])
	if values["extra"] == true {
		answer += " extra"
	}
	return answer
}

// expectServed waits until each pod and Service of both twins serves the last deploy.
func (p *pair) expectServed() {
	p.both(func(w *twin) {
		w.check(w.failure)
		w.port, w.tag = p.values["port"].(int), p.values["tag"].(string)
		within(p.T, untilReady, w.name+" serves the deploy", func() error {
			return errors.Join(allReady(w.pods(), w.replicas), w.allServe(p.answer()), p.isAnswering(w))
		})
		w.awaitPods()
	})
}

// expectSettled also waits for what Confman does afterwards, so that its effects count for this step.
func (p *pair) expectSettled() {
	p.expectServed()
	p.expectPipelineSuccess()
	within(p.T, untilReady, "both ConfigMaps have the same files", func() error {
		plain, adopted := toJSON(p.plain.files()), toJSON(p.adopted.files())
		return ensure(plain == adopted, "the plain one has %s, and the adopted one %s", plain, adopted)
	})
	within(p.T, untilReady, "no trace of a hold is left", func() error {
		configMap := p.adopted.get(p.adopted.filesPath())
		return ensure(pendingEditOf(configMap) == "" && configMap.At("metadata", "labels", "helm.sh/chart") != nil,
			"the ConfigMap has %s", toJSON(configMap["metadata"]))
	})
	p.adopted.awaitIdle()
	p.adopted.expectInSync()
	consistently(p.T, "the deploy stays", 2*time.Second, func() error { return p.adopted.allServe(p.answer()) })
}

// expectFileSettled follows a deploy that has changed no pod template.
func (p *pair) expectFileSettled() {
	p.nudgePlain()
	p.expectPipelineSuccess()
	if p.acceptsDeploys && !p.program.reloads && p.hasProbe() {
		// The pipeline must not continue before the pods have the file. Without a probe, they may not listen yet.
		p.adopted.check(p.adopted.allServe(p.answer()))
	}
	p.expectSettled()
}

func (p *pair) runPipeline() error {
	a, began := p.adopted, time.Now()
	_, err := a.try(a.kubectlCommand("confman", "rollout", "status", a.name, "--wait-for-deploy", "--timeout="+patience.String()))
	a.check(ensure(time.Since(began) < patience, "the pipeline got no result"))
	return err
}

func (p *pair) expectPipelineSuccess() {
	if p.acceptsDeploys {
		p.adopted.check(ensure(p.runPipeline() == nil, "the pipeline fails for a good deploy"))
	}
}

// expectUndone checks that the adopted twin is rid of a typo that is still in its manifests.
func (p *pair) expectUndone() {
	a := p.adopted
	if p.acceptsDeploys {
		a.check(ensure(p.runPipeline() != nil, "the pipeline passes for a typo"))
	}
	a.awaitPods()
	a.expectInSync()
	a.check(a.allServe(p.answer()))
	a.check(ensure(toJSON(a.files()) != toJSON(p.plain.files()), "the typo is in the shared ConfigMap"))
	if p.acceptsDeploys {
		p.expectTypoShown()
	}
}

func (p *pair) expectInHistory() { p.expectValueInHistory(p.values["value"].(string)) }

func (p *pair) expectValueInHistory(value string) {
	a := p.adopted
	within(p.T, untilReady, "the history has the deploy", func() error {
		history, err := a.try(a.kubectlCommand("confman", "history", "/"+a.name, "--key", nginxKey, "--patch"))
		return errors.Join(err, contains(history, value+";"), contains(strings.ToLower(history), "deploy"))
	})
}

func (p *pair) expectNewPodsAtMost(limit int, adopted outcome) {
	if adopted.newPods > limit {
		p.Errorf("The adopted twin started %d pods, where %d are enough.", adopted.newPods, limit)
	}
}

// describeIfFailed adds to the deployers' output, which is always logged.
func (p *pair) describeIfFailed() {
	if !p.Failed() {
		return
	}
	a := p.adopted
	_, _ = p.plain.try(p.plain.kubectlCommand("get", "pods"))
	for _, line := range []string{
		"get pods,replicasets,configmaps",
		"get pods -o custom-columns=POD:metadata.name,CONFIGMAP:spec.volumes[0].configMap.name,ANNOTATIONS:metadata.annotations",
		"get configmap web-files -o yaml --show-managed-fields",
		"get confignamespaces -o jsonpath={.items[*].status}",
		"get events --sort-by=metadata.creationTimestamp --field-selector=reason!=Scheduled,reason!=Pulled,reason!=Created,reason!=Started",
		"logs --selector=app=web --prefix --tail=5 --ignore-errors",
	} {
		_, _ = a.try(a.kubectlCommand(strings.Fields(line)...))
	}
	for _, part := range []string{"confman-operator", "confman-admission"} {
		log, _ := a.kubectlCommand("logs", "-n", "confman-system", "deployment/"+part, "--all-pods", "--tail=-1", "--since=10m").Output()
		var lines []string
		for line := range strings.Lines(string(log)) {
			if strings.Contains(line, a.name) {
				lines = append(lines, line)
			}
		}
		p.Logf("%s about %s:\n%s", part, a.name, strings.Join(lines[max(0, len(lines)-40):], ""))
	}
}

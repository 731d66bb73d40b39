// Measures each step on both twins, compares them, and prints the table.

package cases

import (
	"cmp"
	"errors"
	"fmt"
	"net/http"
	"os"
	"slices"
	"strings"
	"sync"
	"testing"
	"text/tabwriter"
	"time"

	"confman.io/e2e/pods/live"
)

// outcome is what happened to one twin during a step.
type outcome struct {
	requests, failures, newPods, syncs int
	lastFailure                        string
	hasDeployerFailed                  bool
}

func (o outcome) String() string {
	text := fmt.Sprintf("%d of %d\t%d\t%s", o.failures, o.requests, o.newPods, verdict(o.hasDeployerFailed))
	if o.syncs > 0 {
		text += fmt.Sprintf(", syncs: %d", o.syncs)
	}
	return text
}

func verdict(hasFailed bool) string {
	if hasFailed {
		return "failed"
	}
	return "ok"
}

type row struct {
	test           *testing.T
	step           string
	plain, adopted outcome
	took           time.Duration
}

var table struct {
	sync.Mutex
	rows []row
}

func TestMain(m *testing.M) {
	m.Run()
	if len(table.rows) == 0 {
		return
	}
	slices.SortStableFunc(table.rows, func(a, b row) int { return cmp.Compare(a.test.Name(), b.test.Name()) })
	out := tabwriter.NewWriter(os.Stdout, 0, 0, 2, ' ', 0)
	fmt.Fprintln(out, "\nCASE\tSTEP\tPLAIN: FAILED\tNEW PODS\tDEPLOYER\tADOPTED: FAILED\tNEW PODS\tDEPLOYER\tTIME\tCASE RESULT")
	for _, r := range table.rows {
		_, name, _ := strings.Cut(r.test.Name(), "/")
		fmt.Fprintf(out, "%s\t%s\t%v\t%v\t%.0f s\t%s\n", name, r.step, r.plain, r.adopted, r.took.Seconds(), verdict(r.test.Failed()))
	}
	_ = out.Flush()
}

func (w *twin) url() string { return "http://web." + w.name + ".svc.cluster.local./" }

func (p *pair) startClient() {
	w := p.plain
	w.loadPrograms(p.T, "client", build(p.T, "client"))
	container := fields{"name": "client", "image": "localhost/client:1", "command": []string{"/client", w.url(), p.adopted.url()}}
	w.check(w.write(http.MethodPost, w.corePath("pods"), fields{
		"metadata": fields{"name": "client"},
		"spec":     fields{"automountServiceAccountToken": false, "containers": []fields{container}},
	}))
}

func (p *pair) tally(w *twin) (live.Object, error) {
	tallies, err := w.read(p.plain.corePath("pods/client:8080/proxy/"))
	tally, _ := tallies[w.url()].(fields)
	return tally, err
}

func (p *pair) isAnswering(w *twin) error {
	tally, err := p.tally(w)
	return errors.Join(err, ensure(numberAt(tally, "streak") >= 8, "the client reports %s", toJSON(tally)))
}

func (w *twin) syncs() int {
	if argo, isArgo := w.deployer.(*argoCD); isArgo {
		return argo.syncs()
	}
	return 0
}

func (p *pair) measure(w *twin) (stop func() outcome) {
	w.failure = nil
	before, err := p.tally(w)
	w.check(err)
	seen := map[string]bool{}
	notePods := func() {
		// A pod exists for several rounds, so one may fail.
		pods, _ := w.list(w.corePath("pods"), "app=web")
		for _, pod := range pods {
			seen[uidOf(pod)] = true
		}
	}
	notePods()
	oldPods, oldSyncs := len(seen), w.syncs()
	stopNoting := w.everySecond(notePods)
	return func() outcome {
		stopNoting()
		after, err := p.tally(w)
		w.check(err)
		added := func(name string) int { return numberAt(after, name) - numberAt(before, name) }
		return outcome{added("requests"), added("failures"), len(seen) - oldPods, w.syncs() - oldSyncs,
			textAt(after, "lastFailure"), w.failure != nil}
	}
}

// compare runs one step. It gets its row even if it fails.
func (p *pair) compare(step string, work func()) (plain, adopted outcome) {
	p.adopted.step(step)
	began, stopPlain, stopAdopted := time.Now(), p.measure(p.plain), p.measure(p.adopted)
	defer func() {
		plain, adopted = stopPlain(), stopAdopted()
		if err := errors.Join(
			ensure(plain.requests > 0 && adopted.requests > 0, "the client has not asked both twins"),
			// Without a probe, chance decides in either twin whether a pod gets requests before it listens or crashes.
			ensure(adopted.failures == 0 || plain.failures > 0 || !p.hasProbe(),
				"only the adopted twin failed requests: %d, the last at %s", adopted.failures, adopted.lastFailure),
			ensure(adopted.hasDeployerFailed || !plain.hasDeployerFailed, "the deployer reported failure only for the plain twin"),
			ensure(adopted.syncs <= plain.syncs+maxStraySyncs, "Argo CD synced %d times, not %d", adopted.syncs, plain.syncs),
		); err != nil {
			p.Errorf("%s: %v", step, err)
		}
		table.Lock()
		defer table.Unlock()
		table.rows = append(table.rows, row{p.T, step, plain, adopted, time.Since(began)})
	}()
	work()
	return
}

// A client that asks every pod once a second, and notes which pods a change reaches.

package cases

import (
	"fmt"
	"strings"
	"sync"
	"time"

	"confman.io/e2e/pods/live"
)

// observations are what the client saw during one change.
type observations struct {
	// By UID, the names of the pods that were a canary, crashed, failed or gave a new answer.
	exposed map[string]string
	// The most exposed pods at one time, while the shared ConfigMap was unchanged.
	mostAtOnce    int
	sharedChanged bool
	requests      int
	// The failed requests to canaries, and to the other pods.
	canaryFailures, otherFailures []error
	// A pod gets requests from when it is first ready until it is deleted.
	wasReady map[string]bool
}

func (o *observations) String() string {
	return fmt.Sprintf("pods exposed: %d; failed requests: %d of %d", len(o.exposed), len(o.canaryFailures)+len(o.otherFailures), o.requests)
}

func isCanary(pod live.Object) bool {
	return pod.At("metadata", "annotations", "confman.io/canary") != nil || strings.Contains(toJSON(pod["spec"]), "-canary-")
}

// everySecond calls `work` in the background until `stop` or the test's end.
func (t *team) everySecond(work func()) (stop func()) {
	done := make(chan struct{})
	var worker sync.WaitGroup
	worker.Go(func() {
		for {
			work()
			select {
			case <-done:
				return
			case <-time.After(time.Second):
			}
		}
	})
	stop = sync.OnceFunc(func() {
		close(done)
		worker.Wait()
	})
	t.Cleanup(stop)
	return stop
}

func (a *application) startClient() (stop func() *observations) {
	seen := &observations{exposed: map[string]string{}, wasReady: map[string]bool{}}
	shared := a.corePath("configmaps/web")
	before, usual := toJSON(a.get(shared)["data"]), a.answer()
	stopAsking := a.everySecond(func() {
		pods, err := a.list(a.corePath("pods"), "app=web")
		if err != nil {
			a.Logf("The client cannot list the pods: %v", err)
		}
		atOnce := 0
		for _, pod := range pods {
			if !isTerminating(pod) && a.observe(pod, usual, seen) {
				seen.exposed[uidOf(pod)] = nameOf(pod)
				atOnce++
			}
		}
		// The ConfigMap is read last: if it is unchanged now, it was so for every answer above.
		if now, err := a.read(shared); err != nil {
			a.Logf("The client cannot read the ConfigMap: %v", err)
		} else if toJSON(now["data"]) == before {
			seen.mostAtOnce = max(seen.mostAtOnce, atOnce)
		} else {
			seen.sharedChanged = true
		}
	})
	return func() *observations {
		stopAsking()
		return seen
	}
}

func (a *application) observe(pod live.Object, usual string, seen *observations) (isExposed bool) {
	isExposed = isCanary(pod) || restartsOf(pod) > 0
	if isReady(pod) {
		seen.wasReady[uidOf(pod)] = true
	}
	if a.scripted || !seen.wasReady[uidOf(pod)] {
		return isExposed
	}
	answer, err := a.ask(nameOf(pod), "")
	switch {
	case err == nil:
	case a.hasLeft(pod):
		return isExposed
	case isCanary(pod):
		seen.canaryFailures = append(seen.canaryFailures, err)
	default:
		seen.otherFailures = append(seen.otherFailures, err)
	}
	seen.requests++
	return isExposed || answer != usual
}

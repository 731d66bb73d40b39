// Flux's helm-controller as a deployer. It corrects drift, and applies on the client side, as it does by default for
// releases from before its version 1.5.

package cases

import (
	"fmt"
	"os"

	"confman.io/e2e/pods/live"
)

type helmRelease struct {
	needsNoAdvice
	team             *team
	values, previous fields
}

func newHelmRelease(t *team, chart string) deployer {
	source := newRepository(t, chart, nil)
	t.check(os.CopyFS(source.folder+"/chart", os.DirFS(source.chart)))
	source.git("add", "chart")
	source.git("commit", "--quiet", "--message=Add the chart")
	t.Apply(t.T, fmt.Sprintf(`
apiVersion: source.toolkit.fluxcd.io/v1
kind: GitRepository
metadata: {name: web, namespace: %s, labels: {%s: helm}}
spec: {interval: 10m, url: %q, ref: {branch: main}}
`, t.name, live.FluxShard, source.serve()))
	// This runs before the controllers stop, so they can remove their finalizers.
	t.Cleanup(func() {
		t.kubectl("delete", "helmreleases", "--all", "--timeout=2m")
		t.kubectl("delete", "helmcharts,gitrepositories", "--all", "--timeout=2m")
	})
	return &helmRelease{team: t}
}

// The tests wait for the pods themselves, so that they can deploy again at once.
func (h *helmRelease) deploy(values fields) {
	h.previous, h.values = h.values, values
	h.team.Apply(h.team.T, fmt.Sprintf(`
apiVersion: helm.toolkit.fluxcd.io/v2
kind: HelmRelease
metadata: {name: web, namespace: %s}
spec:
  interval: 10s
  chart:
    metadata: {labels: {%s: helm}}
    spec: {chart: ./chart, interval: 10m, sourceRef: {kind: GitRepository, name: web}}
  driftDetection: {mode: enabled}
  install: {serverSideApply: false, disableWait: true}
  upgrade: {serverSideApply: disabled, disableWait: true}
  values: %s
`, h.team.name, live.FluxShard, toJSON(values)))
	h.expectInSync()
}

// rollBack is a revert in Git, which Flux deploys as another upgrade.
func (h *helmRelease) rollBack() { h.deploy(h.previous) }

func (h *helmRelease) expectWarning(string) {}

// Flux retries without end if its correction leaves a difference to its dry run.
func (h *helmRelease) expectInSync() {
	h.team.reconcile("helm.toolkit.fluxcd.io/v2", "helmreleases", func(release live.Object) error {
		drifted := release.Condition("Drifted")
		return ensure(drifted["status"] != "True" && release.Condition("Reconciling") == nil, "Drifted is %s", toJSON(drifted))
	})
}

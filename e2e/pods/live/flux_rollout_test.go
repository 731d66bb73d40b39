package live

import (
	"fmt"
	"strings"
	"testing"
	"time"
)

func TestFluxFollowsARollout(t *testing.T) {
	kubernetes := Connect(t)
	kubernetes.Delegate(t, "store", fluxNamespace, "config")
	kubernetes.AllowRollouts(t, fluxNamespace, "config")
	flux := startFlux(t, kubernetes)

	kubernetes.PlayRollout(t, "store", RolloutTool{
		Apply: func(manifests ...string) {
			flux.commit(t, map[string]string{"shop.yaml": strings.Join(manifests, "---")})
			flux.awaitRevision(t)
		},
		Expect: func(reason string) {
			switch reason {
			case "Baking":
				flux.again(t)
				flux.expectHealthChecksWait(t)
				// With CancelHealthCheckOnNewRevision, a commit does not wait for the bake time.
				flux.commit(t, map[string]string{"README.md": "An unrelated change.\n"})
				flux.expectHealthChecksWait(t)
				Check(t, DeliveredIs("Baking")(kubernetes.Get(t, "ConfigNamespace", Home, "store-shop")))
				// The same health checks pass once the rollout is over.
				flux.expect(t, "ReconciliationSucceeded", "")
				Check(t, DeliveredIs("Delivered")(kubernetes.Get(t, "ConfigNamespace", Home, "store-shop")))
			case "RolloutFailed":
				flux.expectNoWrite(t, "HealthCheckFailed", "store-shop status: 'Failed'", map[string]string{"Deployment": "store-app"})
			default:
				flux.expectNoWrite(t, "ReconciliationSucceeded", "", map[string]string{"Deployment": "store-app"})
			}
		},
	})
}

// awaitRevision waits until Flux has applied the newest commit, whatever its health checks say.
func (f *flux) awaitRevision(t *testing.T) {
	t.Helper()
	Eventually(t, "Flux applies "+f.revision, func() error {
		object := f.kubernetes.Get(t, "Kustomization", fluxNamespace, f.name)
		reason := object.Condition("Ready")["reason"]
		if object.At("status", "lastAttemptedRevision") != f.revision || reason != "ReconciliationSucceeded" && reason != "HealthCheckFailed" {
			return fmt.Errorf("its status is %v", object["status"])
		}
		return nil
	})
}

// expectHealthChecksWait checks that the health checks of the newest commit start, and still run after Flux has polled twice.
func (f *flux) expectHealthChecksWait(t *testing.T) {
	t.Helper()
	waiting := func() error {
		object := f.kubernetes.Get(t, "Kustomization", fluxNamespace, f.name)
		healthy := object.Condition("Healthy")
		message, _ := healthy["message"].(string)
		if healthy["status"] != "Unknown" || !strings.Contains(message, f.revision) {
			return fmt.Errorf("health checks of %s are not running: %v", f.revision, object["status"])
		}
		return nil
	}
	Eventually(t, "Flux runs health checks", waiting)
	time.Sleep(7 * time.Second)
	Check(t, waiting())
}

package live

import (
	"fmt"
	"testing"
)

// Tool drives Argo CD or Flux for PlayConfigSet. Each function returns once the tool has applied the change.
type Tool struct {
	// Edit commits the team's ConfigSet with this timeout.
	Edit func(timeout string)
	// Revert undoes the last commit.
	Revert func()
	// Add commits another manifest.
	Add func(manifest string)
	// Expect reconciles again and checks the tool's verdict on a ConfigSet that is pending, published, drifted or rejected.
	Expect func(state string)
}

// ConfigSetIn is the manifest of TEAM-values, which holds the timeout and one other key of /teams/TEAM/checkout.
func ConfigSetIn(team, timeout string) string {
	return fmt.Sprintf(`
apiVersion: confman.io/v1alpha1
kind: ConfigSet
metadata: {name: %[1]s-values}
spec:
  namespaceRef: {name: %[1]s-checkout}
  values:
    timeout: %[2]s
    retries: 3
`, team, timeout)
}

// PlayConfigSet commits, edits and reverts a ConfigSet, then lets it drift and be rejected. The timeout starts as `initial`.
func (k Kubernetes) PlayConfigSet(t *testing.T, team, initial string, tool Tool) {
	t.Helper()
	name := team + "-values"
	// expect returns the name of the request for the last edit.
	expect := func(state, timeout string) string {
		t.Helper()
		before := k.Await(t, "ConfigSet", name, configSetIs(state))
		tool.Expect(state)
		after := k.Await(t, "ConfigSet", name, configSetIs(state))
		for _, field := range [][]string{{"metadata", "generation"}, {"status", "request"}} {
			if was, is := before.At(field...), after.At(field...); was != is {
				t.Errorf("%s: reconciling again changed %v from %v to %v", state, field, was, is)
			}
		}
		k.ExpectRead(t, team, timeout)
		request, _ := after.At("status", "request").(string)
		return request
	}
	approve := func(from, to string) {
		t.Helper()
		k.Approve(t, expect("pending", from))
		expect("published", to)
	}

	tool.Edit("45s")
	approve(initial, "45s")
	tool.Edit("1s")
	approve("45s", "1s")
	tool.Revert()
	approve("1s", "45s")

	// A change from elsewhere is reported and stays live.
	tool.Add(RequestIn(team, "timeout-5", "5s"))
	k.Approve(t, team+"-timeout-5")
	expect("drifted", "5s")

	tool.Edit("70s")
	k.Review(t, "bob", expect("pending", "5s"), "Reject")
	expect("rejected", "5s")
}

// configSetIs accepts a ConfigSet whose conditions show this state for its current spec.
func configSetIs(state string) func(Object) error {
	return func(object Object) error {
		ready, stalled := object.Condition("Ready"), object.Condition("Stalled")
		isStalled := ready["status"] == "False" && stalled["status"] == "True"
		matches := map[string]bool{
			"pending":   ready["status"] == "False" && object.Condition("Approved") != nil && !isStalled,
			"published": ready["status"] == "True",
			"drifted":   isStalled && stalled["reason"] == "Drifted",
			"rejected":  isStalled && stalled["reason"] == "Rejected",
		}
		if !matches[state] {
			return fmt.Errorf("it is not %s: %v", state, object["status"])
		}
		return nil
	}
}

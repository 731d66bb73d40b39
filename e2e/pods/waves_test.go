// The rules for waves in manifests/gitops, under which only the Succeeded condition counts.
package pods

import (
	"testing"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
)

func TestWaveRulesFollowSucceededOfTheCurrentGeneration(t *testing.T) {
	succeeded := func(status string, generation int64) map[string]any {
		condition := map[string]any{"type": "Succeeded", "status": status, "reason": "Test", "message": "set by the test", "observedGeneration": generation}
		return map[string]any{"observedGeneration": generation, "conditions": []any{trueCondition("Ready"), condition}}
	}
	olderOperator := map[string]any{"observedGeneration": int64(2), "conditions": []any{trueCondition("Ready"), trueCondition("Delivered")}}
	argoRule := argoRules(t, "health-waves.yaml")
	fluxRule := fluxRules(t, "waves.yaml", "ConfigSet")
	for name, expected := range map[string]struct {
		status     map[string]any
		argo, flux string
	}{
		"succeeded":          {succeeded("True", 2), "Healthy", "Current"},
		"pending":            {succeeded("Unknown", 2), "Progressing", "InProgress"},
		"failed":             {succeeded("False", 2), "Degraded", "Failed"},
		"earlier success":    {succeeded("True", 1), "Progressing", "InProgress"},
		"earlier failure":    {succeeded("False", 1), "Progressing", "InProgress"},
		"no status":          {map[string]any{}, "Progressing", "InProgress"},
		"operator before it": {olderOperator, "Progressing", "InProgress"},
	} {
		set := &unstructured.Unstructured{Object: map[string]any{
			"apiVersion": "confman.io/v1alpha1", "kind": "ConfigSet", "status": expected.status,
			"metadata": map[string]any{"name": "one", "namespace": "config", "generation": int64(2)},
		}}
		if health, err := argoRule.GetResourceHealth(set); err != nil || string(health.Status) != expected.argo {
			t.Errorf("%s: Argo CD says %v (%v), expected %s", name, health, err, expected.argo)
		}
		if found, err := fluxRule.Evaluate(t.Context(), set); err != nil || found.Status.String() != expected.flux {
			t.Errorf("%s: Flux says %v (%v), expected %s", name, found, err, expected.flux)
		}
	}
}

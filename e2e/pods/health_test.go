// Argo CD's own Lua runner and Flux's own CEL evaluator judge what the operator writes, by the rules in manifests/gitops.
package pods

import (
	"bytes"
	"os"
	"strings"
	"testing"

	"github.com/argoproj/argo-cd/v3/pkg/apis/application/v1alpha1"
	"github.com/argoproj/argo-cd/v3/util/lua"
	"github.com/fluxcd/pkg/apis/kustomize"
	"github.com/fluxcd/pkg/runtime/cel"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/util/json"
	"sigs.k8s.io/yaml"
)

// What the operator's tests recorded, as snapshots: some lines about the test, then YAML.
const recorded = "recorded/"

// verdicts of both tools on each thing that the operator says.
var verdicts = map[string]struct{ argo, flux string }{
	"nothing yet":    {"Progressing", "InProgress"},
	"ready":          {"Healthy", "Current"},
	"reconciling":    {"Progressing", "InProgress"},
	"stalled":        {"Degraded", "Failed"},
	"pending":        {"Suspended", "Current"},
	"scheduled":      {"Suspended", "Current"},
	"frozen":         {"Suspended", "Current"},
	"undone":         {"Degraded", "Failed"},
	"published":      {"Healthy", "Current"},
	"no change":      {"Healthy", "Current"},
	"rejected":       {"Degraded", "Failed"},
	"withdrawn":      {"Degraded", "Failed"},
	"superseded":     {"Degraded", "Failed"},
	"applied before": {"Healthy", "Current"},
	"drifted":        {"Degraded", "Failed"},
	"govern":         {"Suspended", "Current"},
	"checking":       {"Progressing", "InProgress"},
	"not covered":    {"Suspended", "Current"},
	"forge down":     {"Suspended", "Current"},
	"verified":       {"Healthy", "Current"},

	// The reasons of the Delivered condition.
	"Queued":          {"Progressing", "InProgress"},
	"RollingOut":      {"Progressing", "InProgress"},
	"Soaking":         {"Progressing", "InProgress"},
	"Baking":          {"Progressing", "InProgress"},
	"RolloutFailed":   {"Degraded", "Failed"},
	"RolloutBlocked":  {"Degraded", "Failed"},
	"Replaced":        {"Healthy", "Current"},
	"NotProjected":    {"Healthy", "Current"},
	"CrashLooping":    {"Healthy", "Current"},
	"Delivered":       {"Healthy", "Current"},
	"Untested":        {"Healthy", "Current"},
	"PartlyProjected": {"Healthy", "Current"},
}

func TestRequestsAreJudgedByTheirState(t *testing.T) {
	var statuses map[string]any
	read(t, recorded+"requests.snap", &statuses)
	if len(statuses) < 7 {
		t.Fatalf("only %d states are recorded", len(statuses))
	}
	for state, status := range statuses {
		judge(t, "PublishRequest", state, status.(map[string]any))
	}
}

func TestEveryKindIsJudgedByItsConditions(t *testing.T) {
	var conditions map[string]any
	read(t, recorded+"conditions.snap", &conditions)
	for _, kind := range []string{"ConfmanCluster", "ConfigNamespace", "ConfigSet", "PublishRequest"} {
		for what, conditions := range conditions {
			judge(t, kind, what, map[string]any{"observedGeneration": int64(1), "conditions": conditions})
		}
		judge(t, kind, "nothing yet", map[string]any{})
	}
}

func TestANamespaceThatWaitsForPeopleIsNotInProgress(t *testing.T) {
	waits := []any{
		map[string]any{"type": "GovernancePending", "status": "True", "reason": "WaitingForReviews", "message": "others must agree"},
	}
	judge(t, "ConfigNamespace", "govern", map[string]any{"observedGeneration": int64(1), "conditions": waits})
}

func TestWhatWasSaidOfAnOlderSpecIsNotBelieved(t *testing.T) {
	ready := []any{map[string]any{"type": "Ready", "status": "True", "reason": "Serving", "message": "all serve"}}
	judge(t, "ConfmanCluster", "nothing yet", map[string]any{"observedGeneration": int64(0), "conditions": ready})
}

func TestHealthFollowsTheDeliveredReason(t *testing.T) {
	for reason, conditions := range recordedRollouts(t) {
		expectRolloutHealth(t, reason, conditions...)
	}
}

// Older operators leave Ready true and set no Stalled when a rollout fails.
func TestRolloutHealthDoesNotDependOnStalled(t *testing.T) {
	for reason, conditions := range recordedRollouts(t) {
		expectRolloutHealth(t, reason, trueCondition("Ready"), findCondition(t, conditions, "Delivered"))
	}
}

func TestStalledTakesPrecedenceOverDelivered(t *testing.T) {
	for _, conditions := range recordedRollouts(t) {
		expectRolloutHealth(t, "stalled", trueCondition("Stalled"), findCondition(t, conditions, "Delivered"))
	}
}

func TestPendingGovernanceDoesNotHideARollout(t *testing.T) {
	rollouts := recordedRollouts(t)
	for _, reason := range []string{"Baking", "RolloutFailed"} {
		conditions := []any{trueCondition("GovernancePending"), findCondition(t, rollouts[reason], "Delivered")}
		judge(t, "ConfigNamespace", reason, map[string]any{"observedGeneration": int64(1), "conditions": conditions})
	}
}

// recordedRollouts returns the operator's conditions for each reason of Delivered.
func recordedRollouts(t *testing.T) map[string][]any {
	t.Helper()
	var rollouts map[string][]any
	read(t, recorded+"rollouts.snap", &rollouts)
	if len(rollouts) < 12 {
		t.Fatalf("only %d reasons are recorded", len(rollouts))
	}
	return rollouts
}

// expectRolloutHealth checks the verdicts for `state` on every kind that reports rollouts.
func expectRolloutHealth(t *testing.T, state string, conditions ...any) {
	t.Helper()
	judge(t, "ConfigNamespace", state, map[string]any{"observedGeneration": int64(1), "conditions": conditions})
	// Published requests also have Approved, which alone would make them current for Flux.
	approved := append([]any{trueCondition("Approved")}, conditions...)
	for _, kind := range []string{"ConfigSet", "PublishRequest"} {
		judge(t, kind, state, map[string]any{"observedGeneration": int64(1), "conditions": approved})
	}
}

func trueCondition(conditionType string) any {
	return map[string]any{"type": conditionType, "status": "True", "reason": "Test", "message": "set by the test"}
}

func findCondition(t *testing.T, conditions []any, conditionType string) any {
	t.Helper()
	for _, condition := range conditions {
		if condition.(map[string]any)["type"] == conditionType {
			return condition
		}
	}
	t.Fatalf("no %s condition in %v", conditionType, conditions)
	return nil
}

// judge holds both tools to their verdict on an object of this kind with this status.
func judge(t *testing.T, kind, what string, status map[string]any) {
	t.Helper()
	judgeObject(t, &unstructured.Unstructured{Object: map[string]any{
		"apiVersion": "confman.io/v1alpha1", "kind": kind, "status": status,
		"metadata": map[string]any{"name": "one", "namespace": "config", "generation": int64(1)},
	}}, what)
}

// judgeObject does so for an object as it is stored.
func judgeObject(t *testing.T, object *unstructured.Unstructured, what string) {
	t.Helper()
	kind := object.GetKind()
	expected, known := verdicts[what]
	if !known {
		t.Errorf("%s: nobody says what %q means to Argo CD and Flux", kind, what)
		return
	}
	health, err := argoRules(t, "health.yaml").GetResourceHealth(object)
	if err != nil {
		t.Fatalf("%s %s: Argo CD: %v", kind, what, err)
	}
	if string(health.Status) != expected.argo || health.Message == "" {
		t.Errorf("%s %s: Argo CD says %s (%q), expected %s and a message", kind, what, health.Status, health.Message, expected.argo)
	}
	found, err := fluxRules(t, "kustomization.yaml", kind).Evaluate(t.Context(), object)
	if err != nil {
		t.Fatalf("%s %s: Flux: %v", kind, what, err)
	}
	if found.Status.String() != expected.flux {
		t.Errorf("%s %s: Flux says %s, expected %s", kind, what, found.Status, expected.flux)
	}
}

// argoRules are the entries of its ConfigMap, as Argo CD names them when it reads them.
func argoRules(t *testing.T, file string) lua.ResourceHealthOverrides {
	t.Helper()
	var configuration struct {
		Data map[string]string `json:"data"`
	}
	read(t, "../../manifests/gitops/argocd/"+file, &configuration)
	rules := lua.ResourceHealthOverrides{}
	for key, script := range configuration.Data {
		group, kind, _ := strings.Cut(strings.TrimPrefix(key, "resource.customizations.health."), "_")
		rules[group+"/"+kind] = v1alpha1.ResourceOverride{HealthLua: script}
	}
	return rules
}

func fluxRules(t *testing.T, file, kind string) *cel.StatusEvaluator {
	t.Helper()
	var kustomization struct {
		Spec struct {
			HealthCheckExprs []kustomize.CustomHealthCheck `json:"healthCheckExprs"`
		} `json:"spec"`
	}
	read(t, "../../manifests/gitops/flux/"+file, &kustomization)
	for _, check := range kustomization.Spec.HealthCheckExprs {
		if check.Kind == kind {
			evaluator, err := cel.NewStatusEvaluator(&check.HealthCheckExpressions)
			if err != nil {
				t.Fatal(err)
			}
			return evaluator
		}
	}
	t.Fatalf("Flux has no rule for %s", kind)
	return nil
}

// read takes the last document of a file, whole numbers as the API server would give them.
func read(t *testing.T, path string, into any) {
	t.Helper()
	text, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	last := text[bytes.LastIndex(text, []byte("\n---\n"))+1:]
	document, err := yaml.YAMLToJSON(last)
	if err == nil {
		err = json.Unmarshal(document, into)
	}
	if err != nil {
		t.Fatalf("%s: %v", path, err)
	}
}

// Package live is a Kubernetes on which Confman serves, and the people who work there: e2e/tests/e2e/gitops.rs brings it up.
package live

import (
	"bufio"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"strings"
	"testing"
	"time"
)

const (
	// Home is the Kubernetes namespace of the samples.
	Home = "confman-demo"
	// The longest that anything may take on two busy cores.
	patience = 3 * time.Minute
)

// Kubernetes is that one, as its admin sees it.
type Kubernetes struct {
	Kubeconfig string
	// Namespace holds the ConfmanCluster `demo` and the objects that are awaited and reviewed.
	Namespace string
}

// Connect skips the test where there is none.
func Connect(t *testing.T) Kubernetes {
	t.Helper()
	path := os.Getenv("CONFMAN_GITOPS_KUBECONFIG")
	if path == "" {
		t.Skip("no Kubernetes with a Confman on it; `make gitops` brings one")
	}
	return Kubernetes{path, Home}
}

// Kubectl is the command as `person` types it.
func (k Kubernetes) Kubectl(person string, arguments ...string) *exec.Cmd {
	return exec.Command("kubectl", append([]string{"--kubeconfig", k.Kubeconfig, "--context", person}, arguments...)...)
}

func (k Kubernetes) run(person, input string, arguments ...string) (string, error) {
	command := k.Kubectl(person, arguments...)
	command.Stdin = strings.NewReader(input)
	printed, err := command.Output()
	var failed *exec.ExitError
	if errors.As(err, &failed) {
		err = fmt.Errorf("kubectl %s: %s", arguments[0], strings.TrimSpace(string(failed.Stderr)))
	}
	return string(printed), err
}

// Apply is what the admin does with a manifest.
func (k Kubernetes) Apply(t *testing.T, manifest string) {
	t.Helper()
	Eventually(t, "apply", func() error {
		_, err := k.run("admin", manifest, "apply", "--server-side", "--force-conflicts", "-f", "-")
		return err
	})
}

// AwaitCRDs waits until every CRD is established. A controller that starts earlier may exit.
func (k Kubernetes) AwaitCRDs(t *testing.T) {
	t.Helper()
	// kubectl fails at once for a CRD that has no conditions yet.
	Eventually(t, "the CRDs are established", func() error {
		return k.Kubectl("admin", "wait", "--for=condition=Established", "crd", "--all", "--timeout=2m").Run()
	})
}

// Delegate lets the ServiceAccount of a tool declare and ask below /teams/TEAM, where bob and cleo review.
func (k Kubernetes) Delegate(t *testing.T, team, toolNamespace, account string) {
	t.Helper()
	k.Apply(t, fmt.Sprintf(`
apiVersion: v1
kind: Namespace
metadata: {name: %[2]s}
---
apiVersion: v1
kind: ServiceAccount
metadata: {name: %[3]s, namespace: %[2]s}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata: {name: %[1]s-edit, namespace: confman-demo}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: confman-edit}
subjects: [{kind: ServiceAccount, name: %[3]s, namespace: %[2]s}]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata: {name: %[1]s-govern, namespace: confman-demo}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: confman-governor}
subjects: [{kind: ServiceAccount, name: %[3]s, namespace: %[2]s}]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata: {name: %[1]s-review, namespace: confman-demo}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: confman-reviewer}
subjects:
  - {apiGroup: rbac.authorization.k8s.io, kind: User, name: bob}
  - {apiGroup: rbac.authorization.k8s.io, kind: User, name: cleo}
---
apiVersion: confman.io/v1alpha1
kind: ConfigNamespace
metadata: {name: %[1]s, namespace: confman-demo}
spec:
  clusterRef: {name: demo}
  path: /teams/%[1]s
  roles:
    viewer: ["key:reader"]
    publisher: ["user:bob", "user:cleo"]
    admin: ["serviceaccount:%[2]s/%[3]s"]
`, team, toolNamespace, account))
	k.Await(t, "ConfigNamespace", team, Ready)
}

// NamespaceBelow is a manifest in Git: /teams/TEAM/checkout, which knows what a timeout looks like.
func NamespaceBelow(team string) string {
	return fmt.Sprintf(`
apiVersion: confman.io/v1alpha1
kind: ConfigNamespace
metadata: {name: %[1]s-checkout}
spec:
  clusterRef: {name: demo}
  path: /teams/%[1]s/checkout
  displayName: Checkout
  schema:
    inline: |
      {"type": "object", "properties": {"timeout": {"type": "string", "pattern": "^[0-9]+s$"}}}
`, team)
}

// RequestIn is a manifest in Git: publish `text` as the timeout there.
func RequestIn(team, name, text string) string {
	return fmt.Sprintf(`
apiVersion: confman.io/v1alpha1
kind: PublishRequest
metadata: {name: %[1]s-%[2]s}
spec:
  namespaceRef: {name: %[1]s-checkout}
  key: timeout
  operation: Put
  text: %[3]s
  reason: slower partner since Monday
`, team, name, text)
}

// JSON is an object as it is stored; empty where there is none.
func (k Kubernetes) JSON(t *testing.T, kind, namespace, name string) string {
	t.Helper()
	printed, err := k.run("admin", "", "get", kind, name, "--namespace", namespace, "--ignore-not-found", "--show-managed-fields", "-o", "json")
	Check(t, err)
	return printed
}

// Get is an object of any kind; nil where there is none.
func (k Kubernetes) Get(t *testing.T, kind, namespace, name string) Object {
	t.Helper()
	var object Object
	if printed := k.JSON(t, kind, namespace, name); printed != "" {
		Check(t, json.Unmarshal([]byte(printed), &object))
	}
	return object
}

// Await gives the object of ours once `is` has nothing against it.
func (k Kubernetes) Await(t *testing.T, kind, name string, is func(Object) error) Object {
	t.Helper()
	var object Object
	Eventually(t, kind+" "+name, func() error {
		object = k.Get(t, kind, k.Namespace, name)
		if object == nil {
			return errors.New("there is none")
		}
		return is(object)
	})
	return object
}

// AwaitPruned waits until a tool has taken the request and its namespace away. The value stays.
func (k Kubernetes) AwaitPruned(t *testing.T, team, request string) {
	t.Helper()
	Eventually(t, "prune what is of "+team, func() error {
		if k.Get(t, "PublishRequest", Home, request) != nil || k.Get(t, "ConfigNamespace", Home, team+"-checkout") != nil {
			return errors.New("something is still there")
		}
		return nil
	})
	k.ExpectRead(t, team, "30s")
}

// Review adds a decision in a person's own name.
func (k Kubernetes) Review(t *testing.T, person, request, decision string) {
	t.Helper()
	object := k.Await(t, "PublishRequest", request, InState("PendingReview"))
	patch, err := json.Marshal([]map[string]any{{"op": "add", "path": "/status/reviews/-", "value": map[string]any{
		"reviewer": person, "decision": decision, "reviewedDigest": object.At("status", "digest"),
	}}})
	Check(t, err)
	_, err = k.run(person, "", "patch", "PublishRequest", request, "--namespace", k.Namespace, "--subresource=status", "--type=json", "-p", string(patch))
	Check(t, err)
}

// Approve has both people agree whom a machine needs: after the first nothing is published.
func (k Kubernetes) Approve(t *testing.T, request string) {
	t.Helper()
	k.Review(t, "bob", request, "Approve")
	k.Await(t, "PublishRequest", request, func(object Object) error {
		if counted := object.At("status", "countedApprovals"); counted != 1.0 {
			return fmt.Errorf("%v approvals count", counted)
		}
		return InState("PendingReview")(object)
	})
	k.Review(t, "cleo", request, "Approve")
	k.Await(t, "PublishRequest", request, InState("Published"))
}

// ExpectRead asks a node for the timeout below /teams/TEAM, as a service does.
func (k Kubernetes) ExpectRead(t *testing.T, team, expected string) {
	t.Helper()
	get, stop := k.nodeClient(t)
	defer stop()
	if _, value := get("config/teams/"+team+"/checkout/timeout", "text/plain"); value != expected {
		t.Errorf("a service reads %q, not %q", value, expected)
	}
}

// nodeClient returns a function that reads a path below /api/v1 with the API key `reader`, and gives status and body.
func (k Kubernetes) nodeClient(t *testing.T) (get func(path, accept string) (int, string), stop func()) {
	t.Helper()
	encoded, _ := k.Get(t, "Secret", Home, "reader-api-key").At("data", "api-key").(string)
	key, err := base64.StdEncoding.DecodeString(encoded)
	Check(t, err)
	proxy := k.Kubectl("admin", "proxy", "--port=0")
	said, err := proxy.StdoutPipe()
	Check(t, err)
	Check(t, proxy.Start())
	line, err := bufio.NewReader(said).ReadString('\n')
	Check(t, err)
	address := strings.Fields(line)[len(strings.Fields(line))-1]
	url := "http://" + address + "/api/v1/namespaces/" + k.Namespace + "/services/demo:http/proxy/api/v1/"
	get = func(path, accept string) (int, string) {
		request, err := http.NewRequestWithContext(t.Context(), http.MethodGet, url+path, nil)
		Check(t, err)
		request.Header.Set("X-API-Key", strings.TrimSpace(string(key)))
		request.Header.Set("Accept", accept)
		answer, err := http.DefaultClient.Do(request)
		Check(t, err)
		defer answer.Body.Close()
		body, err := io.ReadAll(answer.Body)
		Check(t, err)
		return answer.StatusCode, string(body)
	}
	return get, func() { kill(proxy) }
}

func kill(command *exec.Cmd) {
	_ = command.Process.Kill()
	_ = command.Wait()
}

// Object is one as the API server gives it.
type Object map[string]any

// At is what stands there; nil where nothing does.
func (o Object) At(fields ...string) any {
	var found any = map[string]any(o)
	for _, field := range fields {
		object, _ := found.(map[string]any)
		found = object[field]
	}
	return found
}

// Condition is the one of this type, as long as it speaks of the present spec.
func (o Object) Condition(kind string) Object {
	conditions, _ := o.At("status", "conditions").([]any)
	for _, condition := range conditions {
		condition, _ := condition.(map[string]any)
		if condition["type"] == kind && o.At("status", "observedGeneration") == o.At("metadata", "generation") {
			return condition
		}
	}
	return nil
}

// Ready has nothing against an object that is.
func Ready(object Object) error {
	if object.Condition("Ready")["status"] != "True" {
		return fmt.Errorf("it is not ready: %v", object["status"])
	}
	return nil
}

// InState has nothing against a request in this state.
func InState(state string) func(Object) error {
	return func(object Object) error {
		if object.At("status", "state") != state {
			return fmt.Errorf("it is not %s: %v", state, object["status"])
		}
		return nil
	}
}

// Eventually asks until nothing is wrong.
func Eventually(t *testing.T, what string, ask func() error) {
	t.Helper()
	for end := time.Now().Add(patience); ; time.Sleep(300 * time.Millisecond) {
		err := ask()
		if err == nil {
			return
		}
		if time.Now().After(end) {
			t.Fatalf("%s: not within %s: %v", what, patience, err)
		}
	}
}

// Check ends the test at an error.
func Check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

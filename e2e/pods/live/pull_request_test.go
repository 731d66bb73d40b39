// Approval through pull requests: Gitea, Flux, and two Confman clusters with an overlay each.
package live

import (
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"
)

const (
	baseFile       = "base/checkout.yaml"
	stagingFile    = "staging/patch.yaml"
	productionFile = "production/kustomization.yaml"
)

var firstCommit = map[string]string{
	"base/kustomization.yaml": "resources: [checkout.yaml]\n",
	baseFile: `apiVersion: confman.io/v1alpha1
kind: ConfigSet
metadata: {name: checkout}
spec:
  namespaceRef: {name: checkout}
  values:
    timeout: 30s
    retries: 3
    pool: 1
    legacy: true
`,
	"staging/kustomization.yaml": "resources: [../base]\npatches: [{path: patch.yaml}]\n",
	stagingFile: `apiVersion: confman.io/v1alpha1
kind: ConfigSet
metadata: {name: checkout}
spec:
  values:
    pool: 5
`,
	productionFile: `resources: [../base]
patches:
  - patch: |
      apiVersion: confman.io/v1alpha1
      kind: ConfigSet
      metadata: {name: checkout}
      spec:
        values:
          pool: 50
`,
}

// people maps Gitea's accounts to Kubernetes users. All but dan are publishers.
var people = map[string]string{"ada": "ada", "ada-ops": "ada", "bob": "bob", "cleo": "cleo", "dan": "dan"}

// The steps build on each other, so the first failure ends the test.
func TestPullRequestApprovedOncePublishesInEveryCluster(t *testing.T) {
	f := startFleet(t)
	g, staging, production := f.gitea, f.clusters[0], f.clusters[1]
	step := func(name string, run func(t *testing.T)) {
		if !t.Run(name, run) {
			t.FailNow()
		}
	}

	step("new manifest publishes each overlay", func(t *testing.T) {
		f.expectPublished(t, values{"timeout": "30s", "retries": "3", "legacy": "true"}, f.first)
		staging.expectLive(t, values{"pool": "5"})
		production.expectLive(t, values{"pool": "50"})
		var failed *exec.ExitError
		if printed, err := f.compare().Output(); !errors.As(err, &failed) || failed.ExitCode() != 7 || contains(string(printed), "pool") != nil {
			t.Errorf("compare does not report that pool differs: %v: %s", err, printed)
		}
	})
	step("both kinds of patch publish", func(t *testing.T) {
		g.checkOutMain(t)
		f.set(t, stagingFile, "pool", "20")
		f.set(t, productionFile, "pool", "20")
		f.expectPublished(t, values{"pool": "20"}, f.approveAndMerge(t))
		t.Log(Output(t, f.compare()))
	})
	for index, style := range []string{"merge", "rebase", "squash"} {
		step(style+" onto a branch that has moved publishes", func(t *testing.T) {
			changed := values{"timeout": fmt.Sprint(41+index, "s"), "retries": fmt.Sprint(4 + index)}
			g.checkOutMain(t)
			for key, value := range changed {
				f.set(t, baseFile, key, value)
			}
			pull := g.open(t)
			pull.approve(t, "bob")
			g.checkOutMain(t)
			writeFile(t, filepath.Join(g.clone, "README.md"), style)
			g.commit(t)
			g.push(t, "ada", "main")
			pull.merge(t, style)
			f.expectPublished(t, changed, pull)
		})
	}
	step("git revert publishes", func(t *testing.T) {
		Git(t, g.clone, "revert", "--no-edit", g.checkOutMain(t))
		f.expectPublished(t, values{"timeout": "42s", "retries": "5"}, f.approveAndMerge(t))
	})
	step("two merges between two syncs publish", func(t *testing.T) {
		g.checkOutMain(t)
		f.set(t, baseFile, "timeout", "50s")
		f.set(t, baseFile, "retries", "7")
		first := f.approveAndMerge(t)
		g.checkOutMain(t)
		f.set(t, baseFile, "timeout", "60s")
		f.expectPublished(t, values{"timeout": "60s", "retries": "7"}, first, f.approveAndMerge(t))
	})
	step("removed key is pruned", func(t *testing.T) {
		g.checkOutMain(t)
		f.set(t, baseFile, "legacy", "")
		f.expectPublished(t, values{"legacy": ""}, f.approveAndMerge(t))
	})

	// A pull request without a valid approval is still verified; the message says why its review does not count.
	for index, refusal := range []struct {
		name, message string
		review        func(t *testing.T, pull *pullRequest)
	}{
		{"self-approval", "ada-ops wrote", func(t *testing.T, pull *pullRequest) {
			pull.approve(t, "ada-ops")
		}},
		{"approval by a pusher", "cleo wrote", func(t *testing.T, pull *pullRequest) {
			f.set(t, baseFile, "retries", "98")
			pull.push(t, "cleo")
			pull.approve(t, "cleo")
		}},
		{"push after approval", "bob approved other content than was merged", func(t *testing.T, pull *pullRequest) {
			pull.approve(t, "bob")
			f.set(t, baseFile, "retries", "99")
			pull.push(t, "ada")
		}},
		{"dismissed review", "bob had their review dismissed", func(t *testing.T, pull *pullRequest) {
			g.call(t, "platform", "POST", pull.approve(t, "bob")+"/dismissals", Object{"message": "Not yet"})
		}},
		{"reviewer without the role", "dan is user:dan, who is not a publisher", func(t *testing.T, pull *pullRequest) {
			pull.approve(t, "dan")
		}},
	} {
		step(refusal.name+" publishes nothing", func(t *testing.T) {
			timeout := fmt.Sprint(index+1, "s")
			good := g.checkOutMain(t)
			f.set(t, baseFile, "timeout", timeout)
			pull := g.open(t)
			refusal.review(t, pull)
			pull.merge(t, "squash")
			f.sync(t)
			for _, c := range f.clusters {
				c.expectWaiting(t, values{"timeout": timeout}, "Verified", pull.url(), refusal.message)
				c.expectLive(t, values{"timeout": "60s", "retries": "7"})
			}
			f.restore(t, good)
		})
	}
	step("direct push publishes nothing", func(t *testing.T) {
		good := g.checkOutMain(t)
		f.set(t, baseFile, "timeout", "6s")
		g.push(t, "ada", "main")
		f.sync(t)
		for _, c := range f.clusters {
			c.expectWaiting(t, values{"timeout": "6s"}, "NotCovered", "timeout was changed on the branch without a pull request")
			c.expectLive(t, values{"timeout": "60s"})
		}
		f.restore(t, good)
	})

	var old string
	step("approved change publishes after those that did not", func(t *testing.T) {
		old = g.checkOutMain(t)
		f.set(t, baseFile, "timeout", "70s")
		f.expectPublished(t, values{"timeout": "70s"}, f.approveAndMerge(t))
	})
	step("edit with kubectl publishes nothing", func(t *testing.T) {
		staging.edit(t, "7s")
		staging.expectWaiting(t, values{"timeout": "7s"}, "NotCovered", "timeout differs between the request and the files")
		staging.expectLive(t, values{"timeout": "70s"})
	})
	step("old manifest publishes nothing", func(t *testing.T) {
		Output(t, staging.Kubectl("admin", "patch", "GitRepository", staging.Namespace, "--namespace", fluxNamespace,
			"--type=merge", "-p", fmt.Sprintf(`{"spec": {"ref": {"commit": %q}}}`, old)))
		staging.expectWaiting(t, values{"timeout": "60s"}, "NotCovered", "timeout differs between the request and the files")
		staging.expectLive(t, values{"timeout": "70s"})
	})
	step("ordinary review publishes while Gitea is down", func(t *testing.T) {
		kill(g.server)
		production.edit(t, "60s")
		request := production.expectWaiting(t, values{"timeout": "60s"}, "ForgeUnavailable")
		production.expectLive(t, values{"timeout": "70s"})
		production.Review(t, "bob", request, "Approve")
		production.Await(t, "ConfigSet", "checkout", Ready)
		production.expectLive(t, values{"timeout": "60s"})
	})
	// The last pull request changed the timeout from 60s to 70s, and Flux now requests exactly that again.
	step("old pull request does not repeat a change that was taken back", func(t *testing.T) {
		g.start(t)
		production.flux.again(t)
		production.expectWaiting(t, values{"timeout": "70s"}, "NotCovered", "no newly merged pull request changes timeout")
		production.expectLive(t, values{"timeout": "60s"})
	})
	step("audit export passes the independent verifier", func(t *testing.T) {
		status, export := production.get("audit", "application/x-ndjson")
		if status != http.StatusOK {
			t.Fatalf("%d: %s", status, export)
		}
		Check(t, contains(export, f.first.url(), f.first.head))
		verifier := exec.Command("audit-verifier", "-")
		verifier.Stdin = strings.NewReader(export)
		report := Output(t, verifier)
		t.Log(report)
		Check(t, contains(report, "hidden: 0", " 0 unreviewed"))
	})
}

// values maps keys to their text; "" stands for an absent key.
type values map[string]string

// fleet is one repository and the clusters that it feeds.
type fleet struct {
	gitea    *gitea
	clusters []*cluster
	// first added the manifests.
	first *pullRequest
}

// cluster is a Confman cluster with one member. Its Kubernetes namespace, overlay and kubeconfig context share a name.
type cluster struct {
	Kubernetes
	flux *flux
	get  func(path, accept string) (int, string)
}

func startFleet(t *testing.T) *fleet {
	t.Helper()
	kubernetes := Connect(t)
	g := startGitea(t, kubernetes, slices.Sorted(maps.Keys(people))...)
	f := &fleet{gitea: g}
	kubeconfig := filepath.Join(t.TempDir(), "kubeconfig")
	writeFile(t, kubeconfig, Output(t, kubernetes.Kubectl("admin", "config", "view", "--flatten")))
	t.Setenv("KUBECONFIG", kubeconfig)
	server := Output(t, exec.Command("kubectl", "config", "view", "-o", "jsonpath={.clusters[0].name}"))
	for _, name := range []string{"staging", "production"} {
		Output(t, exec.Command("kubectl", "config", "set-context", name, "--cluster", server, "--user=bob", "--namespace", name))
		c := &cluster{Kubernetes: Kubernetes{kubeconfig, name}}
		c.flux = &flux{kubernetes: c.Kubernetes, name: name}
		f.clusters = append(f.clusters, c)
		t.Cleanup(func() { c.explainFailure(t) })
	}
	staging, production := f.clusters[0], f.clusters[1]

	// Staging knows the forge from its start. Production gets it later, which takes a second root admin.
	aliases := Object{}
	for account, person := range people {
		aliases[fmt.Sprint("user:gitea/", g.userIDs[account])] = "user:" + person
	}
	forge := Object{"name": "gitea", "type": "gitea", "url": "https://" + giteaHost, "caPem": g.caPem, "secretRef": Object{"name": "gitea"}}
	identity := Object{"forges": []Object{forge}, "aliases": aliases}
	staging.create(t, g.token, identity)
	production.create(t, g.token, Object{})
	production.Await(t, "ConfmanCluster", "demo", Ready)
	production.loosen(t, "ConfmanCluster", "cluster/demo", Object{"identity": identity})
	// The node restarts to mount the forge's Secret.
	production.Await(t, "Pod", "demo-0", func(pod Object) error {
		return errors.Join(contains(pod.At("spec", "volumes"), "gitea"), contains(pod.At("status", "containerStatuses"), "ready:true"))
	})
	for c, patch := range map[*cluster]string{staging: stagingFile, production: productionFile} {
		c.Await(t, "ConfigNamespace", "checkout", Ready)
		c.loosen(t, "ConfigNamespace", "namespace/checkout", Object{"workflow": Object{"pullRequests": Object{
			"forge": "gitea", "repository": repository, "repositoryId": g.repositoryID, "branch": "main", "files": []string{baseFile, patch},
		}}})
		get, stop := c.nodeClient(t)
		c.get = get
		t.Cleanup(stop)
	}
	awaitNextSecond()
	for path, content := range firstCommit {
		writeFile(t, filepath.Join(g.clone, path), content)
	}
	g.commit(t)
	f.first = f.approveAndMerge(t)

	kubernetes.Apply(t, fmt.Sprintf(`
apiVersion: v1
kind: Namespace
metadata: {name: %[1]s}
---
apiVersion: v1
kind: ServiceAccount
metadata: {name: config, namespace: %[1]s}
---
apiVersion: v1
kind: Secret
metadata: {name: gitea, namespace: %[1]s}
stringData: {username: confman, password: %[2]q, ca.crt: %[3]q}
`, fluxNamespace, g.token, g.caPem))
	StartFluxControllers(t, kubernetes)
	for _, c := range f.clusters {
		// Flux syncs only when the test asks, as a webhook would.
		c.flux.follow(t, "https://"+g.address+"/"+repository+".git", "./production", "./"+c.Namespace,
			"  ref:", "  secretRef: {name: gitea}\n  ref:", "nterval: 1m", "nterval: 1h", "interval: 10m", "interval: 1h")
	}
	return f
}

// awaitNextSecond makes the next merge later than what has just happened in Confman: Gitea records whole seconds.
func awaitNextSecond() {
	time.Sleep(time.Until(time.Now().Truncate(time.Second).Add(time.Second)))
}

// create declares the cluster and /checkout, with the bindings and the API key of the samples.
func (c *cluster) create(t *testing.T, token string, identity Object) {
	t.Helper()
	for _, sample := range []string{"namespace.yaml", "people.yaml"} {
		manifest, err := os.ReadFile("../../../e2e/src/story/samples/" + sample)
		Check(t, err)
		c.Apply(t, strings.ReplaceAll(string(manifest), Home, c.Namespace))
	}
	identity = maps.Clone(identity)
	identity["humans"] = Object{"include": []string{"user:*", "user:admin"}}
	c.Apply(t, fmt.Sprintf(`
apiVersion: v1
kind: Secret
metadata: {name: gitea, namespace: %[1]s}
stringData: {token: %[2]q}
---
apiVersion: v1
kind: Secret
metadata: {name: demo-api-keys, namespace: %[1]s}
data: %[3]s
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata: {name: flux, namespace: %[1]s}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: confman-edit}
subjects: [{kind: ServiceAccount, name: config, namespace: flux-system}]
---
apiVersion: confman.io/v1alpha1
kind: ConfmanCluster
metadata: {name: demo, namespace: %[1]s}
spec:
  replicas: 1
  # The key exports the whole audit log.
  rootAdmins: ["user:admin", "user:platform", "key:reader"]
  identity: %[4]s
  tls: {keepPlainHttp: true}
  storage: {size: 1Gi}
  resources: {requests: {cpu: 50m, memory: 128Mi}}
---
apiVersion: confman.io/v1alpha1
kind: ConfigNamespace
metadata: {name: checkout, namespace: %[1]s}
spec:
  clusterRef: {name: demo}
  path: /checkout
  roles:
    editor: ["serviceaccount:flux-system/config", "user:dan"]
    publisher: ["user:ada", "user:bob", "user:cleo"]
`, c.Namespace, token, toJSON(t, c.Get(t, "Secret", Home, "demo-api-keys")["data"]), toJSON(t, identity)))
}

// loosen has admin patch a spec, which waits until platform approves it. `target` is the plugin's name of the object.
func (c *cluster) loosen(t *testing.T, kind, target string, spec Object) {
	t.Helper()
	name := filepath.Base(target)
	Output(t, c.Kubectl("admin", "patch", kind, name, "--namespace", c.Namespace, "--type=merge", "-p", toJSON(t, Object{"spec": spec})))
	pending := c.Await(t, kind, name, func(object Object) error {
		if object.Condition("GovernancePending")["status"] != "True" {
			return fmt.Errorf("it waits for no approval: %v", object["status"])
		}
		return nil
	})
	Output(t, c.plugin("platform", "approve", target, "--yes", "--digest", fmt.Sprint(pending.At("status", "governance", "digest"))))
	c.Await(t, kind, name, Ready)
}

func (c *cluster) plugin(person string, arguments ...string) *exec.Cmd {
	return exec.Command("kubectl", append([]string{"confman", "--context", person, "--namespace", c.Namespace}, arguments...)...)
}

// edit has dan change the timeout with kubectl.
func (c *cluster) edit(t *testing.T, timeout string) {
	t.Helper()
	patch := toJSON(t, Object{"spec": Object{"values": values{"timeout": timeout}}})
	Output(t, c.Kubectl("dan", "patch", "ConfigSet", "checkout", "--namespace", c.Namespace, "--type=merge", "-p", patch))
}

func (c *cluster) checkLive(expected values) error {
	return c.checkLiveIn("checkout", expected)
}

func (c *cluster) checkLiveIn(namespace string, expected values) error {
	for key, value := range expected {
		status, live := c.get("config/"+namespace+"/"+key, "text/plain")
		isAwaited := status == http.StatusServiceUnavailable && strings.Contains(live, "problems/awaiting-values")
		if value == "" && status != http.StatusNotFound && !isAwaited || value != "" && live != value {
			return fmt.Errorf("%s serves %s as %q with status %d, not as %q", c.Namespace, key, live, status, value)
		}
	}
	return nil
}

func (c *cluster) expectLive(t *testing.T, expected values) {
	t.Helper()
	Check(t, c.checkLive(expected))
}

// expectWaiting waits until the ConfigSet has the `requested` values, and PullRequestVerified has the reason and the
// parts of its message. It returns the name of the request, which must still need review.
func (c *cluster) expectWaiting(t *testing.T, requested values, reason string, parts ...string) string {
	t.Helper()
	hasReason := func(object Object) error {
		condition := object.Condition("PullRequestVerified")
		if condition["reason"] != reason {
			return fmt.Errorf("the reason in %s is not %s: %v", c.Namespace, reason, object["status"])
		}
		return contains(condition["message"], parts...)
	}
	set := c.Await(t, "ConfigSet", "checkout", func(object Object) error {
		for key, value := range requested {
			if is := object.At("spec", "values", key); is != value {
				return fmt.Errorf("its %s is %v", key, is)
			}
		}
		return hasReason(object)
	})
	t.Logf("%s: %s: %s", c.Namespace, reason, set.Condition("PullRequestVerified")["message"])
	name := fmt.Sprint(set.At("status", "request"))
	request := c.Get(t, "PublishRequest", c.Namespace, name)
	Check(t, errors.Join(hasReason(request), InState("PendingReview")(request)))
	return name
}

func (c *cluster) explainFailure(t *testing.T) {
	if t.Failed() {
		printed, _ := c.Kubectl("admin", "logs", "demo-0", "--namespace", c.Namespace, "--tail=30").CombinedOutput()
		t.Logf("the end of the log of %s:\n%s", c.Namespace, printed)
	}
}

// set commits a new value of a key in a file; "" removes the key.
func (f *fleet) set(t *testing.T, file, key, value string) {
	t.Helper()
	setKey(t, filepath.Join(f.gitea.clone, file), key, value)
	f.gitea.commit(t)
}

func setKey(t *testing.T, path, key, value string) {
	t.Helper()
	line := ""
	content, err := os.ReadFile(path)
	Check(t, err)
	if value != "" {
		line = "${1}" + value + "\n"
	}
	writeFile(t, path, regexp.MustCompile(`( +`+key+`: ).*\n`).ReplaceAllString(string(content), line))
}

// approveAndMerge takes the commits of the working copy through a pull request that bob approves.
func (f *fleet) approveAndMerge(t *testing.T) *pullRequest {
	t.Helper()
	pull := f.gitea.open(t)
	pull.approve(t, "bob")
	pull.merge(t, "squash")
	return pull
}

// restore puts the files of `commit` back on main, so that the next step starts from the live values.
func (f *fleet) restore(t *testing.T, commit string) {
	t.Helper()
	f.gitea.checkOutMain(t)
	Git(t, f.gitea.clone, "checkout", commit, "--", ".")
	f.gitea.commit(t)
	f.gitea.push(t, "ada", "main")
}

func (f *fleet) sync(t *testing.T) {
	t.Helper()
	for _, c := range f.clusters {
		c.flux.ask(t, "GitRepository")
	}
}

func (f *fleet) compare() *exec.Cmd {
	return exec.Command("kubectl", "confman", "compare", "/checkout", "--contexts", "staging,production", "--exit-code")
}

// expectPublished has Flux sync. Every cluster must then serve `expected` in time, and show `pulls` as the evidence.
func (f *fleet) expectPublished(t *testing.T, expected values, pulls ...*pullRequest) {
	t.Helper()
	f.sync(t)
	liveAt := map[*cluster]time.Time{}
	Eventually(t, "the change goes live", func() (err error) {
		for _, c := range f.clusters {
			if !liveAt[c].IsZero() {
				continue
			}
			if notYet := c.checkLive(expected); notYet != nil {
				err = errors.Join(err, notYet, fmt.Errorf("%v", c.Get(t, "ConfigSet", c.Namespace, "checkout")["status"]))
			} else {
				liveAt[c] = time.Now()
			}
		}
		return err
	})
	var links []string
	for _, pull := range pulls {
		links = append(links, pull.url())
	}
	for _, c := range f.clusters {
		// Ready follows the live values, and can precede the evidence, which is copied from the request.
		set := c.Await(t, "ConfigSet", "checkout", func(object Object) error {
			return errors.Join(Ready(object), contains(object.Condition("PullRequestVerified"), "status:True"))
		})
		took := liveAt[c].Sub(appliedAt(t, set))
		t.Logf("%s: live at most %.1f s after Flux applied it", c.Namespace, took.Seconds())
		name := fmt.Sprint(set.At("status", "request"))
		request := c.Await(t, "PublishRequest", name, InState("Published"))
		for _, object := range []Object{set, request} {
			Check(t, contains(object.Condition("PullRequestVerified"), append(links, "status:True")...))
			listed, _ := object.At("status", "pullRequests").([]any)
			if len(listed) != len(pulls) {
				t.Fatalf("the %s lists %v, not %v", object["kind"], listed, links)
			}
			for index, pull := range pulls {
				Check(t, contains(listed[index], pull.url(), pull.head, "approvers:[user:bob]"))
			}
		}
		Check(t, contains(Output(t, c.plugin("bob", "review", name)), links...))
	}
}

// appliedAt is when Flux last changed the object, rounded down to a second.
func appliedAt(t *testing.T, object Object) time.Time {
	t.Helper()
	entries, _ := object.At("metadata", "managedFields").([]any)
	for _, entry := range entries {
		if entry, _ := entry.(map[string]any); entry["manager"] == "kustomize-controller" {
			at, err := time.Parse(time.RFC3339, fmt.Sprint(entry["time"]))
			Check(t, err)
			return at
		}
	}
	t.Fatalf("Flux has not applied %v", object["metadata"])
	return time.Time{}
}

func toJSON(t *testing.T, value any) string {
	t.Helper()
	encoded, err := json.Marshal(value)
	Check(t, err)
	return string(encoded)
}

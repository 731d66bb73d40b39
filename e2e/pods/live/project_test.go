// What the cases of everyday_test.go share, and the project that each of them has to itself.
package live

import (
	"errors"
	"fmt"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"
)

const (
	organization = "shop"
	// The identity with which a GitOps tool applies manifests.
	machine = "system:serviceaccount:" + fluxNamespace + ":config"
	// A request is checked again after at most a minute.
	verdictLimit = 75 * time.Second

	manifestFile = "deploy/checkout.yaml"
)

// company is one Gitea and one Confman cluster, whose identity settings never change.
type company struct {
	gitea   *gitea
	cluster *cluster
	// reviewers is the path in Gitea's API of the members of the team that maps to group:reviewers.
	reviewers string
}

// startCompany gives aliases to ada, bob, cleo and the bot renovate. The `hires` have accounts, but no alias and no team.
func startCompany(t *testing.T, hires ...string) *company {
	t.Helper()
	kubernetes := Connect(t)
	known := []string{"ada", "bob", "cleo", "renovate"}
	accounts := append(hires, known...)
	g := startGitea(t, kubernetes, accounts...)
	g.call(t, "platform", "POST", "orgs", Object{"username": organization, "visibility": "private"})
	g.addTeam(t, organization, "developers", "write", accounts...)
	// Gitea shows a team's members only to them and to the organization's owners.
	reviewers := g.addTeam(t, organization, "reviewers", "read", "confman")

	aliases := Object{}
	for _, name := range known {
		aliases[fmt.Sprint("user:gitea/", g.userIDs[name])] = "user:" + name
	}
	t.Setenv("KUBECONFIG", kubernetes.Kubeconfig)
	c := &cluster{Kubernetes: Kubernetes{kubernetes.Kubeconfig, "everyday"}}
	t.Cleanup(func() { c.explainFailure(t) })
	c.create(t, g.token, Object{"aliases": aliases, "forges": []Object{{
		"name": "gitea", "type": "gitea", "url": "https://" + giteaHost, "caPem": g.caPem, "secretRef": Object{"name": "gitea"},
		"bots": []string{"renovate"}, "teams": Object{organization + "/reviewers": "group:reviewers"},
	}}})
	c.Await(t, "ConfmanCluster", "demo", Ready)
	get, stop := c.nodeClient(t)
	c.get = get
	t.Cleanup(stop)
	return &company{g, c, reviewers}
}

// settings are where a project differs from a team of two with one manifest on main.
type settings struct {
	// publishers are those besides ada and bob.
	publishers             []string
	workflow, pullRequests Object
	// withoutID leaves repositoryId out.
	withoutID bool
}

// project is a repository, a config namespace and a ConfigSet with one name.
type project struct {
	*gitea
	t       *testing.T
	cluster *cluster
	name    string
	// branch is the one that the cluster follows.
	branch string
}

func (c *company) newProject(t *testing.T, name string, with settings) *project {
	t.Helper()
	p := &project{gitea: c.gitea.addRepository(t, organization, name), t: t, cluster: c.cluster, name: name}
	t.Cleanup(p.explainFailure)
	source := Object{"forge": "gitea", "repository": p.repository, "branch": "main", "files": []string{manifestFile}}
	if !with.withoutID {
		source["repositoryId"] = p.repositoryID
	}
	for field, value := range with.pullRequests {
		source[field] = value
	}
	if p.branch = fmt.Sprint(source["branch"]); p.branch != "main" {
		p.push(t, "platform", p.branch)
	}
	spec := Object{"clusterRef": Object{"name": "demo"}, "path": "/" + name, "roles": Object{
		"editor":    []string{"serviceaccount:" + fluxNamespace + "/config", "user:dan"},
		"publisher": append([]string{"user:ada", "user:bob"}, with.publishers...),
	}}
	if with.workflow != nil {
		spec["workflow"] = with.workflow
	}
	p.cluster.Apply(t, p.object("ConfigNamespace", name, spec))
	p.cluster.Await(t, "ConfigNamespace", name, Ready)
	p.configure(source)
	awaitNextSecond()
	return p
}

func (p *project) object(kind, name string, spec Object) string {
	return toJSON(p.t, Object{"apiVersion": "confman.io/v1alpha1", "kind": kind,
		"metadata": Object{"name": name, "namespace": p.cluster.Namespace}, "spec": spec})
}

// configure has two admins change fields of workflow.pullRequests.
func (p *project) configure(fields Object) {
	p.t.Helper()
	p.cluster.loosen(p.t, "ConfigNamespace", "namespace/"+p.name, Object{"workflow": Object{"pullRequests": fields}})
}

func (p *project) explainFailure() {
	if !p.t.Failed() {
		return
	}
	set, request := p.observe()
	p.t.Logf("the ConfigSet: %s\nits request: %s\nits namespace: %s", toJSON(p.t, set["status"]), toJSON(p.t, request["status"]),
		toJSON(p.t, p.cluster.Get(p.t, "ConfigNamespace", p.cluster.Namespace, p.name)["status"]))
}

// In Git.

// manifest keeps its two keys apart, so that Git merges changes of both without a conflict.
func (p *project) manifest() string {
	return fmt.Sprintf(`apiVersion: confman.io/v1alpha1
kind: ConfigSet
metadata: {name: %[1]s}
spec:
  namespaceRef: {name: %[1]s}
  values:
    timeout: 30s
    # Attempts after the first.
    retries: 3
`, p.name)
}

func (p *project) write(file, content string) {
	p.t.Helper()
	writeFile(p.t, filepath.Join(p.clone, file), content)
}

func (p *project) set(key, value string) {
	p.t.Helper()
	setKey(p.t, filepath.Join(p.clone, manifestFile), key, value)
}

// propose has `author` commit the working copy, and open a pull request into the project's branch.
func (p *project) propose(author string) *pullRequest {
	p.t.Helper()
	p.commitAs(p.t, author)
	return p.openAs(p.t, author, p.branch)
}

// land takes the working copy through a pull request that the `reviewers` approve and its author merges.
func (p *project) land(author string, reviewers ...string) *pullRequest {
	p.t.Helper()
	pull := p.propose(author)
	for _, reviewer := range reviewers {
		pull.approve(p.t, reviewer)
	}
	pull.mergeAs(p.t, author, "squash")
	p.checkOut(p.t, p.branch)
	return pull
}

// begin publishes the manifest.
func (p *project) begin() {
	p.t.Helper()
	p.write(manifestFile, p.manifest())
	pull := p.land("ada", "bob")
	p.sync()
	p.expectPublished(values{"timeout": "30s"}, pull, "user:bob")
}

// moveBranch has cleo push a change of the README to the project's branch.
func (p *project) moveBranch() {
	p.t.Helper()
	p.write("README.md", "Based on "+p.checkOut(p.t, p.branch))
	p.commitAs(p.t, "cleo")
	p.push(p.t, "cleo", p.branch)
}

// As the GitOps tool.

// sync applies the manifest at the tip of the branch.
func (p *project) sync() {
	p.t.Helper()
	p.syncFile(manifestFile)
}

func (p *project) syncFile(file string) {
	p.t.Helper()
	p.checkOut(p.t, p.branch)
	p.apply(Git(p.t, p.clone, "show", "HEAD:"+file))
}

// syncChart applies what Helm renders from the folder `chart` at the tip of the branch.
func (p *project) syncChart(arguments ...string) {
	p.t.Helper()
	p.checkOut(p.t, p.branch)
	helm := exec.Command(Output(p.t, exec.Command("../../build/tool", "--path", "helm4")), append([]string{"template", p.name, "chart"}, arguments...)...)
	helm.Dir = p.clone
	p.apply(Output(p.t, helm))
}

func (p *project) apply(manifest string) {
	p.t.Helper()
	_, err := p.cluster.run("admin", manifest, "apply", "--as", machine, "--namespace", p.cluster.Namespace, "--server-side", "-f", "-")
	Check(p.t, err)
}

// requestAgain has the tool ask for the same values again.
func (p *project) requestAgain() {
	p.t.Helper()
	Output(p.t, p.cluster.Kubectl("admin", "annotate", "--as", machine, "--namespace", p.cluster.Namespace, "--overwrite",
		"ConfigSet", p.name, fmt.Sprint("confman.io/resubmit=", time.Now().UnixNano())))
}

// In Confman.

// observe returns the ConfigSet, and the request for its current spec; nil where there is none.
func (p *project) observe() (set, request Object) {
	p.t.Helper()
	set = p.cluster.Get(p.t, "ConfigSet", p.cluster.Namespace, p.name)
	if name, _ := set.At("status", "request").(string); name != "" && set.Condition("Ready") != nil {
		request = p.cluster.Get(p.t, "PublishRequest", p.cluster.Namespace, name)
	}
	return set, request
}

// await returns the current request once `is` accepts it.
func (p *project) await(what string, is func(request Object) error) Object {
	p.t.Helper()
	for end := time.Now().Add(verdictLimit); ; time.Sleep(500 * time.Millisecond) {
		_, request := p.observe()
		err := is(request)
		if err == nil {
			return request
		}
		if time.Now().After(end) {
			p.t.Fatalf("%s: not within %s: %v", what, verdictLimit, err)
		}
	}
}

func (p *project) expectLive(expected values) {
	p.t.Helper()
	Check(p.t, p.checkLive(expected))
}

func (p *project) checkLive(expected values) error {
	return p.cluster.checkLiveIn(p.name, expected)
}

// awaitPublished waits until services read the values.
func (p *project) awaitPublished(expected values) Object {
	p.t.Helper()
	return p.await("the change goes live", func(request Object) error {
		if err := InState("Published")(request); err != nil {
			return err
		}
		return p.checkLive(expected)
	})
}

// expectPublished also wants `pull` as the evidence, with the `approvers`, and no review in Confman.
func (p *project) expectPublished(expected values, pull *pullRequest, approvers ...string) {
	p.t.Helper()
	request := p.awaitPublished(expected)
	Check(p.t, contains(request.At("status", "pullRequests"), append(approvers, pull.url())...))
}

// expectWaiting waits until the request needs review, and PullRequestVerified has the reason and the parts of its message.
func (p *project) expectWaiting(reason string, parts ...string) Object {
	p.t.Helper()
	request := p.await("the request waits as "+reason, func(request Object) error {
		condition := request.Condition("PullRequestVerified")
		if condition["reason"] != reason {
			return fmt.Errorf("the condition is %v", condition)
		}
		return errors.Join(InState("PendingReview")(request), contains(condition["message"], parts...))
	})
	p.t.Logf("%s: %s", reason, request.Condition("PullRequestVerified")["message"])
	return request
}

// tryDecide adds a review to the current request. The error is the API server's.
func (p *project) tryDecide(person, decision string) error {
	p.t.Helper()
	request := p.await("there is a request", func(request Object) error { return contains(request.At("status", "digest"), "sha256:") })
	patch := toJSON(p.t, []Object{{"op": "add", "path": "/status/reviews/-", "value": Object{
		"reviewer": person, "decision": decision, "reviewedDigest": request.At("status", "digest"),
	}}})
	_, err := p.cluster.run(person, "", "patch", "PublishRequest", fmt.Sprint(request.At("metadata", "name")),
		"--namespace", p.cluster.Namespace, "--subresource=status", "--type=json", "-p", patch)
	return err
}

func (p *project) decide(person, decision string) {
	p.t.Helper()
	Check(p.t, p.tryDecide(person, decision))
}

// isListed tells whether a list in the request's status has an entry with the fields.
func isListed(request Object, list string, fields Object) bool {
	entries, _ := request.At("status", list).([]any)
	for _, entry := range entries {
		matches := true
		for field, value := range fields {
			matches = matches && Object(entry.(map[string]any))[field] == value
		}
		if matches {
			return true
		}
	}
	return false
}

// approve has `person` approve in Confman. It returns the request after the answer, and whether the approval was recorded.
func (p *project) approve(person string) (request Object, isAccepted bool) {
	p.t.Helper()
	if err := p.tryDecide(person, "Approve"); err != nil {
		if !strings.Contains(err.Error(), "denied the request") {
			p.t.Fatal(err)
		}
		_, request = p.observe()
		return request, false
	}
	request = p.await("the nodes answer "+person, func(request Object) error {
		isAccepted = isListed(request, "recorded", Object{"step": "Approved", "actor": "user:" + person})
		if !isAccepted && !isListed(request, "refusedReviews", Object{"reviewer": person}) {
			return errors.New("the review is neither recorded nor refused")
		}
		return nil
	})
	return request, isAccepted
}

// expectBarred checks that `person` is not asked to approve, and is refused on trying.
func (p *project) expectBarred(person string) {
	p.t.Helper()
	p.await(person+" is not asked", func(request Object) error {
		if contains(request.At("status", "eligibleApprovers"), "user:"+person) == nil {
			return errors.New("they are among the eligible approvers")
		}
		return InState("PendingReview")(request)
	})
	request, isAccepted := p.approve(person)
	if isAccepted {
		p.t.Fatalf("%s may approve", person)
	}
	Check(p.t, InState("PendingReview")(request))
}

// finish has `other` approve in Confman. Where the tool's request needs a second person, `author` resubmits it first.
func (p *project) finish(author, other string, expected values) {
	p.t.Helper()
	request, isAccepted := p.approve(other)
	if !isAccepted {
		p.t.Fatalf("%s may not approve", other)
	}
	if InState("PendingReview")(request) == nil {
		p.t.Logf("the approval of %s is not enough, so %s resubmits", other, author)
		Output(p.t, p.cluster.plugin(author, "resubmit", p.name))
		p.await("there is a new request", InState("PendingReview"))
		p.expectBarred(author)
		p.decide(other, "Approve")
	}
	p.awaitPublished(expected)
}

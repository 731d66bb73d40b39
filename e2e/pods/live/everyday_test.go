// Approval through pull requests under a team's everyday habits. The cases are independent, and
// CASES=Everyday/promotion selects by name.
package live

import (
	"fmt"
	"path/filepath"
	"sync"
	"testing"
)

func TestPullRequestsInEverydayGit(t *testing.T) {
	c := startCompany(t, "hire", "leaver", "late-leaver", "unmapped")
	// The cases mostly wait, so more run at once than t.Parallel would allow. They start in order, the longest first.
	var running sync.WaitGroup
	defer running.Wait()
	slots := make(chan struct{}, 5)
	run := func(name string, with settings, play func(t *testing.T, p *project)) {
		slots <- struct{}{}
		running.Go(func() {
			defer func() { <-slots }()
			t.Run(name, func(t *testing.T) { play(t, c.newProject(t, name, with)) })
		})
	}
	withCleo := []string{"user:cleo"}

	// Who contributed.
	run("promotion", settings{pullRequests: Object{"branch": "production"}}, playPromotions)
	run("update-branch", settings{}, playUpdateBranch)
	run("reviewer-changes-value", settings{publishers: withCleo}, playReviewerChangesValue)
	run("bot", settings{publishers: []string{"user:renovate"}}, playBot)

	// The fallback.
	run("author-in-fallback", settings{}, playAuthorInFallback)
	run("author-without-forge", settings{}, playAuthorWithoutForge)
	run("one-unreviewed", settings{}, playOneUnreviewed)
	run("unrelated-rejection", settings{}, playUnrelatedRejection)
	run("rejected-change", settings{pullRequests: Object{"minNativeApprovals": 1}}, playRejectedChange)
	run("undone-change", settings{workflow: Object{"defaultUndoWindow": "1h"}}, playUndoneChange)

	// Files.
	run("renamed-manifest", settings{}, playRenamedManifest)
	run("typo-in-files", settings{pullRequests: Object{"files": []string{misspeltFile}}}, playTypoInFiles)
	run("workload-patch", settings{pullRequests: Object{"files": []string{manifestFile, kustomizationFile}}}, playWorkloadPatch)
	run("helm-values", settings{pullRequests: Object{"files": []string{chartValues, productionValues}, "valuesPath": valuesPath}}, playHelmValues)
	run("helm-misconfigured", settings{pullRequests: Object{"files": []string{chartTemplate}}}, playHelmMisconfigured)

	// People from the forge.
	team := []string{"group:reviewers"}
	run("team-hire", settings{publishers: team, withoutID: true}, c.playHire)
	run("team-leaver", settings{publishers: team}, c.playLeaver)
	run("team-leaver-before-publishing", settings{publishers: team, workflow: Object{"publish": "manual"}}, c.playLeaverBeforePublishing)
	run("team-and-login", settings{publishers: team, workflow: Object{"minApprovers": 2}}, c.playTeamAndLogin)
}

// Both have merged into staging by the second round, and each still reviews the other's values.
func playPromotions(t *testing.T, p *project) {
	p.push(t, "platform", "staging")
	stage := func(writer, reviewer, style string) {
		p.commitAs(t, writer)
		pull := p.openAs(t, writer, "staging")
		pull.approve(t, reviewer)
		pull.mergeAs(t, reviewer, style)
	}
	promote := func(opener, reviewer string) *pullRequest {
		pull := p.openFrom(t, opener, "staging", "production")
		pull.approve(t, reviewer)
		pull.mergeAs(t, reviewer, "merge")
		p.sync()
		p.checkOut(t, "staging")
		return pull
	}
	p.write(manifestFile, p.manifest())
	for _, round := range []struct{ writer, reviewer, style, timeout string }{
		{"ada", "bob", "merge", "31s"},
		{"bob", "ada", "merge", "32s"},
		{"ada", "bob", "squash", "33s"},
	} {
		p.set("timeout", round.timeout)
		stage(round.writer, round.reviewer, round.style)
		p.expectPublished(values{"timeout": round.timeout}, promote(round.writer, round.reviewer), "user:"+round.reviewer)
	}

	p.set("timeout", "1s")
	stage("ada", "bob", "merge")
	p.expectWaiting("Verified", promote("bob", "ada").url(), "ada wrote")
	p.expectBarred("ada")
	p.expectLive(values{"timeout": "33s"})
	p.finish("ada", "bob", values{"timeout": "1s"})
}

func playUpdateBranch(t *testing.T, p *project) {
	p.begin()
	for index, style := range []string{"merge", "rebase"} {
		timeout := fmt.Sprint(41+index, "s")
		p.set("timeout", timeout)
		pull := p.propose("ada")
		pull.approve(t, "bob")
		p.moveBranch()
		pull.update(t, "bob", style)
		pull.merge(t, "merge")
		p.sync()
		p.expectPublished(values{"timeout": timeout}, pull, "user:bob")
	}
}

// Bob changes a value in the commit that updates the branch. The commit names ada, so only the push is his.
func playReviewerChangesValue(t *testing.T, p *project) {
	p.begin()
	p.set("timeout", "40s")
	pull := p.propose("ada")
	p.moveBranch()
	moved := Git(t, p.clone, "rev-parse", "HEAD")
	p.checkOut(t, pull.branch)
	Git(t, p.clone, "merge", "--quiet", "--no-commit", "--no-ff", moved)
	p.set("retries", "99")
	p.commit(t)
	pull.push(t, "bob")
	pull.approve(t, "bob")
	pull.merge(t, "merge")
	p.sync()
	p.expectWaiting("Verified", pull.url(), "bob wrote")
	p.expectBarred("bob")
	p.expectBarred("ada")
	p.expectLive(values{"timeout": "30s", "retries": "3"})
	p.finish("ada", "cleo", values{"timeout": "40s", "retries": "99"})
}

// The bot has an alias and the role of a publisher.
func playBot(t *testing.T, p *project) {
	p.write(manifestFile, p.manifest())
	pull := p.land("renovate", "bob")
	p.sync()
	request := p.expectWaiting("Verified", pull.url(), "renovate is a bot")
	if counted, required := request.At("status", "countedApprovals"), request.At("status", "requiredApprovals"); counted != 1.0 || required != 2.0 {
		t.Fatalf("the bot's change has %v of %v approvals, not 1 of 2", counted, required)
	}
	p.decide("ada", "Approve")
	p.awaitPublished(values{"timeout": "30s"})

	p.set("timeout", "1s")
	pull = p.land("ada", "renovate")
	p.sync()
	p.expectWaiting("Verified", pull.url(), "renovate is a bot")
	p.expectLive(values{"timeout": "30s"})
}

// A direct push follows Ada's pull request, so the request is not covered.
func playAuthorInFallback(t *testing.T, p *project) {
	p.write(manifestFile, p.manifest())
	pull := p.land("ada", "bob")
	p.set("retries", "9")
	p.commit(t)
	p.push(t, "ada", "main")
	p.sync()
	p.expectWaiting("NotCovered", "retries", "direct push", pull.name(), manifestFile)
	p.expectBarred("ada")
	p.expectLive(values{"timeout": "", "retries": ""})
	p.finish("ada", "bob", values{"timeout": "30s", "retries": "9"})
}

// The nodes have learnt the author when the forge stops showing the repository.
func playAuthorWithoutForge(t *testing.T, p *project) {
	p.write(manifestFile, p.manifest())
	pull := p.land("ada")
	p.sync()
	p.expectWaiting("Verified", pull.url())
	p.call(t, "platform", "DELETE", p.api(), nil)
	// Other settings void the evidence.
	p.configure(Object{"branch": "release"})
	p.await("the evidence is gone", func(request Object) error {
		if reason := request.Condition("PullRequestVerified")["reason"]; reason != "NotCovered" && reason != "ForgeUnavailable" {
			return fmt.Errorf("the reason is %v", reason)
		}
		return nil
	})
	p.expectBarred("ada")
	p.finish("ada", "bob", values{"timeout": "30s"})
}

func playOneUnreviewed(t *testing.T, p *project) {
	p.begin()
	p.set("timeout", "40s")
	p.land("ada", "bob")
	p.set("retries", "9")
	unreviewed := p.land("bob")
	p.sync()
	request := p.expectWaiting("Verified", unreviewed.url())
	Check(t, contains(request.At("status", "eligibleApprovers"), "user:ada"))
	request, _ = p.approve("bob")
	Check(t, InState("PendingReview")(request))
	p.expectLive(values{"timeout": "30s", "retries": "3"})
	p.decide("ada", "Approve")
	p.awaitPublished(values{"timeout": "40s", "retries": "9"})
}

func playUnrelatedRejection(t *testing.T, p *project) {
	p.write(manifestFile, p.manifest())
	pull := p.land("ada", "bob")
	name := p.name + "-banner"
	_, err := p.cluster.run("dan", p.object("PublishRequest", name,
		Object{"namespaceRef": Object{"name": p.name}, "key": "banner", "operation": "Put", "text": "Sale"}), "create", "-f", "-")
	Check(t, err)
	p.cluster.Review(t, "bob", name, "Reject")
	p.cluster.Await(t, "PublishRequest", name, InState("Rejected"))
	p.sync()
	p.expectPublished(values{"timeout": "30s", "banner": ""}, pull, "user:bob")
}

func playRejectedChange(t *testing.T, p *project) {
	p.write(manifestFile, p.manifest())
	pull := p.land("ada", "bob")
	p.sync()
	p.expectWaiting("Verified", pull.url())
	p.decide("bob", "Reject")
	p.await("the request is rejected", InState("Rejected"))
	// From here on, the pull request's approval would be enough.
	p.configure(Object{"minNativeApprovals": 0})
	p.requestAgain()
	p.expectWaiting("NotCovered", "was rejected", pull.name(), manifestFile)
	p.expectLive(values{"timeout": ""})
}

func playUndoneChange(t *testing.T, p *project) {
	p.begin()
	p.set("timeout", "1s")
	pull := p.land("ada", "bob")
	p.sync()
	p.expectPublished(values{"timeout": "1s"}, pull, "user:bob")
	p.decide("bob", "Undo")
	p.await("the change is undone", func(Object) error { return p.checkLive(values{"timeout": "30s"}) })
	p.requestAgain()
	p.expectWaiting("NotCovered", "undone", pull.name(), manifestFile)
	p.expectLive(values{"timeout": "30s"})
}

func playRenamedManifest(t *testing.T, p *project) {
	const renamed = "deploy/values.yaml"
	p.begin()
	p.set("timeout", "40s")
	Git(t, p.clone, "mv", manifestFile, renamed)
	pull := p.land("ada", "bob")
	p.syncFile(renamed)
	p.expectWaiting("NotCovered", manifestFile)
	p.expectLive(values{"timeout": "30s"})
	p.configure(Object{"files": []string{renamed}})
	p.expectPublished(values{"timeout": "40s"}, pull, "user:bob")
}

const misspeltFile = "deploy/chekcout.yaml"

func playTypoInFiles(t *testing.T, p *project) {
	p.write(manifestFile, p.manifest())
	pull := p.land("ada", "bob")
	p.sync()
	p.expectWaiting("NotCovered", misspeltFile)
	p.configure(Object{"files": []string{manifestFile}})
	p.expectPublished(values{"timeout": "30s"}, pull, "user:bob")
}

const kustomizationFile = "deploy/kustomization.yaml"

func playWorkloadPatch(t *testing.T, p *project) {
	p.write(manifestFile, p.manifest())
	p.write(kustomizationFile, `resources: [checkout.yaml]
patches:
  - target: {kind: Deployment|StatefulSet}
    patch: |
      - {op: replace, path: /spec/replicas, value: 3}
  - target: {kind: ConfigSet}
    patch: |
      - {op: replace, path: /spec/values/timeout, value: 40s}
`)
	pull := p.land("ada", "bob")
	p.apply(Output(t, p.cluster.Kubectl("admin", "kustomize", filepath.Join(p.clone, "deploy"))))
	p.expectPublished(values{"timeout": "40s", "retries": "3"}, pull, "user:bob")
}

const (
	chartTemplate    = "chart/templates/config.yaml"
	chartValues      = "chart/values.yaml"
	productionValues = "production.yaml"
	valuesPath       = "checkout.config"
)

func writeChart(p *project) {
	p.write("chart/Chart.yaml", "apiVersion: v2\nname: checkout\nversion: 1.0.0\n")
	p.write(chartTemplate, `apiVersion: confman.io/v1alpha1
kind: ConfigSet
metadata:
  name: {{ .Release.Name }}
spec:
  namespaceRef:
    name: {{ .Release.Name }}
  values:
    {{- toYaml .Values.checkout.config | nindent 4 }}
`)
	p.write(chartValues, `replicas: 2
checkout:
  config:
    timeout: 30s
    legacy: true
    country: "no"
    version: "1.10"
    limit: 1000000
    ratio: 0.50
    retry: {attempts: 3, backoff: 2s}
    hosts: [a, b]
`)
}

func playHelmValues(t *testing.T, p *project) {
	writeChart(p)
	p.write(productionValues, `checkout:
  config:
    timeout: 40s
    legacy: null
    retry: {attempts: 5}
    hosts: [c]
`)
	pull := p.land("ada", "bob")
	p.syncChart("--values", productionValues)
	p.expectPublished(values{"timeout": "40s", "legacy": "", "country": "no", "version": "1.10", "limit": "1000000"}, pull, "user:bob")

	setKey(t, filepath.Join(p.clone, productionValues), "timeout", "50s")
	pull = p.land("bob", "ada")
	p.syncChart("--values", productionValues)
	p.expectPublished(values{"timeout": "50s"}, pull, "user:ada")

	// Nobody reviewed what --set adds.
	p.syncChart("--values", productionValues, "--set", valuesPath+".timeout=1s")
	p.expectWaiting("NotCovered", "timeout")
	p.expectLive(values{"timeout": "50s"})
}

// `files` names the template, then the values without their place, and the review outlasts both mistakes.
func playHelmMisconfigured(t *testing.T, p *project) {
	writeChart(p)
	pull := p.land("ada", "bob")
	p.syncChart()
	p.expectWaiting("NotCovered", chartTemplate, "valuesPath")
	p.configure(Object{"files": []string{chartValues}})
	p.expectWaiting("NotCovered", chartValues, "valuesPath")
	p.configure(Object{"valuesPath": valuesPath})
	p.expectPublished(values{"timeout": "30s"}, pull)
}

func (c *company) join(t *testing.T, account string) {
	t.Helper()
	c.gitea.call(t, "platform", "PUT", c.reviewers+account, nil)
}

func (c *company) leave(t *testing.T, account string) {
	t.Helper()
	c.gitea.call(t, "platform", "DELETE", c.reviewers+account, nil)
}

// login is how Confman names an account without an alias.
func (c *company) login(account string) string {
	return fmt.Sprint("user:gitea/", c.gitea.userIDs[account])
}

func (c *company) playHire(t *testing.T, p *project) {
	c.join(t, "hire")
	p.write(manifestFile, p.manifest())
	pull := p.land("ada", "hire")
	p.sync()
	p.expectPublished(values{"timeout": "30s"}, pull, c.login("hire"))
}

func (c *company) playLeaver(t *testing.T, p *project) {
	c.join(t, "leaver")
	p.write(manifestFile, p.manifest())
	pull := p.land("ada", "leaver")
	p.sync()
	p.expectPublished(values{"timeout": "30s"}, pull, c.login("leaver"))

	p.set("timeout", "1s")
	pull = p.land("ada", "leaver")
	c.leave(t, "leaver")
	p.sync()
	p.expectWaiting("Verified", pull.url(), "not counted: leaver")
	p.expectLive(values{"timeout": "30s"})
}

func (c *company) playLeaverBeforePublishing(t *testing.T, p *project) {
	c.join(t, "late-leaver")
	p.write(manifestFile, p.manifest())
	pull := p.land("ada", "late-leaver")
	p.sync()
	p.await("the request is approved", InState("Approved"))
	p.decide("bob", "Publish")
	p.expectPublished(values{"timeout": "30s"}, pull, c.login("late-leaver"))

	p.set("timeout", "1s")
	p.land("ada", "late-leaver")
	p.sync()
	p.await("the request is approved", InState("Approved"))
	c.leave(t, "late-leaver")
	p.await("the approval stops counting", func(request Object) error {
		if state := request.At("status", "state"); state != "PendingReview" && state != "Superseded" {
			return fmt.Errorf("it is %v", state)
		}
		return nil
	})
	p.expectLive(values{"timeout": "30s"})
}

// The account without an alias could be Bob's, so the two approvals are not two people's.
func (c *company) playTeamAndLogin(t *testing.T, p *project) {
	c.join(t, "unmapped")
	p.write(manifestFile, p.manifest())
	pull := p.land("ada", "unmapped")
	p.sync()
	// The first checks may reuse a reading of the team from before the account joined it.
	p.await("the new member's approval counts", func(request Object) error {
		return contains(request.At("status", "pullRequests"), "approvers:["+c.login("unmapped")+"]")
	})
	p.expectWaiting("Verified", pull.url())
	request, _ := p.approve("bob")
	Check(t, InState("PendingReview")(request))
	p.expectLive(values{"timeout": ""})
}

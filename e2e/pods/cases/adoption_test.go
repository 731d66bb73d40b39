// nginx from onboarding to offboarding, while its team goes on deploying.

package cases

import (
	"errors"
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	"confman.io/e2e/pods/live"
)

const staleWarning = "keeps the published values"

var webConfigMaps = []string{"web-files", "web-env"}

func TestAdoptionSurvivesDeploys(t *testing.T) {
	c := connect(t)
	c.loadImage(t, "nginx")
	for _, name := range []string{"helm3", "helm4", "kustomize", "flux", "argocd"} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			w := installWeb(t, c, name)
			w.adopt()
			w.publishNewValues()
			w.deployAndRollBack()
			w.activateAndEnd()
			w.moveConfigSetIntoGit()
			w.leave()
		})
	}
}

func TestAdoptionReportsAChangedChart(t *testing.T) {
	w := installWeb(t, connect(t), "helm4")
	w.adopt()

	w.step("A value that is changed in the chart reaches no pod, and the status says how to submit it.")
	w.deploy(fields{"greeting": "hello-chart"})
	w.expectWarning(staleWarning)
	namespace := w.await("the edit is reported", w.configNamespace(), hasCondition("Drifted", "True", "EditIgnored"))
	advice := "import " + w.name + " --from-configmap web-env"
	w.check(contains(textAt(namespace.Condition("Drifted"), "message"), advice))
	w.expectDelivered("file-1", "hello-1")

	w.step("The advised command submits it.")
	w.as(editor, strings.Fields("confman "+advice)...)
	w.awaitDelivery(w.approve())
	w.expectDelivered("file-1", "hello-chart")
	w.await("the report ends", w.configNamespace(), func(namespace live.Object) error {
		drifted := namespace.Condition("Drifted")
		return ensure(drifted["status"] != "True", "Drifted is %v", drifted)
	})
}

func TestAdoptionRepairsADeployWithoutAdmission(t *testing.T) {
	w := installWeb(t, connect(t), "helm4")
	w.adopt()
	w.publishNewValues()

	w.step("While admission is down, a deploy of the stale ConfigMaps passes.")
	resume := w.stopAdmission(t)
	w.deployImage("2")

	w.step("The operator repairs the ConfigMaps, and the pods that started on them.")
	w.awaitValue("web-files", "nginx.conf", "file-2")
	w.awaitValue("web-env", "GREETING", "hello-2")
	w.awaitServed("file-2 hello-2")
	resume()
	w.expectDelivered("file-2", "hello-2")

	w.step("The repair leaves no conflict for the next deploy.")
	w.deployImage("1")
	w.expectDelivered("file-2", "hello-2")
}

func TestAdoptionReconnectsAnEarlierTeam(t *testing.T) {
	// Helm 4 would refuse the deploy, because `onboard` has changed the pod template.
	w := installWeb(t, connect(t), "helm3")
	w.step("The team is onboarded without --adopt.")
	w.onboard("web", "5s")
	w.kubectl("rollout", "status", "deployment/web", "--timeout=2m")
	w.prepareStandby("GREETING", "closed")

	w.step("A deploy disconnects the workload, and the status says so.")
	w.deployImage("2")
	namespace := w.await("the namespace is blocked", w.configNamespace(), hasCondition("Ready", "False", "RolloutBlocked"))
	w.check(contains(textAt(namespace.Condition("Ready"), "message"), "neither uses"))

	w.step("An activation reaches no pod, and does not count as delivered.")
	w.as(reviewer, "confman", "activate", w.name)
	isUndelivered := func(namespace live.Object) error {
		delivered := namespace.Condition("Delivered")
		return ensure(delivered["status"] == "False", "Delivered is %v", delivered)
	}
	w.await("the operator has seen the activation", w.configNamespace(), isUndelivered)
	consistently(t, "the activation is not delivered", 45*time.Second, func() error {
		return errors.Join(isUndelivered(w.get(w.configNamespace())), w.allServe("file-1 hello-1"))
	})

	w.step("One command reconnects the workload, and the next deploy leaves it connected.")
	w.kubectl("confman", "onboard", "/"+w.name, "web", "--adopt", "--apply", "--timeout=2m")
	w.awaitServed("file-1 closed")
	w.expectDelivered("file-1", "closed")
	w.deployImage("1")
	w.expectDelivered("file-1", "closed")
}

// web is a team that deploys the chart testdata/web.
type web struct {
	*team
	deployer
	jobs int
}

func installWeb(t *testing.T, c cluster, deployerName string) *web {
	c.loadImage(t, "nginx")
	w := &web{team: c.newTeam(t, deployerName, 2)}
	w.step("The team deploys nginx without Confman.")
	startControllers(w.team, deployerName)
	w.deployer = deployers[deployerName](w.team, "web")
	w.deployImage("1")
	w.check(w.allServe("file-1 hello-1"))
	return w
}

func (w *web) adopt() {
	w.step("Onboarding names the CronJob, and restarts nothing.")
	before := w.restartCounts()
	printed := w.onboard("web", "5s", "--adopt")
	w.check(contains(printed, "CronJob report"))
	w.followAdvice(printed)
	w.expectDelivered("file-1", "hello-1")
	w.expectNoRestartSince(before)
}

func (w *web) publishNewValues() {
	w.step("A change of the file and the variable reaches every pod.")
	w.awaitDelivery(w.publish("file-1", "file-2", "hello-1", "hello-2"))
	w.expectDelivered("file-2", "hello-2")
}

func (w *web) deployAndRollBack() {
	w.step("A deploy of a new image with the stale ConfigMaps keeps the published values.")
	w.deployImage("2")
	w.expectWarning(staleWarning)
	w.expectDelivered("file-2", "hello-2")

	w.step("So does its rollback.")
	w.rollBack()
	w.tag = "1"
	w.awaitPods()
	w.expectWarning(staleWarning)
	w.expectDelivered("file-2", "hello-2")
}

func (w *web) activateAndEnd() {
	w.step("An activation reaches every pod.")
	w.prepareStandby("web-env/GREETING", "closed")
	w.activate("closed")
	w.step("So does its end.")
	w.activate("hello-2", "--end")
}

// activate follows the namespace's status, because an activation has no object of its own.
func (w *web) activate(greeting string, flags ...string) {
	revision := func(namespace live.Object) int {
		return numberAt(namespace, "status", "watchProgress", "deliveredRevision")
	}
	before := revision(w.get(w.configNamespace()))
	w.as(reviewer, append([]string{"confman", "activate", w.name}, flags...)...)
	w.awaitValue("web-env", "GREETING", greeting)
	w.await("a later revision is delivered", w.configNamespace(), func(namespace live.Object) error {
		// Another controller derives the condition from the progress, a moment later.
		isReturning := contains(toJSON(namespace.At("status", "watchProgress")), `"returning":true`) == nil
		return errors.Join(isDelivered(namespace), ensure(!isReturning, "pods are being replaced"),
			ensure(revision(namespace) > before, "deliveredRevision is still %d", before))
	})
	w.expectDelivered("file-2", greeting)
}

func (w *web) moveConfigSetIntoGit() {
	w.step("The ConfigSet replaces the ConfigMaps in Git, and the pods keep their values.")
	before := w.configMapUIDs()
	w.deploy(fields{"configMaps": false, "extra": fmt.Sprintf(`
apiVersion: confman.io/v1alpha1
kind: ConfigSet
metadata: {name: %[1]s}
spec:
  namespaceRef: {name: %[1]s}
  values: %[2]s
`, w.name, toJSON(w.get(w.configSet()).At("spec", "values")))})
	w.await("the ConfigSet is ready", w.configSet(), live.Ready)
	w.awaitValue("web-files", "nginx.conf", "file-2")
	w.awaitValue("web-env", "GREETING", "hello-2")
	w.expectDelivered("file-2", "hello-2")
	// No annotation stops `kubectl apply --prune`, so the operator creates the ConfigMaps again.
	_, prunes := w.deployer.(*kustomize)
	w.check(ensure(prunes || w.configMapUIDs() == before, "a ConfigMap was deleted and created again"))
}

func (w *web) leave() {
	w.step("Offboarding leaves the published values, and restarts nothing.")
	before := w.restartCounts()
	w.deploy(fields{"configMaps": false})
	manifests := w.offboard()
	w.check(errors.Join(contains(manifests, "file-2"), contains(manifests, "hello-2")))
	w.expectServed("file-2", "hello-2")

	w.step("The printed ConfigMaps go into Git, where an edit takes effect again.")
	w.dropAdvice()
	w.deploy(fields{"configMaps": false, "extra": manifests})
	w.deploy(fields{"configMaps": false, "extra": strings.ReplaceAll(manifests, "hello-2", "hello-3")})
	w.awaitValue("web-env", "GREETING", "hello-3")
	w.awaitValue("web-files", "nginx.conf", "file-2")
	w.expectInSync()
	w.expectNoRestartSince(before)
}

func (w *web) deployImage(tag string) {
	w.Helper()
	w.deploy(fields{"tag": tag})
	w.tag = tag
	w.awaitPods()
}

func (w *web) configMapUIDs() (uids string) {
	for _, name := range webConfigMaps {
		uids += uidOf(w.get(w.corePath("configmaps/" + name)))
	}
	return uids
}

func (w *web) awaitValue(configMap, key, part string) {
	w.Helper()
	w.await(configMap+" has "+part, w.corePath("configmaps/"+configMap), func(object live.Object) error {
		return contains(textAt(object, "data", key), part)
	})
}

func (w *web) awaitServed(answer string) {
	w.Helper()
	eventually(w.T, "all pods serve "+answer, func() error {
		return errors.Join(allReady(w.pods(), w.replicas), w.allServe(answer))
	})
}

// expectDelivered waits only for the status. Once that claims a delivery, the pods must agree at once.
func (w *web) expectDelivered(file, greeting string) {
	w.Helper()
	w.awaitIdle()
	w.check(w.allServe(file + " " + greeting))
	w.expectInSync()
	w.expectServed(file, greeting)
}

func (w *web) expectServed(file, greeting string) {
	w.Helper()
	reported := w.runJob()
	w.check(ensure(reported == greeting, "a Job got %q, not %q", reported, greeting))
	w.awaitPods()
	w.check(w.allServe(file + " " + greeting))
}

// runJob creates a Job from the CronJob, and returns the greeting that it got.
func (w *web) runJob() (greeting string) {
	w.Helper()
	w.jobs++
	name := fmt.Sprintf("report-%d", w.jobs)
	w.kubectl("create", "job", name, "--from=cronjob/report")
	eventually(w.T, "the Job has run", func() error {
		pods, err := w.list(w.corePath("pods"), "job-name="+name)
		for _, pod := range pods {
			for _, container := range objectsAt(pod, "status", "containerStatuses") {
				greeting = textAt(container, "state", "terminated", "message")
			}
		}
		return errors.Join(err, ensure(greeting != "", "none of its %d pods has reported", len(pods)))
	})
	w.check(w.write(http.MethodDelete, "/apis/batch/v1/namespaces/"+w.name+"/jobs/"+name+"?propagationPolicy=Background", nil))
	return greeting
}

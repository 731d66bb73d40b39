// The runbook "Rebuilding from Git". A new Kubernetes namespace and path stand for the new cluster.

package cases

import (
	"encoding/json"
	"errors"
	"maps"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"confman.io/e2e/pods/live"
)

const (
	rebuildCluster  = "/apis/confman.io/v1alpha1/namespaces/confman-demo/confmanclusters/demo"
	rebuildCommands = `
sed -n 's/^#namespace| //p' confman.yaml > namespace.yaml
echo 'resources: [namespace.yaml, confman.yaml, web.yaml]' > kustomization.yaml
sed -n 's/^#kustomization| //p' confman.yaml >> kustomization.yaml`
)

func TestRebuildFromGit(t *testing.T) {
	old := installWeb(t, connect(t), "helm4")
	old.onboard("web", "8s", "--adopt")
	successor := *old.team
	successor.name = old.name + "-new"
	w := &web{team: &successor}

	w.step("Git has the team's workloads, and what onboard prints once nothing is left to do.")
	folder := w.rebuildRepository(w.rebuildPrintout(old))
	var printed live.Object
	w.check(json.Unmarshal([]byte(w.rebuildPrintout(old, "-o", "json")), &printed))

	w.step("The GitOps account applies everything at once, before its role and the delegation are approved.")
	clusterEdits.Lock()
	defer clusterEdits.Unlock()
	w.rebuildExtendCluster(printed.At("rebuild", "cluster", "spec").(fields))
	w.rebuildSync(folder)
	w.await("the path is not delegated", w.configNamespace(), hasCondition("Stalled", "True", "NotDelegated"))
	eventually(t, "the pods exist", func() error { return ensure(len(w.pods()) == w.replicas, "some are missing") })
	waiting := w.restartCounts()
	w.check(w.rebuildNothingStarted())

	w.step("Nothing starts until the last approval.")
	platform := successor
	platform.name = "confman-demo"
	platform.asSecondAdmin("confman", "approve", "cluster/demo")
	request := w.get(w.approve())
	consistently(t, "the pods wait", 2*time.Second, w.rebuildNothingStarted)
	w.as([]string{"--as=cleo", "--as-group=leads"},
		"confman", "approve", nameOf(request), "--yes", "--digest", textAt(request, "status", "digest"))

	w.step("The pods that waited serve the values.")
	w.awaitServed("file-1 hello-1")
	w.await("the namespace is ready", w.configNamespace(), live.Ready)
	w.expectNoRestartSince(waiting)

	w.step("A change of the mounted file reaches one pod first.")
	change := w.publish("file-1", "file-2")
	w.await("the canary soaks", change, hasCondition("Delivered", "False", "Soaking"))
	w.rebuildExpectOneCanary()
	w.awaitDelivery(change)
	w.awaitServed("file-2 hello-1")
}

// rebuildPrintout returns what onboard prints for `old`, under this team's name.
func (w *web) rebuildPrintout(old *web, flags ...string) string {
	command := []string{"confman", "onboard", "/" + old.name, "web", "--adopt", "--gitops", old.name + "/gitops"}
	return strings.ReplaceAll(live.Output(w.T, old.kubectlCommand(append(command, flags...)...)), old.name, w.name)
}

func (w *web) rebuildRepository(printout string) (folder string) {
	git := newRepository(w.team, "web", func() {})
	git.add("confman.yaml", printout)
	git.deploy(fields{"configMaps": false})
	extract := w.command("sh", "-ec", rebuildCommands)
	extract.Dir = git.folder
	w.run(extract)
	return git.folder
}

// rebuildExtendCluster adds the printed entries to the lists of the ConfmanCluster, until the test ends.
func (w *web) rebuildExtendCluster(entries fields) {
	cluster, before, after := w.get(rebuildCluster), fields{}, fields{}
	for name, added := range entries {
		list, _ := cluster.At("spec", name).([]any)
		before[name], after[name] = list, slices.Concat(list, added.([]any))
	}
	w.check(w.write(http.MethodPatch, rebuildCluster, fields{"spec": after}))
	w.Cleanup(func() { w.check(w.write(http.MethodPatch, rebuildCluster, fields{"spec": before})) })
	w.await("the entries await approval", rebuildCluster, func(cluster live.Object) error {
		return ensure(cluster.At("status", "governance") != nil, "no change is pending")
	})
}

// rebuildSync applies the folder as an account with cluster-admin, which is how Flux is installed.
func (w *web) rebuildSync(folder string) {
	account := "system:serviceaccount:" + w.name + ":gitops"
	w.kubectl("create", "clusterrolebinding", w.name, "--clusterrole=cluster-admin", "--user="+account)
	w.onCleanup(func() {
		w.kubectl("delete", "clusterrolebinding,namespace", w.name, "--ignore-not-found", "--wait=false")
	})
	w.kubectl("apply", "--server-side", "-k", folder, "--as="+account)
}

func (w *web) rebuildNothingStarted() (problems error) {
	for _, name := range webConfigMaps {
		_, err := w.read(w.corePath("configmaps/" + name))
		problems = errors.Join(problems, ensure(errors.Is(err, errNotFound), "reading ConfigMap %s gave error %v", name, err))
	}
	for _, pod := range w.pods() {
		for _, container := range objectsAt(pod, "status", "containerStatuses") {
			problems = errors.Join(problems, ensure(container["containerID"] == nil, "%s has started", nameOf(pod)))
		}
	}
	return problems
}

func (w *web) rebuildExpectOneCanary() {
	answers := map[string]int{}
	// The rolling restart that has added the canary may still be replacing the other pods.
	for _, pod := range w.pods() {
		answer, err := w.ask(nameOf(pod), "")
		if err != nil && (!isReady(pod) || w.hasLeft(pod)) {
			continue
		}
		w.check(err)
		answers[answer]++
	}
	delete(answers, "file-1 hello-1")
	w.check(ensure(maps.Equal(answers, map[string]int{"file-2 hello-1": 1}), "besides the old values, the pods serve %v", answers))
	// nginx does not reload, so only the ConfigMap shows that the other pods are safe from the new file.
	w.check(contains(textAt(w.get(w.corePath("configmaps/web-files")), "data", "nginx.conf"), "file-1"))
}

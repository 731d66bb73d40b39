// The runbooks of docs/operations/backup-and-recovery.md. Each case looks for harm before it reads a status or runs
// `recover`, so that a failure names the harm.

package cases

import (
	"encoding/json"
	"errors"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"confman.io/e2e/pods/live"
)

func TestDisasterNewestState(t *testing.T) {
	s := newStore(t, 1)
	s.backUp()

	s.step("After the full backup, a team is onboarded and publishes a change.")
	a := s.addTenant("newest")
	a.awaitSecondFile(a.publishGoodFile())
	a.watchForHarm()
	// The time within which every change is promised to be at the destination.
	time.Sleep(10 * time.Second)

	s.recreate(s.restoringSpec())
	a.step("Nothing is lost, so nobody renews a stamp or runs `recover`.")
	a.awaitNewCluster()
	a.expectHTTPRead("file-2")
	a.expectRecovered()
	a.awaitUnharmed("the ConfigSet is ready", a.configSet(), live.Ready)
	a.deliverNewChange()
}

func TestDisasterRestore(t *testing.T) {
	s := newStore(t, 1)
	forward, back := s.addTenant("forward"), s.addTenant("back")
	s.backUp()
	rewinding := s.rewindingSpec()

	s.step("After the backup, two teams publish a change, and a third is onboarded.")
	requests := map[*tenant]string{forward: forward.publishGoodFile(), back: back.publishGoodFile()}
	late := s.addTenant("late")
	for a, request := range requests {
		a.awaitSecondFile(request)
	}
	forward.expectHTTPRead("file-2")
	position := forward.firstWatchEvent("")["id"]
	for _, a := range []*tenant{forward, back, late} {
		a.watchForHarm()
	}
	t.Run("trial", func(t *testing.T) { inspectBackup(forward.in(t), rewinding) })

	restoring := s.spec()
	restoring["restoreFrom"] = rewinding["restoreFrom"]
	s.recreate(restoring)
	t.Run("http-reader", func(t *testing.T) {
		a := forward.in(t)
		a.step("A reader gets the backup's values at once, and its watch is reset.")
		a.expectHTTPRead("file-1")
		event := a.firstWatchEvent(position)
		a.check(ensure(event["event"] == "reset", "the watch from %q starts with %v", position, event))
	})
	forward.inParallel("older-backup", recoverLostChange)
	late.inParallel("later-team", recoverLostTeam)
	back.inParallel("going-back", goBackThroughCanary)
}

func inspectBackup(a *tenant, restoring fields) {
	a.step("A cluster under another name shows the backup's values.")
	a.store.createTrial(restoring)
	defer a.store.kubectl(a.runbook("delete confmancluster trial")...)
	// The cluster is ready before the kubelet has probed its pod, and the plugin reaches only ready ones.
	a.store.kubectl(a.runbook("pod/trial-0 --timeout")...)
	a.check(contains(a.kubectl(a.runbook("--confman trial")...), "file-1"))
}

func recoverLostChange(a *tenant) {
	a.awaitNewCluster()
	a.expectHeld()
	a.awaitUnharmed("the ConfigSet says that its edit is lost", a.configSet(), func(set live.Object) error {
		advice := textAt(set.Condition("Ready"), "message")
		return errors.Join(contains(advice, "Leave Git as it is"), ensure(isDelivered(set) != nil, "it is still delivered"))
	})
	a.recoverWith(a.runbook("recover --apply", a.path()), a.runbook("recover --approve", a.path()))
	a.expectHTTPRead("file-2")
	a.awaitUnharmed("the ConfigSet is ready again", a.configSet(), live.Ready)
	a.expectRecovered()
	a.deliverNewChange()
}

func recoverLostTeam(a *tenant) {
	// Without a hold, nothing advises `recover`, and the admins do what the messages say instead.
	if isHeld(a.awaitUndeclared()) != nil {
		a.store.renewDelegations()
		a.renewStamp()
	}
	a.expectHeld()
	a.recoverWith(a.runbook("recover --apply", a.path()), a.runbook("recover --approve", a.path()))
	a.expectRecovered()
	a.deliverNewChange()
}

func goBackThroughCanary(a *tenant) {
	a.awaitNewCluster()
	a.expectHeld()
	apply, approve := a.runbook("--go-back --apply"), a.runbook("--go-back --approve")
	a.recoverWith(apply, approve)
	a.step("The revert changes nothing until it is approved, and then reaches one pod first.")
	a.store.runAlone(apply)
	a.expectRecovered()
	stop := a.startClient()
	a.store.approveAlone(approve)
	eventually(a.T, "all pods serve the backup's file", func() error { return a.allServe("file-1") })
	a.version = 1
	a.awaitIdle()
	a.awaitPods()
	a.expectHealthyCanary(stop())
	a.deliverNewChange()
}

func TestDisasterNoBackup(t *testing.T) {
	s := newStore(t, 1)
	stamped, untouched := s.addTenant("stamped"), s.addTenant("untouched")
	stamped.watchForHarm()
	untouched.watchForHarm()
	s.recreate(s.spec())

	stamped.awaitUndeclared()
	stamped.renewStamp()
	stamped.expectHeld()
	untouched.expectHeld()
	// These commands name no path, so they recover both teams.
	untouched.recoverWith(s.runbook("recover --apply"), s.runbook("recover --approve"))
	stamped.expectRecovered()
	untouched.expectRecovered()
	untouched.deliverNewChange()
}

func TestDisasterLostQuorum(t *testing.T) {
	s := newStore(t, 3)
	a := s.addTenant("quorum")
	a.watchForHarm()

	s.step("Two of three volumes are lost.")
	lostID := s.id()
	s.kubectl("delete", "pvc", "data-demo-1", "data-demo-2", "--wait=false")
	s.kubectl("delete", "pod", "demo-1", "demo-2")
	a.followPrintedAnnotation(s.object(), "confman.io/recover-quorum")
	a.awaitUnharmed("the survivor has started a new cluster", s.object(), func(object live.Object) error {
		return errors.Join(live.Ready(object), ensure(clusterIDOf(object) != lostID, "the ID is the old one"))
	})
	a.awaitNewCluster()
	a.expectRecovered()
	a.deliverNewChange()
}

func TestDisasterDeletedNamespace(t *testing.T) {
	a := newStore(t, 1).addTenant("deleted")
	a.awaitSecondFile(a.publishGoodFile())

	a.step("A backup tool exports the namespace, which is then deleted.")
	builtIn := slices.Concat(a.export("namespaces", "--field-selector=metadata.name="+a.name),
		a.export("roles,rolebindings"))
	configMaps := a.export("configmaps", "--field-selector=metadata.name!=kube-root-ca.crt", "--show-managed-fields")
	workloads := a.export("deployments")
	custom := a.export("confignamespaces,configsets")
	a.check(a.write(http.MethodDelete, "/api/v1/namespaces/"+a.name, nil))
	a.awaitGone("/api/v1/namespaces/" + a.name)

	a.step("The tool restores it, without the PublishRequests.")
	account := "system:serviceaccount:" + a.store.name + ":backup-tool"
	a.kubectl("create", "clusterrolebinding", a.name, "--clusterrole=cluster-admin", "--user="+account)
	a.Cleanup(func() { a.kubectl("delete", "clusterrolebinding", a.name) })
	a.createAs(account, builtIn)
	for _, configMap := range configMaps {
		a.restoreConfigMap(account, configMap)
	}
	a.createAs(account, workloads)
	a.watchForHarm()
	a.createAs(account, custom)

	a.followPrintedAnnotation(a.configNamespace(), "confman.io/governance-stamp")
	// After a minute without their object, the roles have ended.
	resubmitted := a.awaitUnharmed("the nodes accept the stamp", a.configNamespace(), func(object live.Object) error {
		if textAt(object, "status", "governance", "digest") != "" {
			return nil
		}
		return live.Ready(object)
	})
	if live.Ready(resubmitted) != nil {
		a.approveAsSecondAdmin(a.configNamespace(), "status", "governance", "digest")
	}
	a.awaitUnharmed("the namespace is declared", a.configNamespace(), live.Ready)
	a.as(editor, a.runbook("resubmit")...)
	a.awaitUnharmed("the ConfigSet is ready", a.configSet(), live.Ready)
	a.expectRecovered()
	a.deliverNewChange()
}

func TestDisasterDeletionDuringCanary(t *testing.T) {
	a := newStore(t, 1).addTenant("abandoned")
	a.kubectl("patch", "confignamespace", a.name, "--type=json", `--patch=[{"op":"add","path":"/spec/rollout/stages/0/soak","value":"30s"}]`)
	a.awaitIdle()
	saved := a.export("confignamespaces")
	a.publishGoodFile()
	a.awaitCanary()

	a.step("Deleting the ConfigNamespace warns, and takes the canary off its untested file.")
	a.check(contains(a.kubectl("delete", "confignamespace", a.name), "Warning:"))
	eventually(a.T, "all pods serve the last good file", func() error {
		pods := a.pods()
		return errors.Join(ensure(!slices.ContainsFunc(pods, isCanary), "the canary is left"), allReady(pods, a.replicas), a.allServe("file-1"))
	})

	a.step("A recreated ConfigNamespace continues with a new canary.")
	stop := a.startClient()
	a.createAs("", saved)
	eventually(a.T, "all pods serve the new file", func() error { return a.allServe("file-2") })
	a.expectHealthyCanary(stop())
}

// export returns objects as a backup tool restores them: without UIDs, owners or status.
func (a *tenant) export(selection ...string) []live.Object {
	var list live.Object
	printed := live.Output(a.T, a.kubectlCommand(append([]string{"get", "--output=json"}, selection...)...))
	a.check(json.Unmarshal([]byte(printed), &list))
	objects := objectsAt(list, "items")
	for _, object := range objects {
		delete(object, "status")
		for _, field := range []string{"uid", "resourceVersion", "generation", "creationTimestamp", "ownerReferences"} {
			delete(object["metadata"].(fields), field)
		}
	}
	return objects
}

// restoreConfigMap does what Velero does: it creates the object, and then patches the saved managedFields in.
func (a *tenant) restoreConfigMap(account string, saved live.Object) {
	describe := func() string {
		now := a.get(a.corePath("configmaps/" + nameOf(saved)))
		return toJSON([]any{now.At("metadata", "labels"), now.At("metadata", "annotations")}) + contentOf(now)
	}
	a.createAs(account, []live.Object{saved})
	created := describe()
	patch := fields{"metadata": fields{"managedFields": saved.At("metadata", "managedFields")}}
	a.kubectl("patch", "configmap", nameOf(saved), "--as="+account, "--field-manager=velero-server", "--type=merge", "--patch="+toJSON(patch))
	patched := describe()
	a.check(ensure(patched == created, "the patch changed ConfigMap %s from %s to %s", nameOf(saved), created, patched))
}

func (a *tenant) createAs(account string, objects []live.Object) {
	command := a.kubectlCommand("create", "--as="+account, "--filename=-")
	command.Stdin = strings.NewReader(toJSON(fields{"apiVersion": "v1", "kind": "List", "items": objects}))
	a.run(command)
}

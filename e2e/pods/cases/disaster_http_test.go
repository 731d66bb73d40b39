// The restore runbook for a team whose pods read over HTTP, without the plugin.

package cases

import (
	"bufio"
	"errors"
	"maps"
	"regexp"
	"strings"
	"testing"
	"time"

	"confman.io/e2e/pods/live"
)

var forwardedAddress = regexp.MustCompile(`127\.0\.0\.1:\d+`)

// The cases share one backup, and each leaves the readers working.
func TestDisasterHTTPReaders(t *testing.T) {
	h := newStore(t, 3).addHTTPTeam()
	h.publishValue(backedUp)
	h.store.backUp()
	h.restoring = h.store.rewindingSpec()
	h.shell("get secret demo-ca")
	h.startReaders()
	h.awaitOutput(backedUp, allowedReaders...)
	h.awaitOutput(backedUp, revokedReaders...)

	h.step("After the backup, the manifest revokes a reader's role.")
	h.setViewers("checkout")
	h.awaitOutput(refused, revokedReaders...)

	h.runCase("trial", readFromTrialCluster)
	h.runCase("kept-ca", restoreWithKeptCA)
	h.runCase("lost-objects", restoreWithLostObjects)
	h.runCase("harmful-values", withholdRestoredValues)
	h.runCase("lost-ca", restoreWithoutCA)
	h.runCase("no-backup", startOverWithoutBackup)
}

func TestDisasterRestoreWithoutObjects(t *testing.T) {
	h := newStore(t, 1).addHTTPTeam()
	h.store.backUp()
	restoring := h.store.restoringSpec()
	h.store.destroy()
	h.kubectl("delete", "confignamespace", h.name)

	h.step("The restored cluster keeps the roles of a ConfigNamespace that is not back yet.")
	h.store.create("demo", restoring)
	// A path whose roles are ending, or have ended, is no orphan.
	h.await("the path is an orphan", h.store.object(), func(cluster live.Object) error {
		return contains(textAt(cluster.Condition("OrphanedPaths"), "message"), "/"+h.name)
	})
}

// runCase publishes a value that the backup lacks, and checks that the revoked reader gets nothing during `scenario`.
func (h httpTeam) runCase(name string, scenario func(httpTeam)) {
	h.Run(name, func(t *testing.T) {
		team, admins := *h.team, *h.store.team
		team.T, admins.T = t, t
		h.team, h.store.team = &team, &admins
		h.lostValue = valuePrefix + "before-" + name
		h.publishValue(h.lostValue)
		h.awaitOutput(h.lostValue, allowedReaders...)
		h.since = time.Now()
		defer h.expectNeverPrinted(valuePrefix, revokedReaders...)
		scenario(h)
	})
}

func readFromTrialCluster(h httpTeam) {
	h.step("A cluster under another name shows the backup's values, and no reader gets them.")
	defer h.shell("delete secret trial-ca")
	defer h.shell("instance=trial")
	defer h.shell("delete confmancluster trial")
	h.store.createTrial(h.restoring)
	h.shell("pod/trial-0 --timeout")
	h.shell("get configmap trial-server-ca")
	// The certificate has this name, but no IP address.
	address := strings.Replace(h.forwardTrialPort(), "127.0.0.1", "localhost", 1)
	h.check(contains(h.shell("curl ", "localhost:8443", address), backedUp))
	h.check(contains(h.shell("curl ", "localhost:8443", address, "checkout", "former"), `"status":404`))
	h.expectNeverPrinted(backedUp, allowedReaders...)
}

// forwardTrialPort runs the runbook's port-forward on a free port until the case ends, and returns its address.
func (h httpTeam) forwardTrialPort() string {
	arguments := h.store.runbook("port-forward")
	arguments[len(arguments)-1] = ":" + arguments[len(arguments)-1]
	forward := h.kubectlCommand(arguments...)
	printed, err := forward.StdoutPipe()
	h.check(err)
	h.check(forward.Start())
	h.Cleanup(func() {
		_ = forward.Process.Kill()
		_ = forward.Wait()
	})
	line, err := bufio.NewReader(printed).ReadString('\n')
	h.check(errors.Join(err, contains(line, "127.0.0.1:")))
	return forwardedAddress.FindString(line)
}

func restoreWithKeptCA(h httpTeam) {
	h.store.recreate(h.restoring)
	h.expectRestoredValue(allowedReaders...)
	h.renewStamps()
	h.publishValue(valuePrefix + "after-restore")
	h.awaitOutput(valuePrefix+"after-restore", allowedReaders...)
}

func restoreWithLostObjects(h httpTeam) {
	h.store.destroy()
	h.shell("delete secret demo-ca")
	h.kubectl("delete", "confignamespace", h.name)

	h.step("The CA comes from its copy, and the cluster is paused until the ConfigNamespace is back.")
	h.shell("create -f demo-ca.yaml")
	paused := maps.Clone(h.restoring)
	paused["paused"] = true
	h.store.applyManifest("ConfmanCluster", "demo", fields{"spec": paused})
	h.setViewers("checkout")
	h.store.applyManifest("ConfmanCluster", "demo", fields{"spec": h.restoring})
	h.await("the cluster is ready", h.store.object(), live.Ready)
	h.expectRestoredValue(allowedReaders...)
	h.renewStamps()
}

func restoreWithoutCA(h httpTeam) {
	h.store.destroy()
	h.shell("delete secret demo-ca")
	h.store.create("demo", h.restoring)
	h.renewStamps()
	h.expectRestoredValue(watchers...)

	h.step("The reader that loads the CA once needs a restart.")
	h.awaitOutput("unknown authority", loadsCAOnce)
	h.kubectl("delete", "pod", "checkout")
	h.startAllowedReaders()
	h.awaitOutput(backedUp, loadsCAOnce)
}

func withholdRestoredValues(h httpTeam) {
	h.recreateWithoutViewers(h.restoring, valuePrefix+"corrected")
	h.expectNeverPrinted(backedUp, allowedReaders...)
}

func startOverWithoutBackup(h httpTeam) {
	spec := maps.Clone(h.restoring)
	delete(spec, "restoreFrom")
	h.recreateWithoutViewers(spec, valuePrefix+"resubmitted")
	h.expectNeverPrinted("{}", watchers...)
}

func (h httpTeam) recreateWithoutViewers(spec fields, value string) {
	h.step("The readers lose their role first, and get it back once the new cluster has the right value.")
	h.setViewers()
	h.store.recreate(spec)
	h.awaitOutput(refused, loadsCAOnce)
	h.renewStamps()
	h.publishValue(value)
	h.setViewers("checkout")
	h.approveAsSecondAdmin(h.configNamespace(), "status", "governance", "digest")
	h.awaitOutput(value, allowedReaders...)
}

func (h httpTeam) renewStamps() {
	h.step("The revoked reader is refused even before an admin renews the stamp.")
	// Any answer ends this wait, because runCase reports a value.
	h.awaitOutput(refused+"|"+valuePrefix, revokedAtNode)
	id := h.store.id()
	h.await("the new cluster has seen the namespace", h.configNamespace(), func(namespace live.Object) error {
		isRefused := namespace.Condition("Ready")["reason"] == "InvalidStamp"
		return ensure(isRefused || clusterIDOf(namespace) == id, "it is %s", toJSON(namespace["status"]))
	})
	h.shell("get confignamespaces")
	h.shell("annotate confignamespace")
	h.await("the namespace is ready", h.configNamespace(), live.Ready)
}

// expectRestoredValue also logs the outage: from the last read of the lost value to each reader's first of the backup's.
func (h httpTeam) expectRestoredValue(readers ...reader) {
	h.step("The readers get the backup's value without a restart.")
	h.awaitOutput(backedUp, readers...)
	lastRead := h.since
	if reads := h.timesOf(h.lostValue, loadsCAOnce); len(reads) > 0 {
		lastRead = reads[len(reads)-1]
	}
	for _, r := range readers {
		h.Logf("Outage of %s: %.0f s", r.container, h.timesOf(backedUp, r)[0].Sub(lastRead).Seconds())
	}
}

// shell runs the runbook's line that contains `part` for this team, after replacing pairs of old and new text.
func (h httpTeam) shell(part string, replacements ...string) string {
	h.Helper()
	names := strings.NewReplacer(append(replacements, "/teams/shop", "/"+h.name, "shop", h.name)...)
	command := h.command("sh", "-ec", names.Replace(h.store.runbookLine(part)))
	command.Dir = h.folder
	command.Env = append(command.Env, "no_proxy=127.0.0.1,localhost")
	return h.run(command)
}

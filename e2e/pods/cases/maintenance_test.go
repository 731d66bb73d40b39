// A platform team's routine work on a cluster. Each case ends in a change that a pod reads.

package cases

import (
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"slices"
	"strings"
	"testing"
	"time"

	"confman.io/e2e/pods/live"
)

const evictions = 30

var (
	staleReader = reader{"checkout", "stale"}
	// Its reads succeed only while there is a quorum.
	linearizableReader = reader{"checkout", "linearizable"}
)

type platformTeam struct{ httpTeam }

func TestMaintenance(t *testing.T) {
	s := store{team: connect(t).newTeam(t, "config", 3)}
	s.installWithChart("cluster.admins={admin,bob}", "cluster.spec.identity.humans.include={user:*,user:admin}", "cluster.spec.storage.size=1Gi",
		"cluster.spec.tls.keepPlainHttp=true")
	s.await("the shared host is reported", s.object(), hasCondition("Spread", "False", "QuorumOnOneHost"))
	s.replaceAdmin()

	p := s.addReaders()
	p.runCase("rollout-restart", restartWithKubectl)
	p.runCase("memory-typo", mistypeMemory)
	p.runCase("cannot-grow", takeBackVolumeSize)
	p.runCase("stamp-keys", loseStampKeys)
	p.runCase("host-network", moveAdmissionToHost)
}

// This test needs no chart, so it also runs on a release.
func TestMaintenanceEvictions(t *testing.T) {
	newStore(t, 3).addReaders().runCase("evictions", evictInTurn)
}

func (s store) addReaders() platformTeam {
	p := platformTeam{s.addHTTPTeam()}
	p.publishValue(valuePrefix + "first")
	p.loadPrograms(s.T, "readers", build(s.T, "poller"))
	stale := p.poller("http://demo." + s.name + ".svc:8080")
	p.startPod("checkout", map[string][]string{
		"stale":        stale,
		"linearizable": {stale[0], stale[1] + "?consistency=linearizable", stale[2]},
	})
	p.awaitOutput(valuePrefix, staleReader, linearizableReader)
	return p
}

func (p platformTeam) runCase(name string, scenario func(platformTeam)) {
	p.Run(name, func(t *testing.T) {
		team, admins := *p.team, *p.store.team
		team.T, admins.T = t, t
		p.team, p.store.team, p.since = &team, &admins, time.Now()
		scenario(p)
		p.store.awaitReason("Serving")
		p.publishValue(valuePrefix + name)
		p.awaitOutput(valuePrefix+name, staleReader, linearizableReader)
	})
}

func (s store) helm(arguments ...string) *exec.Cmd {
	return s.command(tool(s.T, "helm4"), append(arguments, "--namespace=confman-system")...)
}

func (s store) upgrade(values ...string) *exec.Cmd {
	arguments := []string{"upgrade", "confman", "../../../charts/confman", "--reuse-values"}
	for _, value := range values {
		arguments = append(arguments, "--set="+value)
	}
	return s.helm(arguments...)
}

func (s store) expectFailure(command *exec.Cmd, part string) {
	s.Helper()
	printed, err := s.try(command)
	s.check(ensure(err != nil, "it succeeded"))
	s.check(contains(printed, part))
}

// awaitReason waits until `kubectl get` shows `reason` for the current spec, and returns the message.
func (s store) awaitReason(reason string) string {
	s.Helper()
	cluster := s.await("the cluster reports "+reason, s.object(), func(cluster live.Object) error {
		isCurrent := numberAt(cluster, "status", "observedGeneration") == numberAt(cluster, "metadata", "generation")
		isShown := textAt(cluster, "status", "summary", "reason") == reason
		return ensure(isCurrent && isShown, "Ready is %s", toJSON(cluster.Condition("Ready")))
	})
	return textAt(cluster.Condition("Ready"), "message")
}

func (s store) nodePods() []live.Object {
	pods, err := s.list(s.corePath("pods"), "app.kubernetes.io/instance=demo")
	s.check(err)
	return pods
}

// installWithChart has the chart create the cluster, which stays until the test ends.
func (s store) installWithChart(values ...string) {
	s.Cleanup(func() {
		s.run(s.upgrade("cluster=null"))
		s.kubectl("delete", "confmanclusters", "--all")
	})
	s.run(s.creatingUpgrade(values...))
	s.awaitReason("Serving")
}

func (s store) creatingUpgrade(values ...string) *exec.Cmd {
	return s.upgrade(append(values, "cluster.create=true", "cluster.createNamespace=false", "cluster.name=demo", "cluster.namespace="+s.name)...)
}

func (s store) replaceAdmin() {
	s.step("One upgrade replaces Bob, who is the only one who can approve that.")
	s.run(s.upgrade("cluster.admins={admin,platform}"))
	// A second upgrade while the edit waits must not take his rights either.
	s.run(s.upgrade())
	s.awaitReason("WaitingForReviews")
	review := fields{"reviewer": "bob", "decision": "Approve", "reviewedDigest": textAt(s.get(s.object()), "status", "governance", "digest")}
	s.run(s.reviewCommand("ConfmanCluster", "demo", review, "bob", "--context=bob"))
	s.awaitReason("Serving")
	eventually(s.T, "Bob has lost his rights", func() error {
		printed, _ := s.try(s.kubectlCommand("auth", "can-i", "get", "confmanclusters", "--context=bob"))
		return ensure(strings.HasPrefix(printed, "no"), "can-i says %s", printed)
	})
}

func (p platformTeam) expectNoFailedRead() {
	for _, r := range []reader{staleReader, linearizableReader} {
		reads := p.timesOf("", r)
		// The reader goes on, so the second look at its log may find more.
		values := p.timesOf(valuePrefix, r)
		failed := slices.DeleteFunc(slices.Clone(reads), func(at time.Time) bool { return slices.ContainsFunc(values, at.Equal) })
		p.Logf("%d of %d %s reads failed", len(failed), len(reads), r.container)
		if len(reads) == 0 || len(failed) > 0 {
			p.Errorf("%s reads failed at %v", r.container, failed)
		}
	}
}

func evictInTurn(p platformTeam) {
	s := p.store
	var longest time.Duration
	last := time.Now()
	for count := range evictions {
		pod := fmt.Sprint("demo-", count%3)
		eviction := fields{"apiVersion": "policy/v1", "kind": "Eviction", "metadata": fields{"name": pod}}
		for s.write(http.MethodPost, s.corePath("pods/"+pod+"/eviction"), eviction) != nil {
			s.check(ensure(time.Since(last) < patience, "the disruption budget does not allow evicting %s", pod))
			time.Sleep(100 * time.Millisecond)
		}
		longest, last = max(longest, time.Since(last)), time.Now()
	}
	eventually(p.T, "all nodes are ready", func() error { return allReady(s.nodePods(), 3) })
	p.Logf("%d evictions took %.0f s, and at most %.0f s each", evictions, time.Since(p.since).Seconds(), longest.Seconds())
	p.expectNoFailedRead()
}

func restartWithKubectl(p platformTeam) {
	before := toJSON(restartCountsOf(p.store.nodePods()))
	p.store.kubectl("rollout", "restart", "statefulset/demo")
	eventually(p.T, "every pod is replaced", func() error {
		pods := p.store.nodePods()
		for _, pod := range pods {
			if strings.Contains(before, uidOf(pod)) {
				return fmt.Errorf("%s is the same", nameOf(pod))
			}
		}
		return allReady(pods, 3)
	})
	p.expectNoFailedRead()
}

func mistypeMemory(p platformTeam) {
	s := p.store
	s.run(s.upgrade("cluster.spec.resources.limits.memory=512m"))
	s.check(contains(s.awaitReason("NodesCannotStart"), "write a size such as 512Mi"))
	s.run(s.upgrade("cluster.spec.resources.limits.memory=512Mi"))
}

func takeBackVolumeSize(p platformTeam) {
	s := p.store
	s.run(s.upgrade("cluster.spec.storage.size=500Gi"))
	s.check(contains(s.awaitReason("VolumesCannotGrow"), "set the size back"))

	s.step("A lost quorum outranks the volumes.")
	host := textAt(s.nodePods()[0], "spec", "nodeName")
	s.kubectl("cordon", host)
	s.Cleanup(func() { s.kubectl("uncordon", host) })
	s.kubectl("delete", "pod", "demo-1", "demo-2")
	s.awaitReason("NoQuorum")
	s.kubectl("uncordon", host)

	s.expectFailure(s.upgrade("cluster.spec.storage.size=512Mi"), "volumes cannot shrink")
	s.run(s.upgrade("cluster.spec.storage.size=1Gi"))
	s.awaitReason("Serving")
	s.check(contains(toJSON(s.get("/apis/apps/v1/namespaces/"+s.name+"/statefulsets/demo").At("spec", "volumeClaimTemplates")), `"1Gi"`))
}

func loseStampKeys(p platformTeam) {
	s, folder := p.store, p.TempDir()
	runSteps := func(heading string) {
		command := s.command("sh", "-ec", shellBlockUnder(p.T, "../../../docs/operations/failover.md", heading))
		command.Dir = folder
		s.run(command)
	}
	runSteps("### Backing up the stamp keys")
	s.kubectl("-n", "confman-system", "delete", "secret", "confman-stamp-keys")
	s.kubectl("-n", "confman-system", "rollout", "restart", "deployment/confman-admission")
	s.check(contains(s.awaitReason("StampKeysNotTrusted"), "failover.md#lost-stamp-keys"))
	s.expectFailure(s.helm("test", "confman", "--logs"), "StampKeysNotTrusted")

	runSteps("### Lost stamp keys")
	s.run(s.helm("test", "confman"))
}

func moveAdmissionToHost(p platformTeam) {
	s := p.store
	values := []string{"admission.hostNetwork=true", "admission.port=9443", "admission.observePort=9081", "admission.replicas=1"}
	s.expectFailure(s.upgrade(values...), "enforce=privileged")
	s.kubectl("label", "namespace", "confman-system", "--overwrite", "pod-security.kubernetes.io/enforce=privileged")
	s.run(s.upgrade(values...))
	s.kubectl("-n", "confman-system", "rollout", "status", "deployment/confman-admission", "--timeout=3m")
	s.run(s.helm("test", "confman"))
}

// shellBlockUnder returns the first block of shell commands after `heading` in a page of the manual.
func shellBlockUnder(t *testing.T, path, heading string) string {
	page, err := os.ReadFile(path)
	live.Check(t, err)
	_, section, _ := strings.Cut(string(page), heading+"\n")
	_, rest, _ := strings.Cut(section, "```sh\n")
	block, _, _ := strings.Cut(rest, "```")
	live.Check(t, ensure(block != "", "%s has no commands under %s", path, heading))
	return block
}

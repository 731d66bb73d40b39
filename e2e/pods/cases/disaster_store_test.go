// A ConfmanCluster that one test may destroy, and what its root admins do with it.

package cases

import (
	"maps"
	"net/http"
	"os"
	"regexp"
	"strconv"
	"strings"
	"sync"
	"testing"

	"confman.io/e2e/pods/live"
)

const recoveryPage = "../../../docs/operations/backup-and-recovery.md"

var (
	backupLocation = fields{"url": "file:///backups", "claimName": "backups"}
	runbookCommand = regexp.MustCompile(`(?m)^(kubectl|curl) [^#\n]*`)
	auditEventID   = regexp.MustCompile(`evt_(\d+)_`)
	generatedKey   = regexp.MustCompile(`(?m)^key:\s*(\S+)`)
	generatedHash  = regexp.MustCompile(`(?m)^file:\s*(\S+)`)
)

// store is the ConfmanCluster `demo`, as in the manual, in a Kubernetes namespace of its own.
type store struct {
	*team
	apiKey string
	// Any run of `recover` may edit the ConfmanCluster, which has one pending change at a time.
	edits *sync.Mutex
}

// newStore makes the test parallel, so tests that expect only one ConfmanCluster finish before it creates another.
func newStore(t *testing.T, nodes int) store {
	c := connect(t)
	c.loadImage(t, nginx.image)
	tool(t, "helm4")
	t.Parallel()
	s := store{team: c.newTeam(t, "config", nodes), edits: new(sync.Mutex)}
	s.kubectl("create", "rolebinding", "confman-operator", "--clusterrole=confman-cluster-host",
		"--serviceaccount=confman-system:confman-operator")
	generated := live.Output(t, s.command("confman-node", "keys", "generate", "--environment=demo"))
	s.apiKey = generatedKey.FindStringSubmatch(generated)[1]
	s.kubectl("create", "secret", "generic", "demo-api-keys", "--from-literal=reader="+generatedHash.FindStringSubmatch(generated)[1])
	t.Cleanup(func() {
		if t.Failed() {
			_, _ = s.try(s.kubectlCommand("get", "confmanclusters", "--output=yaml"))
			_, _ = s.try(s.kubectlCommand("logs", "demo-0", "--all-containers", "--tail=20"))
		}
		s.kubectl("delete", "confmanclusters", "--all")
	})
	sample := s.get("/apis/confman.io/v1alpha1/namespaces/confman-demo/confmanclusters/demo")
	spec := fields{"replicas": nodes, "rootAdmins": []string{"user:admin", "user:platform", "key:reader"}}
	for _, field := range []string{"image", "identity", "storage", "resources", "auth"} {
		spec[field] = sample.At("spec", field)
	}
	// Some readers use plain HTTP. A release's CRD requires the mode.
	spec["tls"] = fields{"mode": "managed", "keepPlainHttp": true}
	s.create("demo", spec)
	return s
}

func clusterIDOf(object live.Object) string { return textAt(object, "status", "clusterId") }

func (s store) object() string { return s.confmanPath("confmanclusters/demo") }

func (s store) id() string { return clusterIDOf(s.get(s.object())) }

func (s store) spec() fields { return s.get(s.object())["spec"].(fields) }

func (s store) restoringSpec() fields {
	spec := s.spec()
	spec["restoreFrom"] = fields{"source": backupLocation}
	return spec
}

func (s store) create(name string, spec fields) {
	s.check(s.write(http.MethodPost, s.confmanPath("confmanclusters"), fields{
		"apiVersion": "confman.io/v1alpha1", "kind": "ConfmanCluster", "metadata": fields{"name": name}, "spec": spec,
	}))
	s.await("the cluster is ready", s.confmanPath("confmanclusters/"+name), live.Ready)
}

// rewindingSpec returns a spec that restores the cluster as it is now, and so loses whatever follows.
func (s store) rewindingSpec() fields {
	last := 0
	for _, event := range auditEventID.FindAllStringSubmatch(s.kubectl("confman", "audit", "/", "--output=json"), -1) {
		index, err := strconv.Atoi(event[1])
		s.check(err)
		last = max(last, index)
	}
	spec := s.spec()
	spec["restoreFrom"] = fields{"source": backupLocation, "clusterId": s.id(), "atIndex": last}
	return spec
}

func (s store) backUp() {
	s.step("Backups are scheduled, and the first follows at once.")
	s.check(s.write(http.MethodPost, s.corePath("persistentvolumeclaims"), fields{
		"metadata": fields{"name": "backups"},
		"spec":     fields{"accessModes": []string{"ReadWriteMany"}, "resources": fields{"requests": fields{"storage": "1Gi"}}},
	}))
	s.check(s.write(http.MethodPatch, s.object(), fields{"spec": fields{"backup": fields{"destination": backupLocation}}}))
	s.await("a backup is taken", s.object(), hasCondition("BackupSucceeded", "True", "Taken"))
	s.await("the cluster is ready", s.object(), live.Ready)
}

func (s store) createTrial(restoring fields) {
	spec := maps.Clone(restoring)
	spec["replicas"] = 1
	delete(spec, "backup")
	delete(spec, "tls")
	s.create("trial", spec)
}

func (s store) destroy() {
	s.step("The cluster is deleted with its volumes.")
	s.kubectl(s.runbook("delete confmancluster demo")...)
	s.kubectl(s.runbook("instance=demo")...)
}

func (s store) recreate(spec fields) {
	s.destroy()
	s.step("It is created again under its name.")
	s.create("demo", spec)
}

func (s store) renewDelegations() {
	s.kubectl(s.runbook("confmancluster demo confman.io/governance-stamp")...)
	s.await("the delegation awaits approval", s.object(), func(object live.Object) error {
		return ensure(object.At("status", "governance") != nil, "nothing is pending")
	})
	s.asSecondAdmin("confman", "approve", "confmancluster/demo")
}

// runbook returns the arguments of the manual's first kubectl command that contains `part`, for this cluster.
func (s store) runbook(part string) []string {
	s.Helper()
	return strings.Fields(s.runbookLine(part))[1:]
}

// runbookLine returns the manual's first command line that contains `part`, for this cluster.
func (s store) runbookLine(part string) string {
	s.Helper()
	page, err := os.ReadFile(recoveryPage)
	s.check(err)
	for _, command := range runbookCommand.FindAllString(strings.ReplaceAll(string(page), "\\\n", ""), -1) {
		if strings.Contains(command, part) {
			return strings.Replace(command, "-n config ", "-n "+s.name+" ", 1)
		}
	}
	s.Fatalf("No command in %s contains %q", recoveryPage, part)
	return ""
}

func (s store) runAlone(arguments []string) {
	s.Helper()
	s.edits.Lock()
	defer s.edits.Unlock()
	s.kubectl(arguments...)
}

func (s store) approveAlone(arguments []string) {
	s.Helper()
	s.edits.Lock()
	defer s.edits.Unlock()
	s.asSecondAdmin(arguments...)
}

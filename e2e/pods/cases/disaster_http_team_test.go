// A team whose pods read with ServiceAccount tokens, and what those pods print.

package cases

import (
	"errors"
	"net/http"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"time"

	"confman.io/e2e/pods/live"
)

const (
	// Every value starts with this, and no error contains it.
	valuePrefix = "value-"
	backedUp    = valuePrefix + "in-backup"
	// What a reader without a role gets.
	refused   = `\b404\b`
	tokenFile = "/var/run/confman/token"
	caFile    = "/var/run/confman/ca.crt"
	// The entry `key` of the Secret that has the pod's name, if there is one.
	keyFile = "/var/run/confman/key"
)

// reader is a container that never restarts. Its pod is named after its ServiceAccount.
type reader struct{ pod, container string }

var (
	watchers       = []reader{{"checkout", "go"}, {"checkout", "python"}, {"checkout", "javascript"}}
	loadsCAOnce    = reader{"checkout", "poller"}
	allowedReaders = append([]reader{loadsCAOnce}, watchers...)
	// It asks the restoring node over plain HTTP, so neither readiness nor a new CA can hide an answer.
	revokedAtNode  = reader{"former", "first-node"}
	revokedReaders = []reader{revokedAtNode, {"former", "service"}}
)

type httpTeam struct {
	*team
	store store
	// Where the runbook's commands keep their files.
	folder string
	// The spec of a ConfmanCluster that restores the backup.
	restoring fields
	// The value that the readers had when the current case began, and that time.
	lostValue string
	since     time.Time
}

func (s store) addHTTPTeam() httpTeam {
	h := httpTeam{team: s.newTeam(s.T, "readers", 0), store: s, folder: s.TempDir()}
	delegation := fields{"kubernetesNamespace": h.name, "paths": []string{"/" + h.name}}
	s.check(s.write(http.MethodPatch, s.object(), fields{"spec": fields{"delegations": []fields{delegation}}}))
	s.approveAsSecondAdmin(s.object(), "status", "governance", "digest")
	h.kubectl("create", "serviceaccount", "checkout")
	h.kubectl("create", "serviceaccount", "former")
	h.setViewers("checkout", "former")
	h.await("the namespace is ready", h.configNamespace(), live.Ready)
	return h
}

// applyManifest applies one of Confman's resources, whose spec or status is in `manifest`.
func (t *team) applyManifest(kind, name string, manifest fields, flags ...string) {
	t.Helper()
	t.run(t.applyCommand(kind, name, manifest, flags...))
}

func (t *team) applyCommand(kind, name string, manifest fields, flags ...string) *exec.Cmd {
	manifest["apiVersion"], manifest["kind"], manifest["metadata"] = "confman.io/v1alpha1", kind, fields{"name": name}
	command := t.kubectlCommand(append([]string{"apply", "--filename=-"}, flags...)...)
	command.Stdin = strings.NewReader(toJSON(manifest))
	return command
}

// reviewCommand applies `review` as the manual says. The flag `login` chooses who runs it.
func (t *team) reviewCommand(kind, name string, review fields, fieldManager, login string) *exec.Cmd {
	return t.applyCommand(kind, name, fields{"status": fields{"reviews": []fields{review}}},
		"--server-side", "--subresource=status", "--field-manager="+fieldManager, "--force-conflicts", login)
}

func (t *team) approveAsSecondAdmin(path string, digestField ...string) {
	t.Helper()
	object := t.await("a change awaits approval", path, func(object live.Object) error {
		return ensure(textAt(object, digestField...) != "", "the status is %s", toJSON(object["status"]))
	})
	review := fields{"reviewer": "platform", "decision": "Approve", "reviewedDigest": textAt(object, digestField...)}
	t.run(t.reviewCommand(textAt(object, "kind"), nameOf(object), review, "platform", "--context=platform"))
}

func (h httpTeam) setViewers(accounts ...string) {
	viewers := []string{}
	for _, account := range accounts {
		viewers = append(viewers, "serviceaccount:"+h.name+"/"+account)
	}
	h.applyManifest("ConfigNamespace", h.name, fields{"spec": fields{
		"clusterRef": fields{"name": "demo", "namespace": h.store.name},
		"path":       "/" + h.name,
		"roles":      fields{"viewer": viewers},
	}})
}

func (h httpTeam) publishValue(value string) {
	h.applyManifest("PublishRequest", value, fields{"spec": fields{
		"namespaceRef": fields{"name": h.name}, "key": "greeting", "operation": "Put", "value": value,
	}})
	request := h.confmanPath("publishrequests/" + value)
	h.approveAsSecondAdmin(request, "status", "digest")
	h.await("the value is published", request, live.InState("Published"))
}

// askPython evaluates an expression in this machine's Python.
func (h httpTeam) askPython(expression string) string {
	return live.Output(h.T, exec.Command("python3", "-c", "import _ssl, binascii, os, sys; print("+expression+")"))
}

// loadReaderImage loads the watchers with this machine's interpreters. Pods mount Python's standard library.
func (h httpTeam) loadReaderImage() {
	examples, err := filepath.Abs("../../../docs/examples")
	h.check(err)
	programs := []string{
		build(h.T, "poller"), build(h.T, "../../../docs/examples/watch.go"),
		examples + "/watch.py", h.askPython("sys.executable"),
		examples + "/watch.mjs", live.Output(h.T, exec.Command("node", "--print", "process.execPath")),
	}
	// Unless these modules are built in, they link to libraries of their own.
	for _, module := range []string{"_ssl", "binascii"} {
		programs = append(programs, h.askPython("getattr("+module+", '__file__', sys.executable)"))
	}
	h.loadPrograms(h.T, "readers", programs...)
}

func (h httpTeam) serviceURL() string { return "https://demo." + h.store.name + ".svc:8443" }

func (h httpTeam) poller(server string) []string {
	return []string{"/poller", server + "/api/v1/config/" + h.name + "/greeting", tokenFile}
}

func (h httpTeam) startReaders() {
	h.loadReaderImage()
	h.startAllowedReaders()
	h.startPod("former", map[string][]string{
		"service":    h.poller(h.serviceURL()),
		"first-node": h.poller("http://demo-0.demo-peers." + h.store.name + ".svc:8080"),
	})
}

func (h httpTeam) startAllowedReaders() {
	watcher := func(command ...string) []string { return append(command, "/"+h.name, "/values.json") }
	h.startPod("checkout", map[string][]string{
		"go":         watcher("/watch"),
		"python":     watcher("/python3", "/watch.py"),
		"javascript": watcher("/node", "/watch.mjs"),
		"poller":     h.poller(h.serviceURL()),
	})
}

func (h httpTeam) startPod(account string, commands map[string][]string) {
	library := h.askPython("os.path.dirname(os.__file__)")
	environment := []fields{
		{"name": "SSL_CERT_FILE", "value": caFile},
		{"name": "CONFMAN_URL", "value": h.serviceURL()},
		{"name": "CONFMAN_TOKEN_FILE", "value": tokenFile},
		{"name": "CONFMAN_CA_FILE", "value": caFile},
		{"name": "PYTHONPATH", "value": "/python:/python/lib-dynload"},
	}
	mounts := []fields{
		{"name": "confman", "mountPath": filepath.Dir(tokenFile)},
		{"name": "python", "mountPath": "/python", "readOnly": true},
	}
	var containers []fields
	for name, command := range commands {
		containers = append(containers, fields{
			"name": name, "image": "localhost/readers:1", "command": command, "env": environment, "volumeMounts": mounts,
			// Without a request, a busy machine starves the readers until their TLS handshakes time out.
			"resources": fields{"requests": fields{"cpu": "50m"}},
		})
	}
	credentials := []fields{
		{"serviceAccountToken": fields{"audience": "confman", "path": "token"}},
		{"configMap": fields{"name": "confman.io-server-ca"}},
		{"secret": fields{"name": account, "optional": true}},
	}
	h.check(h.write(http.MethodPost, h.corePath("pods"), fields{"metadata": fields{"name": account}, "spec": fields{
		"serviceAccountName": account, "restartPolicy": "Never", "terminationGracePeriodSeconds": 1,
		"containers": containers,
		"volumes": []fields{
			{"name": "confman", "projected": fields{"sources": credentials}},
			{"name": "python", "hostPath": fields{"path": library}},
		},
	}}))
}

func (h httpTeam) output(r reader, query string) (string, error) {
	_, log, err := h.send(http.MethodGet, h.corePath("pods/"+r.pod+"/log?container="+r.container+"&"+query), nil)
	return string(log), err
}

// lastResult returns a poller's last line, or the last view of a watcher, which keeps it after an error.
func (h httpTeam) lastResult(r reader) (string, error) {
	if !slices.Contains(watchers, r) {
		return h.output(r, "tailLines=1")
	}
	log, err := h.output(r, "")
	for _, line := range slices.Backward(strings.Split(log, "\n")) {
		if strings.HasPrefix(line, "{") {
			return line, err
		}
	}
	return log, err
}

// awaitOutput waits until the last result of each reader matches `pattern`.
func (h httpTeam) awaitOutput(pattern string, readers ...reader) {
	h.Helper()
	expected := regexp.MustCompile(pattern)
	eventually(h.T, "the readers print "+pattern, func() (problems error) {
		for _, r := range readers {
			line, err := h.lastResult(r)
			problems = errors.Join(problems, err, ensure(expected.MatchString(line), "%s prints %q", r.container, line))
		}
		return problems
	})
}

// timesOf returns when a reader has printed `part` during the current case.
func (h httpTeam) timesOf(part string, r reader) (times []time.Time) {
	log, err := h.output(r, "timestamps=true")
	h.check(err)
	for line := range strings.Lines(log) {
		timestamp, printed, _ := strings.Cut(line, " ")
		at, err := time.Parse(time.RFC3339Nano, timestamp)
		h.check(err)
		if at.After(h.since) && strings.Contains(printed, part) {
			times = append(times, at)
		}
	}
	return times
}

func (h httpTeam) expectNeverPrinted(part string, readers ...reader) {
	for _, r := range readers {
		found, lines := len(h.timesOf(part, r)), len(h.timesOf("", r))
		h.Logf("%s/%s printed %q in %d of %d lines", r.pod, r.container, part, found, lines)
		if found > 0 {
			h.Errorf("%s/%s got a value that it must not get", r.pod, r.container)
		}
	}
}

// Deploys the chart testdata/twin, waits until its objects are in a given state, and writes them to a file.

package cases

import (
	"bytes"
	"compress/gzip"
	"encoding/base64"
	"errors"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"confman.io/e2e/pods/live"
)

type recorder struct {
	twin
	store  store
	values fields
}

func (s store) newRecorder(t *testing.T, deployer string) *recorder {
	return s.install(s.newTeam(t, "team", 2), deployer)
}

func (s store) install(t *team, deployer string) *recorder {
	admins := *s.team
	admins.T = t.T
	s.team = &admins
	r := &recorder{twin: twin{team: t, deployer: deployers[deployer](t, "twin")}, store: s}
	r.change(fields{"replicas": t.replicas})
	r.awaitPods()
	return r
}

func (r *recorder) adopt(flags ...string) {
	r.onboard("web", "10s", append(flags, "--adopt", "--confman="+r.store.name+"/demo")...)
	r.awaitIdle()
}

func (r *recorder) change(values fields) {
	r.values = merged(r.values, values)
	r.deploy(r.values)
}

func (r *recorder) fileWith(before, after string) string {
	return strings.Replace(textAt(r.files(), "nginx.conf"), before, after, 1)
}

func (r *recorder) awaitServed(answer string) {
	r.Helper()
	eventually(r.T, "all pods serve "+answer, func() error {
		return errors.Join(allReady(r.pods(), r.replicas), r.allServe(answer))
	})
}

// teamObjects has a team's objects as the API server returns them, with their managed fields.
type teamObjects []live.Object

type expectation func(teamObjects) error

func (r *recorder) record(name string, expectations ...expectation) {
	r.Helper()
	objects := r.awaitState("the state is "+name, append(expectations, hasConfigMap("-adoption"))...)
	var compressed bytes.Buffer
	writer := gzip.NewWriter(&compressed)
	_, err := io.WriteString(writer, toJSON(objects))
	r.check(errors.Join(err, writer.Close()))

	node := filepath.Join(os.Getenv("CONFMAN_RELEASED"), "confman-node")
	_, version, _ := strings.Cut(live.Output(r.T, r.command(node, "--version")), " ")
	folder := filepath.Join("../../testdata", version, "deploys")
	r.check(os.MkdirAll(folder, 0o755))
	r.check(os.WriteFile(filepath.Join(folder, name+".json.gz"), compressed.Bytes(), 0o644))
	r.step("Recorded " + name)
}

func (r *recorder) awaitState(what string, expectations ...expectation) (objects teamObjects) {
	r.Helper()
	eventually(r.T, what, func() (problems error) {
		objects = r.listObjects()
		for _, expect := range expectations {
			problems = errors.Join(problems, expect(objects))
		}
		return problems
	})
	return objects
}

// listObjects reads all kinds at one revision of etcd, so that they existed together.
func (r *recorder) listObjects() (objects teamObjects) {
	apps := "/apis/apps/v1/namespaces/" + r.name
	revision := ""
	for _, path := range []string{
		r.corePath("configmaps?fieldSelector=metadata.name!=kube-root-ca.crt"),
		r.confmanPath("confignamespaces?"),
		apps + "/deployments?",
		apps + "/replicasets?",
		r.corePath("pods?labelSelector=app=web"),
		"/api/v1/namespaces?fieldSelector=metadata.name=" + r.name,
	} {
		list := r.get(path + revision)
		revision = "&resourceVersionMatch=Exact&resourceVersion=" + textAt(list, "metadata", "resourceVersion")
		for _, object := range objectsAt(list, "items") {
			object["apiVersion"], object["kind"] = list["apiVersion"], strings.TrimSuffix(textAt(list, "kind"), "List")
			objects = append(objects, object)
		}
	}
	return objects
}

// join concatenates one field of all objects of a kind, as JSON.
func (objects teamObjects) join(kind string, path ...string) (text string) {
	for _, object := range objects {
		if object["kind"] == kind {
			text += toJSON(object.At(path...))
		}
	}
	return text
}

func (objects teamObjects) annotation(name string) string {
	for _, object := range objects {
		if nameOf(object) == "web-files" {
			return textAt(object, "metadata", "annotations", name)
		}
	}
	return ""
}

// reports expects this state in `status.deploys`. The empty one means that no deploy is listed.
func reports(state string) expectation {
	return func(objects teamObjects) error {
		var deploy live.Object
		for _, object := range objects {
			if listed := objectsAt(object, "status", "deploys"); len(listed) > 0 {
				deploy = listed[0]
			}
		}
		return ensure(textAt(deploy, "state") == state, "the deploy is %s", toJSON(deploy))
	}
}

// stores expects a part of the JSON in the annotation confman.io/deploys.
func stores(part string) expectation {
	return func(objects teamObjects) error {
		encoded := strings.NewReader(objects.annotation("confman.io/deploys"))
		reader, err := gzip.NewReader(base64.NewDecoder(base64.StdEncoding, encoded))
		if err != nil {
			return err
		}
		decoded, err := io.ReadAll(reader)
		return errors.Join(err, contains(string(decoded), part))
	}
}

func hasAnnotation(name string) expectation {
	return func(objects teamObjects) error { return ensure(objects.annotation(name) != "", "%s is missing", name) }
}

func hasConfigMap(suffix string) expectation {
	return func(objects teamObjects) error {
		return contains(objects.join("ConfigMap", "metadata", "name"), "web-files"+suffix)
	}
}

func mounts(suffix string) expectation {
	return func(objects teamObjects) error {
		return contains(objects.join("Pod", "spec", "volumes"), "web-files"+suffix)
	}
}

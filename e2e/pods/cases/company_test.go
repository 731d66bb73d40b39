// A department with twenty services, its people, and its applications.

package cases

import (
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"

	"confman.io/e2e/pods/live"
)

const (
	oldCollector = "collector-1:4317"
	// The department's default, which every service inherits.
	defaultTimeout = "timeout-30s"
)

var (
	departmentAdmin = []string{"--as=cleo", "--as-group=admins"}
	deputyAdmin     = []string{"--as=dan", "--as-group=admins"}
	// Nobody binds a Kubernetes role to these three.
	auditor    = []string{"--as=erin"}
	contractor = []string{"--as=carl"}
	newTeam    = []string{"--as=fay", "--as-group=finders"}

	cartApp   = reader{"shop", "cart"}
	searchApp = reader{"shop", "search"}
	legacyApp = reader{"shop", "legacy"}
)

// department has a path and a Kubernetes namespace of its own, on a cluster with the chart's defaults.
type department struct {
	httpTeam
	services []string
}

func newDepartment(t *testing.T) department {
	s := store{team: connect(t).newTeam(t, "config", 3)}
	s.installWithChart("cluster.admins={admin,platform}", "cluster.spec.identity.humans.include={user:*,user:admin}", "cluster.spec.storage.size=1Gi")
	d := department{httpTeam{team: s.newTeam(t, "shop", 0), store: s}, []string{"cart", "search", "legacy"}}
	for len(d.services) < 20 {
		d.services = append(d.services, fmt.Sprint("service-", len(d.services)))
	}

	d.step("The root admins give the department its path and the documented rights.")
	delegation := fields{"kubernetesNamespace": d.name, "paths": []string{d.pathOf("")}}
	s.check(s.write(http.MethodPatch, s.object(), fields{"spec": fields{"delegations": []fields{delegation}}}))
	s.approveAsSecondAdmin(s.object(), "status", "governance", "digest")
	for role, subjects := range map[string]string{
		"confman-edit":      "--group=devs --group=leads --group=admins",
		"confman-reviewer":  "--group=leads --group=admins",
		"confman-governor":  "--group=admins",
		"confman-projector": "--serviceaccount=confman-system:confman-operator",
	} {
		d.kubectl(append([]string{"create", "rolebinding", role, "--clusterrole=" + role}, strings.Fields(subjects)...)...)
	}
	d.kubectl("create", "serviceaccount", "shop")
	d.applyAll(nil, d.namespaceManifest(d.name, "", fields{
		"roles":    fields{"admin": []string{"group:admins"}, "publisher": []string{"group:leads"}, "editor": []string{"group:devs"}, "viewer": []string{"user:erin"}},
		"workflow": fields{"defaultUndoWindow": "1h"},
	}))
	d.awaitReady("confignamespaces", 1)

	d.declareServices()
	d.loadPrograms(t, "readers", build(t, "poller"))
	d.startPod("shop", map[string][]string{
		"cart": d.reading("cart", tokenFile), "search": d.reading("search", tokenFile), "legacy": d.reading("legacy/prod", tokenFile),
	})
	d.awaitOutput(oldCollector+".*"+defaultTimeout, cartApp, searchApp, legacyApp)
	return d
}

func (d department) declareServices() {
	d.step("Its admins declare the services, and its developers their values.")
	application := fields{"viewer": []string{"serviceaccount:" + d.name + "/shop"}}
	projected := func(name string) fields {
		return fields{"roles": application, "projections": []fields{{"configMapName": name, "format": "json"}}}
	}
	namespaces := []fields{d.namespaceManifest("legacy-prod", "legacy/prod", projected("legacy-prod"))}
	for _, service := range d.services {
		namespaces = append(namespaces, d.namespaceManifest(service, service, projected(service)))
	}
	d.applyAll(departmentAdmin, namespaces...)
	d.awaitReady("confignamespaces", len(namespaces)+1)

	d.applyAll(editor, setManifest(d.name, fields{"timeout": defaultTimeout}))
	d.awaitPending(1)
	d.inTerminal(reviewer, "confman", "approve", "-l", "team=shop")
	d.applyCollector(oldCollector)
	d.inTerminal(reviewer, "confman", "approve", "-l", "team=shop")
	d.awaitReady("configsets", len(d.services)+1)
}

func (d department) pathOf(service string) string {
	return strings.TrimSuffix("/"+d.name+"/"+service, "/")
}

// reading returns the command of an application that prints all values of `service`.
func (d department) reading(service, credentialFile string) []string {
	return []string{"/poller", d.serviceURL() + "/api/v1/effective" + d.pathOf(service), credentialFile}
}

func (d department) namespaceManifest(name, service string, spec fields) fields {
	spec["clusterRef"], spec["path"] = fields{"name": "demo", "namespace": d.store.name}, d.pathOf(service)
	return fields{"apiVersion": "confman.io/v1alpha1", "kind": "ConfigNamespace", "metadata": fields{"name": name}, "spec": spec}
}

func setManifest(name string, values fields) fields {
	return fields{
		"apiVersion": "confman.io/v1alpha1", "kind": "ConfigSet",
		"metadata": fields{"name": name, "labels": fields{"team": "shop"}},
		"spec":     fields{"namespaceRef": fields{"name": name}, "values": values},
	}
}

// applyAll applies the manifests with one command.
func (d department) applyAll(person []string, manifests ...fields) {
	d.Helper()
	command := d.kubectlCommand(slices.Concat([]string{"apply", "--filename=-"}, person)...)
	command.Stdin = strings.NewReader(toJSON(fields{"apiVersion": "v1", "kind": "List", "items": manifests}))
	d.run(command)
}

// applyCollector proposes the same address for every service.
func (d department) applyCollector(address string) {
	var sets []fields
	for _, service := range d.services {
		sets = append(sets, setManifest(service, fields{"collector": address}))
	}
	d.applyAll(editor, sets...)
	d.awaitPending(len(sets))
}

func (d department) awaitPending(count int) {
	d.Helper()
	d.await("the requests are open", d.confmanPath("publishrequests"), func(list live.Object) error {
		pending := slices.DeleteFunc(objectsAt(list, "items"), func(request live.Object) bool {
			return request.At("status", "state") != "PendingReview"
		})
		return ensure(len(pending) == count, "%d of %d are pending review", len(pending), count)
	})
}

func (d department) awaitReady(resource string, count int) {
	d.Helper()
	d.await("all "+resource+" are ready", d.confmanPath(resource), func(list live.Object) error {
		objects := objectsAt(list, "items")
		problems := ensure(len(objects) == count, "there are %d, not %d", len(objects), count)
		for _, object := range objects {
			problems = errors.Join(problems, live.Ready(object))
		}
		return problems
	})
}

// editNamespace has one admin edit a service's ConfigNamespace, and the other approve that.
func (d department) editNamespace(service string, spec fields) {
	d.Helper()
	object := d.confmanPath("confignamespaces/" + service)
	d.as(departmentAdmin, "patch", "confignamespace", service, "--type=merge", "--patch", toJSON(fields{"spec": spec}))
	d.await("the edit awaits approval", object, hasCondition("GovernancePending", "True", "WaitingForReviews"))
	d.inTerminal(deputyAdmin, "confman", "approve", "namespace/"+service)
	d.await("the edit is in effect", object, live.Ready)
}

// confman runs the plugin as `person`, who need not have any right in the department's Kubernetes namespace.
func (d department) confman(person []string, arguments ...string) (string, error) {
	d.Helper()
	return d.try(d.command("kubectl", slices.Concat([]string{"confman", "--confman=" + d.store.name + "/demo"}, arguments, person)...))
}

// awaitAnswer returns what the plugin prints once that has `part`. Access to the nodes takes a moment to arrive.
func (d department) awaitAnswer(person []string, part string, arguments ...string) (printed string) {
	d.Helper()
	eventually(d.T, "the answer has "+part, func() (err error) {
		printed, err = d.confman(person, arguments...)
		return errors.Join(err, contains(printed, part))
	})
	return printed
}

func (d department) cannotRead(person []string, service string) error {
	printed, err := d.confman(person, "get", d.pathOf(service))
	return ensure(err != nil && !strings.Contains(printed, "collector-"), "%s reads %s", person, printed)
}

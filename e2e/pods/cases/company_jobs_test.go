// Jobs that span a company's services. Each is done with Kubernetes logins alone, by people with only the documented rights.

package cases

import (
	"encoding/csv"
	"errors"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"confman.io/e2e/pods/live"
)

const newCollector = "collector-2:4317"

var (
	requestID = regexp.MustCompile(`\bpr-\d+\b`)
	apiKey    = regexp.MustCompile(`\bconfman_prod_\w+`)
)

// The jobs build on each other.
func TestMaintenanceOfCompany(t *testing.T) {
	d := newDepartment(t)
	d.reviewAllServices()
	d.hireContractor()
	d.listExceptions()
	d.issueAndRevokeKey()
	d.handOverService()
	d.decommissionService()
}

func (d department) reviewAllServices() {
	d.step("One command reviews the same change in twenty services.")
	d.applyCollector(newCollector)
	printed := d.inTerminal(reviewer, "confman", "approve", "-l", "team=shop")

	// The change of `legacy` also reaches its child, so it is shown by itself.
	d.check(errors.Join(contains(printed, "in 19 requests"), ensure(strings.Count(printed, newCollector) == 2, "a diff is repeated")))
	d.awaitOutput(newCollector, cartApp, searchApp, legacyApp)
	for _, service := range d.services {
		d.await("the ConfigMap has the change", d.corePath("configmaps/"+service), func(configMap live.Object) error {
			return contains(contentOf(configMap), newCollector)
		})
	}
}

func (d department) hireContractor() {
	d.step("One grant gives a contractor one service, and ends while the operator is away.")
	until := time.Now().Add(time.Minute).Truncate(time.Second)
	d.editNamespace("cart", fields{"temporaryRoles": []fields{{"role": "viewer", "subject": "user:carl", "until": until.UTC()}}})

	d.awaitAnswer(contractor, newCollector, "get", d.pathOf("cart"))
	d.check(d.cannotRead(contractor, "search"))
	for _, resource := range []string{"configsets", "publishrequests", "configmaps"} {
		d.store.expectFailure(d.kubectlCommand(append([]string{"get", resource}, contractor...)...), "Forbidden")
	}

	resume := d.stopOperator(d.T)
	time.Sleep(time.Until(until))
	d.check(d.cannotRead(contractor, "cart"))
	resume()
	d.await("the ended grant harms nothing", d.confmanPath("confignamespaces/cart"), live.Ready)
	d.check(d.cannotRead(contractor, "cart"))
}

func (d department) listExceptions() {
	d.step("One command lists what applications got without a second person.")
	d.applyAll(editor, setManifest(d.name, fields{"timeout": "timeout-1s"}))
	request := filepath.Base(d.approve())
	d.awaitOutput("timeout-1s", cartApp)
	d.inTerminal(reviewer, "confman", "undo", request)
	d.awaitOutput(defaultTimeout, cartApp)

	d.kubectl("annotate", "configmap", "cart", "confman.io/paused=true")
	d.kubectl("patch", "configmap", "cart", "--patch", toJSON(fields{"data": fields{"config.json": `{"collector": "by-hand"}`}}))

	printed := d.awaitAnswer(auditor, "config.json", "audit", d.pathOf("cart"), "--exceptions", "--since=90d", "--output=csv")
	rows, err := csv.NewReader(strings.NewReader(strings.TrimPrefix(printed, "\ufeff"))).ReadAll()
	d.check(err)
	isInheritedUndo := func(row []string) bool { return slices.Contains(row, "user:bob") && slices.Contains(row, "timeout") }
	d.check(ensure(slices.ContainsFunc(rows, isInheritedUndo), "the undo is missing"))
	d.check(ensure(!strings.Contains(printed, "collector"), "a reviewed change or a value is listed"))
	d.kubectl("annotate", "configmap", "cart", "confman.io/paused-")
}

// startWithKey issues an API key for `service`, and starts an application that reads with it.
func (d department) startWithKey(service string) reader {
	key := apiKey.FindString(d.awaitAnswer(departmentAdmin, "confman_", "keys", "issue", "batch", "--scope", d.pathOf(service), "--read-only"))
	viewers := []string{"serviceaccount:" + d.name + "/shop", "key:" + d.name + "/" + service + "/batch"}
	d.editNamespace(service, fields{"roles": fields{"viewer": viewers}})

	account := service + "-batch"
	d.kubectl("create", "serviceaccount", account)
	d.kubectl("create", "secret", "generic", account, "--from-literal=key="+key)
	d.startPod(account, map[string][]string{"batch": d.reading(service, keyFile)})
	application := reader{account, "batch"}
	d.awaitOutput(newCollector, application)
	return application
}

func (d department) issueAndRevokeKey() {
	d.step("One command issues an API key, and one revokes it.")
	application := d.startWithKey("service-3")
	d.as(departmentAdmin, "confman", "keys", "revoke", d.name+"/service-3/batch", "--yes")
	d.awaitOutput(`\b401\b`, application)
}

func (d department) handOverService() {
	d.step("One edit hands a service to another team, and its application keeps the defaults.")
	d.since = time.Now()
	d.editNamespace("search", fields{"inheritRoles": false, "roles": fields{"admin": []string{"group:finders"}}})

	d.awaitAnswer(newTeam, defaultTimeout, "get", d.pathOf("search"))
	d.check(errors.Join(d.cannotRead(editor, "search"), d.cannotRead(departmentAdmin, "search"), d.cannotRead(newTeam, "cart")))
	reads := len(d.timesOf("", searchApp))
	d.check(ensure(reads > 0 && len(d.timesOf(defaultTimeout, searchApp)) >= reads, "the application noticed the handover"))
}

func (d department) decommissionService() {
	d.step("One command and one approval decommission a service.")
	withKey := d.startWithKey("legacy")
	printed := d.inTerminal(departmentAdmin, "confman", "delete", d.pathOf("legacy"), "--recursive")
	for _, part := range []string{d.pathOf("legacy/prod"), "collector", "legacy/batch", d.name + "/shop", "legacy-prod"} {
		d.check(contains(printed, part))
	}
	d.awaitOutput(newCollector, legacyApp, withKey)

	d.inTerminal(deputyAdmin, "confman", "approve", requestID.FindString(printed))
	d.awaitOutput(refused, legacyApp)
	d.awaitOutput(`\b401\b`, withKey)
	d.awaitGone(d.corePath("configmaps/legacy"))
	d.awaitGone(d.corePath("configmaps/legacy-prod"))
	d.awaitAnswer(auditor, d.pathOf("legacy/prod"), "audit", d.pathOf(""))
	d.awaitOutput(newCollector, cartApp, searchApp)
}

// The README's first value, on a Kubernetes that is set up like each managed platform.

package cases

import (
	"fmt"
	"strings"
	"testing"

	"confman.io/e2e/pods/live"
)

// A stand-in for the rule of AKS Automatic. Each Service of the namespace is a parameter.
const uniqueSelectors = `
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata: {name: unique-selectors}
spec:
  paramKind: {apiVersion: v1, kind: Service}
  matchConstraints:
    resourceRules: [{apiGroups: [""], apiVersions: [v1], resources: [services], operations: [CREATE, UPDATE]}]
  validations:
    - expression: params.metadata.name == object.metadata.name || params.spec.?selector != object.spec.?selector
      message: another Service has this selector
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata: {name: unique-selectors}
spec:
  policyName: unique-selectors
  validationActions: [Deny]
  paramRef: {selector: {}, parameterNotFoundAction: Allow}
`

type platform struct {
	preset string
	// The format of a person's user name.
	userName string
	// It sets Kubernetes up until the test ends, and returns the chart values that this makes necessary.
	setUp func(store) []string
}

var platforms = []platform{
	{"EKS", "arn:aws:sts::111122223333:assumed-role/AWSReservedSSO_Admin_0123456789abcdef/%s-example.com", removeDefaultStorageClass},
	{"GKE", "%s@example.com", func(store) []string { return nil }},
	{"AKS", "%s@example.com", requireUniqueSelectors},
}

func TestMaintenanceOnPlatforms(t *testing.T) {
	for _, p := range platforms {
		t.Run(p.preset, func(t *testing.T) {
			s := store{team: connect(t).newTeam(t, "config", 1)}
			preset := "cluster.spec.identity.preset=" + p.preset
			s.expectFailure(s.creatingUpgrade(preset, "cluster.admins={ada,bob}"), "preset=Generic")

			ada, bob := fmt.Sprintf(p.userName, "ada"), fmt.Sprintf(p.userName, "bob")
			s.installWithChart(append(p.setUp(s), preset, "cluster.admins={"+ada+","+bob+"}", "cluster.spec.replicas=1")...)
			s.publishAs(ada, bob)
		})
	}
}

func (s store) publishAs(requester, reviewer string) {
	s.applyManifest("ConfigNamespace", "shop", fields{"spec": fields{"clusterRef": fields{"name": "demo"}, "path": "/shop"}}, "--as="+requester)
	change := fields{"namespaceRef": fields{"name": "shop"}, "key": "rate-limit", "value": 1000}
	s.applyManifest("PublishRequest", "launch", fields{"spec": change}, "--as="+requester)
	path := s.confmanPath("publishrequests/launch")
	request := s.await("the request awaits review", path, live.InState("PendingReview"))
	review := fields{"reviewer": reviewer, "decision": "Approve", "reviewedDigest": textAt(request, "status", "digest")}
	s.run(s.reviewCommand("PublishRequest", "launch", review, "bob", "--as="+reviewer))
	s.await("the value is published", path, live.InState("Published"))

	s.step("A late review is refused without advice about field conflicts.")
	review["decision"] = "Reject"
	printed, _ := s.try(s.reviewCommand("PublishRequest", "launch", review, "bob", "--as="+reviewer))
	s.check(contains(printed, "can no longer be reviewed"))
	s.check(ensure(!strings.Contains(printed, "--force-conflicts"), "kubectl gives advice: %s", printed))
}

func removeDefaultStorageClass(s store) []string {
	const annotation = "storageclass.kubernetes.io/is-default-class"
	s.kubectl("annotate", "storageclass", "standard", annotation+"-")
	s.Cleanup(func() { s.kubectl("annotate", "storageclass", "standard", annotation+"=true") })
	s.expectFailure(s.creatingUpgrade("cluster.admins={ada,bob}"), "cluster.spec.storage.storageClassName=NAME: standard")

	s.step("Without the chart, the status names the field, and setting it is enough.")
	s.kubectl("create", "rolebinding", "host", "--clusterrole=confman-cluster-host", "--serviceaccount=confman-system:confman-operator")
	spec, path := fields{"replicas": 1, "rootAdmins": []string{"user:ada", "user:bob"}}, s.confmanPath("confmanclusters/classless")
	s.applyManifest("ConfmanCluster", "classless", fields{"spec": spec})
	s.await("the missing class is named", path, func(cluster live.Object) error {
		return contains(toJSON(cluster.Condition("Stalled")), "spec.storage.storageClassName")
	})
	spec["storage"] = fields{"storageClassName": "standard"}
	s.applyManifest("ConfmanCluster", "classless", fields{"spec": spec})
	s.await("the cluster is ready", path, live.Ready)
	return []string{"cluster.spec.storage.storageClassName=standard"}
}

func requireUniqueSelectors(s store) []string {
	s.Apply(s.T, uniqueSelectors)
	s.Cleanup(func() {
		s.kubectl("delete", "validatingadmissionpolicybinding,validatingadmissionpolicy", "unique-selectors")
	})
	s.kubectl("create", "service", "clusterip", "first", "--tcp=80")
	eventually(s.T, "the policy is in force", func() error {
		printed, _ := s.try(s.kubectlCommand("expose", "service", "first", "--name=second", "--dry-run=server"))
		return contains(printed, "another Service has this selector")
	})
	return nil
}

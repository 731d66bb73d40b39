// DaemonSets and lost nodes. The test plays the kubelets of extra nodes, and Kubernetes' own controllers do the rest.

package cases

import (
	"errors"
	"fmt"
	"net/http"
	"testing"
	"time"

	"confman.io/e2e/pods/live"
)

const (
	// The label that draws a test's pods to its nodes, and the taint that keeps all others off.
	scriptedKey = "example.com/scripted"
	leases      = "/apis/coordination.k8s.io/v1/namespaces/kube-node-lease/leases"
)

func TestCanaryOnScriptedNodes(t *testing.T) {
	c := connect(t)
	run := func(name, kind string, scenario func(*application, kubelets)) {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			scripted := nginx
			scripted.kind, scripted.scripted = kind, true
			a := c.newApplication(t, scripted)
			nodes := startKubelets(a.team)
			a.installAndAdopt("5s")
			scenario(a, nodes)
		})
	}
	run("daemonset-healthy", "DaemonSet", func(a *application, _ kubelets) { a.deliverGoodFile(nil) })
	run("daemonset-lost", "DaemonSet", deliverPastALostNode)
	run("statefulset-lost", "StatefulSet", waitForALostNode)
}

func deliverPastALostNode(a *application, nodes kubelets) {
	// The strategy has room for the lost pod and the canary.
	a.maxUnavailable = 2
	a.deploy()
	lost := nodes.loseNodeOf(a.team, nameOf(a.pods()[0]))
	a.step("A change is delivered to the pods on the other nodes.")
	before, stop := a.restartCounts(), a.startClient()
	a.awaitDelivery(a.publishGoodFile())
	a.expectOneCanary(stop())
	for _, pod := range a.pods() {
		_, isOld := before[nameOf(pod)+"/"+uidOf(pod)]
		a.check(ensure(!isOld || pod.At("spec", "nodeName") == lost, "%s still runs with the old file", nameOf(pod)))
	}
}

func waitForALostNode(a *application, nodes kubelets) {
	nodes.loseNodeOf(a.team, "web-2")
	a.step("A StatefulSet may lack only one pod, so an ordinary change takes no second one.")
	before := a.restartCounts()
	a.await("the stage is blocked", a.publishGoodFile(), hasCondition("Delivered", "False", "RolloutBlocked"))
	a.expectNoRestartSince(before)
}

// kubelets has, for each node, the function that silences its kubelet.
type kubelets map[string]func()

func startKubelets(t *team) kubelets {
	nodes := kubelets{}
	// Kubernetes then removes the nodes' leases and pods.
	t.onCleanup(func() { t.kubectl("delete", "nodes", "--selector", scriptedKey+"="+t.name) })
	for index := range t.replicas {
		node := fmt.Sprintf("%s-%d", t.name, index)
		registerNode(t, node)
		nodes[node] = t.everySecond(func() {
			if err := errors.Join(renewLease(t, node), syncPods(t, node)); err != nil {
				t.Logf("The kubelet of %s will try again: %v", node, err)
			}
		})
	}
	return nodes
}

func (k kubelets) loseNodeOf(t *team, pod string) (node string) {
	t.step("The node of " + pod + " goes silent, which Kubernetes notices after two minutes.")
	path := t.corePath("pods/" + pod)
	node = textAt(t.get(path), "spec", "nodeName")
	k[node]()
	t.await("the node is unreachable", "/api/v1/nodes/"+node, func(object live.Object) error {
		return contains(toJSON(object.At("spec", "taints")), "node.kubernetes.io/unreachable")
	})
	t.await("its pod is unready", path, func(object live.Object) error { return ensure(!isReady(object), "it is ready") })
	return node
}

func registerNode(t *team, node string) {
	t.check(t.write(http.MethodPost, "/api/v1/nodes", fields{
		"metadata": fields{"name": node, "labels": fields{scriptedKey: t.name, "kubernetes.io/hostname": node}},
		"spec":     fields{"taints": []fields{{"key": scriptedKey, "effect": "NoSchedule"}}},
		"status":   fields{"capacity": fields{"cpu": "1", "memory": "1Gi", "pods": "10"}, "conditions": trueConditions("Ready")},
	}))
	owner := fields{"apiVersion": "v1", "kind": "Node", "name": node, "uid": uidOf(t.get("/api/v1/nodes/" + node))}
	t.check(t.write(http.MethodPost, leases, fields{
		"metadata": fields{"name": node, "ownerReferences": []fields{owner}},
		"spec":     leaseSpec(node),
	}))
}

// leaseSpec changes only every ten seconds, so that most renewals write nothing.
func leaseSpec(node string) fields {
	renewed := time.Now().UTC().Truncate(10 * time.Second).Format("2006-01-02T15:04:05.000000Z")
	return fields{"holderIdentity": node, "leaseDurationSeconds": 40, "renewTime": renewed}
}

func renewLease(t *team, node string) error {
	return t.write(http.MethodPatch, leases+"/"+node, fields{"spec": leaseSpec(node)})
}

// syncPods reports new pods as ready, and removes those that terminate.
func syncPods(t *team, node string) error {
	list, err := t.read(t.corePath("pods?fieldSelector=spec.nodeName%3D" + node))
	for _, pod := range objectsAt(list, "items") {
		path, same := t.corePath("pods/"+nameOf(pod)), fields{"uid": uidOf(pod)}
		if isTerminating(pod) {
			err = errors.Join(err, t.write(http.MethodDelete, path, fields{"gracePeriodSeconds": 0, "preconditions": same}))
		} else if !isReady(pod) {
			err = errors.Join(err, t.write(http.MethodPatch, path+"/status", fields{"metadata": same, "status": runningStatus(pod)}))
		}
	}
	return err
}

func runningStatus(pod live.Object) fields {
	container := objectsAt(pod, "spec", "containers")[0]
	return fields{
		"phase": "Running", "startTime": time.Now(),
		"conditions": trueConditions("PodScheduled", "Initialized", "ContainersReady", "Ready"),
		"containerStatuses": []fields{{
			"name": container["name"], "image": container["image"], "ready": true, "started": true,
			"state": fields{"running": fields{"startedAt": time.Now()}},
		}},
	}
}

func trueConditions(kinds ...string) (conditions []fields) {
	for _, kind := range kinds {
		conditions = append(conditions, fields{"type": kind, "status": "True", "lastTransitionTime": time.Now()})
	}
	return conditions
}

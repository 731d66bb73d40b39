// Reads fields and conditions of Kubernetes objects.

package cases

import (
	"encoding/json"
	"fmt"

	"confman.io/e2e/pods/live"
)

func toJSON(value any) string {
	encoded, _ := json.Marshal(value)
	return string(encoded)
}

func textAt(object live.Object, path ...string) string {
	text, _ := object.At(path...).(string)
	return text
}

func numberAt(object live.Object, path ...string) int {
	number, _ := object.At(path...).(float64)
	return int(number)
}

func objectsAt(object live.Object, path ...string) (objects []live.Object) {
	items, _ := object.At(path...).([]any)
	for _, item := range items {
		objects = append(objects, item.(fields))
	}
	return objects
}

func nameOf(object live.Object) string { return textAt(object, "metadata", "name") }

func uidOf(object live.Object) string { return textAt(object, "metadata", "uid") }

func isTerminating(pod live.Object) bool { return pod.At("metadata", "deletionTimestamp") != nil }

// isReady is for pods and nodes, whose status need not name a generation.
func isReady(object live.Object) bool {
	for _, condition := range objectsAt(object, "status", "conditions") {
		if condition["type"] == "Ready" {
			return condition["status"] == "True"
		}
	}
	return false
}

func allReady(pods []live.Object, replicas int) error {
	for _, pod := range pods {
		if !isReady(pod) || isTerminating(pod) {
			return fmt.Errorf("%s is unready or terminating: %s", nameOf(pod), toJSON(pod.At("status", "containerStatuses")))
		}
	}
	return ensure(len(pods) == replicas, "there are %d pods, not %d", len(pods), replicas)
}

func hasCondition(kind, status, reason string) func(live.Object) error {
	return func(object live.Object) error {
		found := object.Condition(kind)
		return ensure(found["status"] == status && found["reason"] == reason, "%s is %s", kind, toJSON(found))
	}
}

var isDelivered = hasCondition("Delivered", "True", "Delivered")

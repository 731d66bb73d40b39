// Takes a release through each state of a deploy, and records the objects that it has written in e2e/testdata.

package cases

import (
	"encoding/hex"
	"math/rand/v2"
	"net/http"
	"os"
	"testing"
	"time"
)

// In base64, random data of this size exceeds the 240 KiB that annotations may take.
const largeFileBytes = 181 << 10

func TestRecordDeploys(t *testing.T) {
	if os.Getenv("CONFMAN_RELEASED") == "" {
		t.Skip("only a release may write recordings; see e2e/testdata/README.md")
	}
	s := newStore(t, 1)
	// These three disturb every team, so they run before the others.
	t.Run("held", func(t *testing.T) { s.newRecorder(t, "helm4").recordHold() })
	t.Run("outage", func(t *testing.T) { s.newRecorder(t, "helm4").recordOutage() })
	t.Run("large", func(t *testing.T) { s.newRecorder(t, "helm4").recordLargeText() })
	for _, history := range []struct {
		name, deployer string
		record         func(*recorder)
	}{
		{"canary", "helm3", (*recorder).recordCanaries},
		{"template", "kustomize", (*recorder).recordTemplatesAndOverrides},
		{"refused", "helm4", (*recorder).recordRefusals},
		{"ignored", "helm3", (*recorder).recordIgnoredEdits},
		{"unlabelled", "helm3", (*recorder).recordUnlabelledEdit},
		{"frozen", "helm4", (*recorder).recordFreeze},
	} {
		t.Run(history.name, func(t *testing.T) {
			t.Parallel()
			history.record(s.newRecorder(t, history.deployer))
		})
	}
}

func (r *recorder) recordCanaries() {
	r.adopt("--accept-deploys")
	r.record("adopted", reports(""))
	r.changeSpec(fields{"rollout": fields{"bake": "20s"}})
	r.change(fields{"value": "first"})
	r.record("waiting", reports("Pending"), stores(`"phase":{"Waiting":null}`))
	r.record("canary", reports("RollingOut"), stores(`"phase":"RollingOut"`), mounts("-canary-"))
	r.record("baking", reports("RollingOut"), stores(`"manifestBefore":{`))
	r.awaitServed("first unfixed open")
	r.change(fields{"value": "second"})
	r.awaitServed("second unfixed open")
	r.record("delivered", reports(""), stores(`"staged":null`))
	r.change(fields{"value": "first"})
	r.record("rolling-back", reports("RollingOut"), stores(`"restartingSince":"`))
	r.awaitServed("first unfixed open")
	r.awaitState("the rollback has ended", reports(""))
	r.awaitIdle()
	r.change(fields{"typo": true})
	r.record("undone", reports("Undone"), stores(`"phase":{"Undone":`))
}

func (r *recorder) deliverHotfix() {
	r.as(editor, "confman", "submit", "/"+r.name, "--key", nginxKey, r.fileWith("unfixed", "fixed"), "--reason=A hotfix")
	r.awaitDelivery(r.approve())
	r.awaitServed("value-0 fixed open")
}

func (r *recorder) recordTemplatesAndOverrides() {
	r.adopt("--accept-deploys")
	r.deliverHotfix()
	r.record("hotfix", reports(""))

	// The typo keeps the rolling update from finishing.
	r.change(fields{"tag": "2", "typo": true})
	r.record("updating", reports("Updating"), mounts("-deploy-"))
	r.change(fields{"typo": false, "value": "first", "checksum": "corrected"})
	r.awaitServed("first fixed open")
	r.record("updated", reports(""), mounts("-deploy-"))

	r.prepareStandby(nginxKey, r.fileWith("$switch open", "$switch closed"))
	r.as(reviewer, "confman", "activate", r.name)
	r.awaitServed("first fixed closed")
	r.record("kill-switch", reports(""), stores(`"temporary":{"nginx.conf":`))
	r.change(fields{"value": "second"})
	r.record("trial", reports("RollingOut"), stores(`"trial":{"`))
	r.record("unrecorded", reports("Unrecorded"), stores(`"obstacle":{"Temporary":`))
}

func (r *recorder) recordRefusals() {
	r.adopt("--accept-deploys")
	// Admission would deny the deploy, so the schema comes while it waits.
	r.change(fields{"value": "forbidden"})
	schema := fields{"properties": fields{nginxKey: fields{"not": fields{"pattern": "forbidden"}}}}
	r.changeSpec(fields{"schema": fields{"inline": toJSON(schema)}})
	r.record("waiting-refused", reports("Undone"), stores(`"Waiting":{"Refusal":`))

	r.kubectl("annotate", "configmap", "web-files", "confman.io/paused=true")
	r.change(fields{"value": "forbidden-too"})
	r.record("paused", reports("Refused"), hasAnnotation("confman.io/paused"))
	r.kubectl("annotate", "configmap", "web-files", "confman.io/paused-")
	r.record("refused", reports("Refused"), stores(`"obstacle":{"Refusal":`))
}

func (r *recorder) recordIgnoredEdits() {
	r.adopt()
	r.record("adopted-without-deploys", reports(""))
	r.change(fields{"value": "first", "extra": true})
	r.record("ignored-edit", reports("Ignored"), stores(`"ignored":{"`))
}

func (r *recorder) recordUnlabelledEdit() {
	r.change(fields{"chartLabel": false})
	r.adopt()
	r.change(fields{"value": "first"})
	r.record("ignored-edit-without-label", reports("Ignored"), stores(`"helmNamespace":"`))
}

func (r *recorder) recordFreeze() {
	r.adopt("--accept-deploys")
	// Admission would deny the deploy, so the freeze comes while it waits.
	r.change(fields{"value": "first"})
	r.changeSpec(fields{"freeze": fields{"until": time.Now().Add(30 * time.Second).UTC().Format(time.RFC3339)}})
	r.record("waiting-for-freeze", reports("Pending"), stores(`"Waiting":{"Temporary":`), stores(`"block":{`))
}

// Two versions of this text exceed what annotations may take, so the earlier one is kept as a patch.
func (r *recorder) recordLargeText() {
	r.adopt("--accept-deploys")
	r.stopOperator(r.T)
	large := make([]byte, largeFileBytes)
	_, _ = rand.NewChaCha8([32]byte{}).Read(large)
	for _, lastLine := range []string{"first", "second"} {
		edit := fields{"data": fields{"large.txt": hex.EncodeToString(large) + "\n" + lastLine + "\n"}}
		r.check(r.write(http.MethodPatch, r.corePath("configmaps/web-files"), edit))
	}
	r.record("operator-down-large-text", stores(`"patches":[{`))
}

func (r *recorder) recordOutage() {
	r.adopt("--accept-deploys")
	r.deliverHotfix()
	resumeOperator, resumeAdmission := r.stopOperator(r.T), r.stopAdmission(r.T)
	r.change(fields{"value": "first"})
	r.record("operator-down-overwritten")
	resumeAdmission()
	resumeOperator()
	r.record("repaired", reports(""), hasAnnotation("confman.io/repaired"), stores(`"unrecorded":[]`))

	r.stopOperator(r.T)
	large := make([]byte, largeFileBytes)
	_, _ = rand.NewChaCha8([32]byte{}).Read(large)
	edit := fields{"binaryData": fields{"large.bin": large}}
	r.check(r.write(http.MethodPatch, r.corePath("configmaps/web-files"), edit))
	r.record("operator-down-large-file", stores(`"unrecorded":[{`))
}

func (r *recorder) recordHold() {
	r.adopt("--accept-deploys")
	spec := r.store.spec()
	r.store.destroy()
	// Release 0.7.0 starts no cluster beside the Secrets of an earlier one.
	r.store.kubectl("delete", "secret", "demo-ca", "demo-courier", "--ignore-not-found")
	r.store.create("demo", spec)
	r.kubectl("annotate", "confignamespace", r.name, "confman.io/governance-stamp=again", "--overwrite")
	r.await("the ConfigMap is held", r.configNamespace(), isHeld)
	r.record("held", reports(""))
	isPending := hasCondition("GovernancePending", "True", "WaitingForReviews")
	r.await("the projection awaits approval", r.configNamespace(), isPending)
	r.asSecondAdmin("confman", "approve", "confignamespace/"+r.name)
	r.change(fields{"value": "first"})
	r.record("held-with-deploy", reports("Unrecorded"))
}

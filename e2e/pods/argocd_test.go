// Argo CD's own engine applies our objects, and its own comparison looks whether anything of them is out of sync.
package pods

import (
	"errors"
	"fmt"
	"testing"

	"github.com/argoproj/argo-cd/v3/common"
	"github.com/argoproj/argo-cd/v3/pkg/apis/application/v1alpha1"
	"github.com/argoproj/argo-cd/v3/util/argo"
	argodiff "github.com/argoproj/argo-cd/v3/util/argo/diff"
	"github.com/argoproj/argo-cd/v3/util/argo/normalizers"
	"github.com/argoproj/argo-cd/v3/util/kube"
	"github.com/argoproj/gitops-engine/pkg/cache"
	"github.com/argoproj/gitops-engine/pkg/diff"
	"github.com/argoproj/gitops-engine/pkg/engine"
	"github.com/argoproj/gitops-engine/pkg/sync"
	synccommon "github.com/argoproj/gitops-engine/pkg/sync/common"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/client-go/rest"
	"k8s.io/client-go/tools/clientcmd"
	"sigs.k8s.io/yaml"

	"confman.io/e2e/pods/live"
)

const (
	argoNamespace = "argocd"
	argoAccount   = "argocd-application-controller"
)

func TestArgoCDFindsNothingOutOfSync(t *testing.T) {
	kubernetes := live.Connect(t)
	for team, serverSide := range map[string]bool{"market": true, "depot": false} {
		t.Run(fmt.Sprintf("server-side apply %t", serverSide), func(t *testing.T) {
			kubernetes.Delegate(t, team, argoNamespace, argoAccount)
			application := newApplication(t, kubernetes, team, serverSide)
			request := team + "-timeout-30"
			wanted := application.objects(t, live.NamespaceBelow(team), live.RequestIn(team, "timeout-30", "30s"))

			application.sync(t, wanted)
			kubernetes.Await(t, "ConfigNamespace", team+"-checkout", live.Ready)
			kubernetes.Await(t, "PublishRequest", request, live.InState("PendingReview"))
			judgeObject(t, application.get(t, "PublishRequest", request), "pending")
			application.expectSynced(t, wanted)

			kubernetes.Approve(t, request)
			kubernetes.Await(t, "PublishRequest", request, live.Ready)
			judgeObject(t, application.get(t, "PublishRequest", request), "published")
			application.expectSynced(t, wanted)

			application.sync(t, nil)
			kubernetes.AwaitPruned(t, team, request)
			application.sync(t, wanted)
			kubernetes.Await(t, "PublishRequest", request, live.Ready)
			judgeObject(t, application.get(t, "PublishRequest", request), "applied before")
			application.expectSynced(t, wanted)

			kubernetes.PlayConfigSet(t, team, "30s", application.tool(t, live.NamespaceBelow(team)))
		})
	}
}

func TestArgoCDFollowsARollout(t *testing.T) {
	kubernetes := live.Connect(t)
	kubernetes.AllowRollouts(t, argoNamespace, argoAccount)
	for team, serverSide := range map[string]bool{"kiosk": true, "outlet": false} {
		t.Run(fmt.Sprintf("server-side apply %t", serverSide), func(t *testing.T) {
			kubernetes.Delegate(t, team, argoNamespace, argoAccount)
			application := newApplication(t, kubernetes, team, serverSide)
			var manifests []string
			kubernetes.PlayRollout(t, team, live.RolloutTool{
				Apply: func(committed ...string) {
					manifests = committed
					application.sync(t, application.objects(t, manifests...))
				},
				Expect: func(reason string) {
					set := application.get(t, "ConfigSet", team+"-shop")
					request, _, _ := unstructured.NestedString(set.Object, "status", "request")
					judgeObject(t, set, reason)
					judgeObject(t, application.get(t, "PublishRequest", request), reason)
					judgeObject(t, application.get(t, "ConfigNamespace", team+"-shop"), reason)
					application.expectSynced(t, application.objects(t, manifests...))
					application.sync(t, application.objects(t, manifests...))
				},
			})
		})
	}
}

// application is what Argo CD's controller keeps for one of its Applications.
type application struct {
	kubernetes live.Kubernetes
	name       string
	serverSide bool
	config     *rest.Config
	cache      cache.ClusterCache
	engine     engine.GitOpsEngine
}

func newApplication(t *testing.T, kubernetes live.Kubernetes, name string, serverSide bool) application {
	t.Helper()
	config, err := clientcmd.BuildConfigFromFlags("", kubernetes.Kubeconfig)
	live.Check(t, err)
	seen := cache.NewClusterCache(rest.CopyConfig(config), cache.SetNamespaces([]string{live.Home}),
		cache.SetPopulateResourceInfoHandler(func(object *unstructured.Unstructured, _ bool) (any, bool) {
			tracked := argo.NewResourceTracking().GetAppName(object, common.LabelKeyAppInstance, v1alpha1.TrackingMethodAnnotation, "")
			return tracked, tracked != ""
		}))
	config.Impersonate.UserName = "system:serviceaccount:" + argoNamespace + ":" + argoAccount
	made := application{kubernetes, name, serverSide, config, seen, engine.NewEngine(config, seen)}
	stop, err := made.engine.Run()
	live.Check(t, err)
	t.Cleanup(stop)
	return made
}

// tool syncs the team's ConfigSet beside `manifests`. The engine reads no Git, so a revert syncs the previous manifest.
func (a application) tool(t *testing.T, manifests ...string) live.Tool {
	var timeouts []string
	wanted := func() []*unstructured.Unstructured {
		return append(a.objects(t, manifests...), a.objects(t, live.ConfigSetIn(a.name, timeouts[len(timeouts)-1]))...)
	}
	return live.Tool{
		Edit: func(timeout string) {
			timeouts = append(timeouts, timeout)
			a.sync(t, wanted())
		},
		Revert: func() {
			timeouts = timeouts[:len(timeouts)-1]
			a.sync(t, wanted())
		},
		Add: func(manifest string) {
			manifests = append(manifests, manifest)
			a.sync(t, wanted())
		},
		Expect: func(state string) {
			judgeObject(t, a.get(t, "ConfigSet", a.name+"-values"), state)
			a.expectSynced(t, wanted())
			a.sync(t, wanted())
		},
	}
}

// objects are those of the manifests, marked as Argo CD marks its own.
func (a application) objects(t *testing.T, manifests ...string) []*unstructured.Unstructured {
	t.Helper()
	var found []*unstructured.Unstructured
	for _, manifest := range manifests {
		object := &unstructured.Unstructured{}
		live.Check(t, yaml.Unmarshal([]byte(manifest), &object.Object))
		object.SetNamespace(live.Home)
		live.Check(t, argo.NewResourceTracking().SetAppInstance(
			object, common.LabelKeyAppInstance, a.name, live.Home, v1alpha1.TrackingMethodAnnotation, ""))
		found = append(found, object)
	}
	return found
}

// get is an object as it is stored.
func (a application) get(t *testing.T, kind, name string) *unstructured.Unstructured {
	t.Helper()
	object := &unstructured.Unstructured{}
	live.Check(t, object.UnmarshalJSON([]byte(a.kubernetes.JSON(t, kind, live.Home, name))))
	return object
}

// sync makes what is wanted, and prunes what is not; again and again, as the Application's retry says.
func (a application) sync(t *testing.T, wanted []*unstructured.Unstructured) {
	t.Helper()
	isManaged := func(resource *cache.Resource) bool { return resource.Info == a.name }
	live.Eventually(t, "Argo CD syncs", func() error {
		results, err := a.engine.Sync(t.Context(), wanted, isManaged, "main", live.Home,
			sync.WithPrune(true), sync.WithServerSideApply(a.serverSide), sync.WithServerSideApplyManager(common.ArgoCDSSAManager))
		for _, result := range results {
			if result.Status != synccommon.ResultCodeSynced && result.Status != synccommon.ResultCodePruned {
				err = errors.Join(err, fmt.Errorf("%s: %s: %s", result.ResourceKey.String(), result.Status, result.Message))
			}
		}
		return err
	})
}

// expectSynced compares as Argo CD does for this way to apply, and as it does with ServerSideDiff=true.
func (a application) expectSynced(t *testing.T, wanted []*unstructured.Unstructured) {
	t.Helper()
	applier, cleanup, err := kube.ManageServerSideDiffDryRuns(a.config, a.cache.GetOpenAPISchema(), nil)
	live.Check(t, err)
	defer cleanup()
	for _, asksServer := range []bool{false, true} {
		comparison, err := argodiff.NewDiffConfigBuilder().
			WithDiffSettings(nil, nil, true, normalizers.IgnoreNormalizerOpts{}).
			WithTracking(common.LabelKeyAppInstance, string(v1alpha1.TrackingMethodAnnotation)).
			WithNoCache().
			WithGVKParser(a.cache.GetGVKParser()).
			WithManager(common.ArgoCDSSAManager).
			WithStructuredMergeDiff(a.serverSide).
			WithServerSideDiff(asksServer).
			WithServerSideDryRunner(diff.NewK8sServerSideDryRunner(applier)).
			Build()
		live.Check(t, err)
		for _, object := range wanted {
			found, err := argodiff.StateDiff(a.get(t, object.GetKind(), object.GetName()), object, comparison)
			live.Check(t, err)
			if found.Modified {
				t.Errorf("%s %s is out of sync (ServerSideDiff=%t):\nlive   %s\nwanted %s", object.GetKind(), object.GetName(),
					asksServer, found.NormalizedLive, found.PredictedLive)
			}
		}
	}
}

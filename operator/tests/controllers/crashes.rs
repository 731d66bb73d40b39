//! Operators that end at every call to the API server or to a node, before it happens and after. The next one goes on, and what
//! comes of it is the same as if nothing had been.

use confman_api::internal::Decision;
use confman_crds::{ConfigNamespace, PublishRequest};
use confman_operator_testing::api::{ApiExt as _, conditions, has};
use confman_operator_testing::wait::eventually;
use k8s_openapi::api::apps::v1::StatefulSet;
use k8s_openapi::api::core::v1::{ConfigMap, Secret};
use kube::ResourceExt as _;
use serde_json::json;

use crate::day_two::{carried_out, change, scale, serving};
use crate::kubelet::Kubelet;
use crate::process::Process;
use crate::proxy::{Ending, Manner};
use crate::relay::Relay;
use crate::world::{CLUSTER, World, request_spec, steps};

/// Looks that an operator may need for one object after another one has ended in the middle.
const LOOKS: usize = 3;

/// How a life of an operator went.
enum Life {
    /// It ended at its call.
    Short,
    /// It lived to see what was waited for.
    Full,
}

/// Runs an operator that ends as `ending` says, unless `reached` is so before.
async fn live(world: &World, ending: Ending, reached: impl AsyncFn() -> bool) -> Life {
    let proxy = world.proxy(Manner::Ends(ending)).await;
    let operator = world.start_operator_over(proxy.config(), "mortal");
    let seen = eventually("an end", async || if reached().await { Ok(()) } else { Err("not yet") });
    // What was waited for may be the last thing but one that it does.
    let well = async {
        seen.await;
        operator.stop().await;
    };
    tokio::select! {
        biased;
        () = proxy.ended() => Life::Short,
        () = well => Life::Full,
    }
}

/// Runs an operator until `reached` is so, which must take no more than a few calls of the kind `look`.
async fn recover(world: &World, look: &str, reached: impl AsyncFn() -> bool) {
    let proxy = world.proxy(Manner::Honest).await;
    let operator = world.start_operator_over(proxy.config(), "mortal");
    eventually("what was begun ends", async || {
        if reached().await { Ok(()) } else { Err("not yet") }
    })
    .await;
    let looks = proxy.calls(look);
    assert!(looks <= LOOKS, "{looks} times {look}");
    operator.stop().await;
}

/// Before and after each call about `name`, the first ones first.
fn endings(name: &str, only_writes: bool) -> impl Iterator<Item = Ending> {
    (2..).map(move |half| Ending {
        call: half / 2,
        happens: half % 2 == 1,
        about: name.to_owned(),
        only_writes,
    })
}

/// A world without an operator, with a namespace that asks for two approvals.
async fn careful() -> World {
    let mut world = World::serving(1).await;
    let two = json!({"workflow": {"minApprovers": 2}});
    world
        .create_namespace_with("careful", "/teams/careful", "platform", two)
        .await;
    world.wait_namespace("careful", "Ready").await;
    world.stop_operator().await;
    world
}

async fn ask_carefully(world: &World, name: &str) {
    let mut spec = request_spec("v1");
    (spec.namespace_ref.name, spec.key) = ("careful".to_owned(), name.to_owned());
    world.ask(name, "ada", spec).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_request_is_decided_once_wherever_the_operator_ends() {
    let world = careful().await;
    let mut crashes = 0;
    for number in 0.. {
        let name = format!("crashed-{number}");
        let at = |part: usize| {
            endings(&format!("/publishrequests/{name}"), false)
                .nth(part)
                .expect("without end")
        };
        let look = format!("PATCH publishrequests/{name}/status");
        ask_carefully(&world, &name).await;
        let status = async || world.request(&name).await.status.unwrap_or_default();
        let is_in = async |state: &str| status().await.state.as_deref() == Some(state);
        let mut is_short = matches!(
            live(&world, at(number), async || is_in("PendingReview").await).await,
            Life::Short
        );
        recover(&world, &look, async || is_in("PendingReview").await).await;
        // One approval is there when the operator ends, the other one comes before the next one begins.
        for reviewer in ["bob", "cleo"] {
            world.decide(&name, reviewer, Decision::Approve).await;
            if reviewer == "bob" {
                let is_counted = async || status().await.counted_approvals == Some(1);
                is_short |= matches!(live(&world, at(number), is_counted).await, Life::Short);
            }
        }
        recover(&world, &look, async || is_in("Published").await).await;
        expect_published_once(&world.request(&name).await);
        if !is_short {
            break;
        }
        crashes += 1;
    }
    // Each look is one call: the status, before it is written and after.
    assert!(crashes >= 2, "only {crashes} crashes");
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "restarts the operator dozens of times: `make test-long`"]
async fn long_a_request_is_decided_once_wherever_the_operator_ends_in_its_talk_with_a_node() {
    let world = careful().await;
    let proxy = world.proxy(Manner::Honest).await;
    let mut crashes = 0;
    for pieces in 1.. {
        let name = format!("crashed-{pieces}");
        let look = format!("PATCH publishrequests/{name}/status");
        let crashes_before = async |state: &str| {
            let mut nodes = world.nodes.elsewhere(&world.namespace, CLUSTER);
            let relay = Relay::before(&mut nodes.nodes[0], pieces).await;
            let operator = Process::start_towards(&world, &proxy, &nodes);
            let is_short = tokio::select! {
                () = relay.ended() => true,
                _ = world.wait_state(&name, state) => false,
            };
            drop(operator);
            let status = async || world.request(&name).await.status.unwrap_or_default();
            recover(&world, &look, async || status().await.state.as_deref() == Some(state)).await;
            is_short
        };
        ask_carefully(&world, &name).await;
        let mut is_short = crashes_before("PendingReview").await;
        for reviewer in ["bob", "cleo"] {
            world.decide(&name, reviewer, Decision::Approve).await;
        }
        is_short |= crashes_before("Published").await;
        expect_published_once(&world.request(&name).await);
        if !is_short {
            break;
        }
        crashes += 1;
        // Or each operator would have more to ask about than the one before.
        world.api::<PublishRequest>().must_delete(&name).await;
    }
    assert!(crashes >= 4, "only {crashes} crashes");
}

fn expect_published_once(object: &PublishRequest) {
    let (name, status) = (object.name_any(), object.status.clone().unwrap_or_default());
    let expected = [
        ("Submitted", "user:ada"),
        ("Approved", "user:bob"),
        ("Approved", "user:cleo"),
        ("Published", "user:cleo"),
    ];
    assert_eq!(steps(&status), expected, "{name}");
    assert_eq!(
        (status.counted_approvals, status.published_version),
        (Some(2), Some(1)),
        "{name}"
    );
    assert!(
        status.refused_reviews.is_empty(),
        "{name}: {:?}",
        status.refused_reviews
    );
}

#[tokio::test(flavor = "multi_thread")]
async fn a_namespace_is_declared_and_projected_wherever_the_operator_ends() {
    let mut world = World::serving(1).await;
    world.stop_operator().await;
    let mut crashes = 0;
    for (number, mut ending) in endings("", false).enumerate() {
        let name = format!("crashed-{number}");
        ending.about = format!("/{name}");
        let projections = json!({"projections": [{"configMapName": &name, "format": "json"}]});
        world
            .create_namespace_with(&name, &format!("/teams/{name}"), "platform", projections)
            .await;
        let is_done = async || {
            let object = world.api::<ConfigNamespace>().must_get(&name).await;
            let conditions = object.status.unwrap_or_default().conditions;
            has(&conditions, "Ready", "True") && has(&conditions, "Projected", "True")
        };
        let life = live(&world, ending, &is_done).await;
        recover(&world, &format!("GET configmaps/{name}"), &is_done).await;
        let map = world.api::<ConfigMap>().get(&name).await;
        map.expect("it is projected");
        let namespaces = world.courier().await.namespaces().await.expect("the cluster answers");
        let declared = namespaces.iter().filter(|known| known.path.as_str().ends_with(&name));
        assert_eq!(declared.count(), 1);
        if matches!(life, Life::Full) {
            break;
        }
        crashes += 1;
    }
    assert!(crashes >= 4, "only {crashes} crashes");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_cluster_is_made_once_however_often_the_operator_ends() {
    let world = World::empty(1).await;
    world.write_keys().await;
    world.create_cluster(json!({})).await;
    let is_ready = async || has(&conditions(&world.cluster().await), "Ready", "True");
    let first = async |name: &str| world.api::<Secret>().find(name).await?.uid();
    let (mut crashes, mut authority) = (0, None);
    let bootstrap = async {
        // Each operator gets one call further than the one before, over what those have left.
        for ending in endings("/namespaces/", true) {
            if matches!(live(&world, ending, &is_ready).await, Life::Full) {
                break;
            }
            crashes += 1;
            let found = first("demo-ca").await;
            assert!(authority.is_none() || authority == found, "there is one CA, for ever");
            authority = found;
        }
    };
    tokio::join!(bootstrap, world.start_nodes());
    assert!(crashes >= 10, "only {crashes} crashes");
    let set = world.api::<StatefulSet>().must_get(CLUSTER).await;
    assert_eq!(set.metadata.generation, Some(1), "no pod has a reason to restart");
}

/// Runs one operator after the other, each of which gets one call further than the one before, until the last change of the
/// cluster is carried out. Tells how many have ended before.
async fn carry_out(world: &World, members: usize) -> usize {
    let is_done = async || carried_out(world, members).await.is_ok();
    let mut crashes = 0;
    for ending in endings("/namespaces/", true) {
        if matches!(live(world, ending, &is_done).await, Life::Full) {
            break;
        }
        crashes += 1;
    }
    crashes
}

/// Ordinals of the pods that were started, each as often as it was.
fn started(kubelet: &Kubelet) -> Vec<u8> {
    let mut started = kubelet.started();
    started.sort_unstable();
    started
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "restarts the operator dozens of times: `make test-long`"]
async fn long_new_settings_restart_each_pod_once_however_often_the_operator_ends() {
    let (mut world, kubelet) = serving(3, 3).await;
    world.stop_operator().await;
    kubelet.started();
    change(&world, json!({"image": "localhost/confman-node:next"})).await;
    let crashes = carry_out(&world, 3).await;
    assert!(crashes >= 5, "only {crashes} crashes");
    assert_eq!(started(&kubelet), [0, 1, 2]);
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "restarts the operator dozens of times: `make test-long`"]
async fn long_a_cluster_grows_and_shrinks_however_often_the_operator_ends() {
    let (mut world, kubelet) = serving(3, 1).await;
    world.stop_operator().await;
    kubelet.started();
    for replicas in [3, 1] {
        scale(&world, replicas).await.expect("it is an odd number");
        let members = usize::try_from(replicas).expect("it is a small number");
        let crashes = carry_out(&world, members).await;
        assert!(crashes >= 3, "only {crashes} crashes on the way to {replicas}");
    }
    assert_eq!(started(&kubelet), [1, 2], "nobody restarts for it");
    assert!(world.read("api-version").await.is_some(), "what was published is there");
}

//! Applies a folder as a sync tool would, and reads what reviewers and applications see.

use std::collections::BTreeMap;

use confman_api::client::{Client, ClientOptions, Credential};
use confman_api::ids::NamespacePath;
use confman_api::listing::Paging;
use confman_api::problem::{Problem, ProblemType};
use confman_crds::{ConfigNamespace, ConfigSet, PublishRequest, RESUBMIT_ANNOTATION};
use confman_operator_testing::api::ApiExt as _;
use confman_operator_testing::wait::eventually;
use kube::api::{ListParams, Patch, PatchParams};
use kube::{Api, ResourceExt as _};
use rand::rngs::StdRng;
use rand::seq::SliceRandom as _;
use serde_json::{Value, json};

use super::folder::{Folder, PARENT, PLACES, Values, place_of};
use crate::cluster::{Cluster, OPS_API_KEY};

/// What a reader of each place gets.
pub(super) type Views = BTreeMap<&'static str, Values>;

/// The objects of one history. All of them have its `id` as a prefix.
pub(super) struct Repository {
    id: String,
    namespaces: Api<ConfigNamespace>,
    sets: Api<ConfigSet>,
    pub(super) requests: Api<PublishRequest>,
    reviews: Api<PublishRequest>,
    reader: Client,
    applied: Vec<String>,
}

impl Repository {
    pub(super) async fn new(cluster: &Cluster, id: String) -> Self {
        let repository = Self {
            id,
            namespaces: cluster.world.api("platform").await,
            sets: cluster.world.api("ada").await,
            requests: cluster.world.api("ada").await,
            reviews: cluster.world.api("bob").await,
            reader: Client::new(&ClientOptions {
                endpoints: vec![cluster.nodes.http_url(0)],
                credential: Credential::ApiKey(OPS_API_KEY.into()),
                ca_pem: None,
                timeout: std::time::Duration::from_secs(30),
            })
            .expect("a client"),
            applied: Vec::new(),
        };
        repository.declare_places().await;
        repository
    }

    pub(super) fn name(&self, short: &str) -> String {
        format!("{}-{short}", self.id)
    }

    fn path(&self, place: &str) -> String {
        let parent = format!("/{}", self.id);
        if place == PARENT {
            parent
        } else {
            format!("{parent}/{place}")
        }
    }

    async fn declare_places(&self) {
        for place in PLACES {
            let mut spec = json!({"clusterRef": {"name": "demo"}, "path": self.path(place)});
            if place == PARENT {
                spec["roles"] = json!({"publisher": ["user:ada"]});
            }
            let name = self.name(place);
            self.namespaces
                .must_create(json!({"metadata": {"name": name}, "spec": spec}))
                .await;
            self.namespaces.wait_condition(&name, "Ready", "True").await;
        }
    }

    /// Applies the sets of `folder` and deletes the others, in a random order.
    pub(super) async fn sync(&mut self, folder: &Folder, rng: &mut StdRng) {
        for name in &folder.recreated {
            self.sets.must_delete(&self.name(name)).await;
        }
        if folder.is_rebuilt {
            for place in PLACES.into_iter().rev() {
                self.namespaces.must_delete(&self.name(place)).await;
                self.namespaces.wait_gone(&self.name(place)).await;
            }
            self.declare_places().await;
        }

        let mut names: Vec<_> = self
            .applied
            .iter()
            .filter(|name| !folder.sets.contains_key(*name))
            .collect();
        names.extend(folder.sets.keys());
        names.shuffle(rng);
        for name in names {
            match folder.sets.get(name) {
                Some(values) if folder.prune => self.apply(name, json!({"values": values})).await,
                Some(values) => self.apply(name, json!({"values": values, "prune": false})).await,
                None => self.sets.must_delete(&self.name(name)).await,
            }
        }
        self.applied = folder.sets.keys().cloned().collect();
    }

    pub(super) async fn apply(&self, set: &str, mut spec: Value) {
        spec["namespaceRef"] = json!({"name": self.name(place_of(set))});
        let (name, params) = (self.name(set), PatchParams::apply("sync").force());
        let manifest = json!({"apiVersion": "confman.io/v1alpha1", "kind": "ConfigSet",
            "metadata": {"name": name, "labels": {"history": self.id}}, "spec": spec});
        let applied = self.sets.patch(&name, &params, &Patch::Apply(manifest)).await;
        applied.expect("law 3: a valid commit is accepted");
    }

    pub(super) async fn delete(&self, set: &str) {
        self.sets.must_delete(&self.name(set)).await;
    }

    pub(super) async fn resubmit(&self, set: &ConfigSet) {
        let patch = json!({"metadata": {"annotations": {RESUBMIT_ANNOTATION: set.resource_version()}}});
        self.sets
            .merge(&set.name_any(), &patch)
            .await
            .expect("ada may resubmit");
    }

    pub(super) async fn list_sets(&self) -> Vec<ConfigSet> {
        let own = ListParams::default().labels(&format!("history={}", self.id));
        self.sets.list(&own).await.expect("a list").items
    }

    /// Reviews the request `name` as bob. Returns `false` if it does not wait for him, or has just been replaced.
    pub(super) async fn review(&self, name: &str, decision: &str) -> bool {
        let status = self.reviews.find(name).await.and_then(|request| request.status);
        let Some(status) = status.filter(|it| it.state.as_deref() == Some("PendingReview") && it.reviews.is_empty())
        else {
            return false;
        };
        let review = json!({"reviewer": "bob", "decision": decision, "reviewedDigest": status.digest});
        self.reviews.add_review(name, review).await.is_ok()
    }

    /// Applies a plain request in place of an earlier one of that name, and approves it. Returns whether it ends `Ready`.
    pub(super) async fn request(&self, short: &str, place: &str, mut spec: Value) -> bool {
        let name = self.name(short);
        if self.requests.find(&name).await.is_some() {
            self.requests.must_delete(&name).await;
            self.requests.wait_gone(&name).await;
        }
        spec["namespaceRef"] = json!({"name": self.name(place)});
        self.requests
            .must_create(json!({"metadata": {"name": name}, "spec": spec}))
            .await;
        eventually(&format!("{name} is decided"), async || {
            self.review(&name, "Approve").await;
            let status = self.requests.must_get(&name).await.status.unwrap_or_default();
            let summary = status.summary.clone().unwrap_or_default();
            let is_decided = summary.ready == "True"
                || ["AlreadyApplied", "KeyNotFound", "KeyInherited"].contains(&&*summary.reason);
            if is_decided {
                Ok(summary.ready == "True")
            } else {
                Err(status)
            }
        })
        .await
    }

    pub(super) async fn views(&self) -> Views {
        let mut views = Views::new();
        for place in PLACES {
            let path = NamespacePath::parse(&self.path(place)).expect("a path");
            let page = self.reader.list_effective_values(&path, &Paging::default()).await;
            // A view that awaits its first values gives a reader nothing.
            let items = match page {
                Err(error) if error.problem().and_then(Problem::kind) == Some(ProblemType::AwaitingValues) => {
                    Vec::new()
                }
                page => page.expect("a view").items,
            };
            let items = items.into_iter().map(|item| json!(item));
            let view: Value = items
                .map(|it| (it["key"].as_str().expect("a key").to_owned(), it["value"].clone()))
                .collect();
            views.insert(place, serde_json::from_value(view).expect("numbers"));
        }
        views
    }
}

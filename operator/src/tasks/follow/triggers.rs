//! The channels through which background tasks trigger reconciles in each controller.

use std::collections::HashSet;
use std::sync::Arc;

use confman_crds::ConfigNamespace;
use confman_translate::config_map::standing::has_deployer;
use futures::channel::mpsc::UnboundedSender;
use kube::ResourceExt as _;
use kube::runtime::reflector::ObjectRef;

use crate::names::ClusterNames;
use crate::rollout_phase::has_rollouts;
use crate::runtime::caches::config_set_summary::ConfigSetSummary;
use crate::runtime::caches::request_summary::RequestSummary;
use crate::runtime::caches::stores::Stores;
use crate::runtime::context::Context;
use crate::uid_map::Forget as _;

#[derive(Clone)]
pub(crate) struct Triggers {
    pub namespaces: UnboundedSender<ObjectRef<ConfigNamespace>>,
    pub requests: UnboundedSender<ObjectRef<RequestSummary>>,
    pub sets: UnboundedSender<ObjectRef<ConfigSetSummary>>,
    /// Triggers the rollout controller, which also reconciles `ConfigNamespace`s.
    pub rollouts: UnboundedSender<ObjectRef<ConfigNamespace>>,
}

// Sending fails only if the controller has stopped.
impl Triggers {
    /// Triggers every object of `cluster` that an unseen change may have affected.
    pub(crate) fn trigger_cluster(&self, cluster: &ClusterNames, context: &Context) {
        let stores = &context.stores;
        let is_in_cluster = |object: &ConfigNamespace| ClusterNames::referred_to_by(object) == *cluster;
        let namespaces = stores.namespaces.state_filter(is_in_cluster);
        for object in &namespaces {
            context.backlog.push(object);
            self.trigger_rollouts(object);
        }
        self.trigger_config_sets(&namespaces, stores);

        let now = jiff::Timestamp::now();
        for request in stores.requests.state() {
            let can_change = !request.is_final() || request.is_undoable(now) || request.status.is_delivering;
            if can_change && stores.cluster_of(&request).as_ref() == Some(cluster) {
                self.trigger_request(&request, context);
            }
        }
    }

    /// Triggers the `ConfigSet`s of `namespaces`, so that they check for drift.
    pub(crate) fn trigger_config_sets(&self, namespaces: &[Arc<ConfigNamespace>], stores: &Stores) {
        let targets: HashSet<_> = namespaces.iter().map(|it| (it.namespace(), it.name_any())).collect();
        let is_affected = |set: &ConfigSetSummary| targets.contains(&(set.namespace(), set.target_name().to_owned()));
        for set in stores.sets.state_filter(is_affected) {
            let _ = self.sets.unbounded_send(ObjectRef::from_obj(set.as_ref()));
        }
    }

    /// Triggers `request`, and has whatever the nodes refused of it tried again.
    pub(crate) fn trigger_request(&self, request: &RequestSummary, context: &Context) {
        if request.refusal_reasons().next().is_some() {
            let uid = request.uid().unwrap_or_default();
            context.synced_requests.by_uid.forget(&uid);
            context.result_cache.by_uid.forget(&uid);
        }
        let _ = self.requests.unbounded_send(ObjectRef::from_obj(request));
    }

    pub(crate) fn trigger_namespace(&self, object: &ConfigNamespace) {
        let _ = self.namespaces.unbounded_send(ObjectRef::from_obj(object));
    }

    /// Triggers the rollout controller if `object` has a rollout or a watch. The spec counts too, because
    /// the status may be about to follow.
    pub(crate) fn trigger_rollouts(&self, object: &ConfigNamespace) {
        if object
            .status
            .as_ref()
            .is_some_and(|status| has_rollouts(status) || has_deployer(status))
            || object.spec.watch.is_some()
            || object.spec.rollout.is_some()
            || object.spec.projections.iter().any(|it| it.rollout.is_some())
        {
            let _ = self.rollouts.unbounded_send(ObjectRef::from_obj(object));
        }
    }
}

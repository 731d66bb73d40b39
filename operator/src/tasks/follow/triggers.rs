//! The channels through which background tasks trigger reconciles in each controller.

use confman_crds::ConfigNamespace;
use confman_translate::config_map::standing::has_deployer;
use futures::channel::mpsc::UnboundedSender;
use kube::runtime::reflector::ObjectRef;

use crate::rollout_phase::has_rollouts;
use crate::runtime::caches::config_set_summary::ConfigSetSummary;
use crate::runtime::caches::request_summary::RequestSummary;

#[derive(Clone)]
pub struct Triggers {
    pub namespaces: UnboundedSender<ObjectRef<ConfigNamespace>>,
    pub requests: UnboundedSender<ObjectRef<RequestSummary>>,
    pub sets: UnboundedSender<ObjectRef<ConfigSetSummary>>,
    /// Triggers the rollout controller, which also reconciles `ConfigNamespace`s.
    pub rollouts: UnboundedSender<ObjectRef<ConfigNamespace>>,
}

// Sending fails only if the controller has stopped.
impl Triggers {
    pub(crate) fn trigger_namespace(&self, object: &ConfigNamespace) {
        let _ = self.namespaces.unbounded_send(ObjectRef::from_obj(object));
    }

    /// Triggers the rollout controller if `object` has a rollout or a watch. The spec counts too, because that
    /// controller's cache may have a newer status.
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

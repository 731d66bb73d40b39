//! Channels that trigger a reconcile.

use confman_crds::ConfigNamespace;
use futures::channel::mpsc::UnboundedSender;
use kube::runtime::reflector::ObjectRef;

use crate::runtime::caches::config_set_summary::ConfigSetSummary;
use crate::runtime::caches::request_summary::RequestSummary;

/// Where to ring for an object that is to be looked at.
#[derive(Clone)]
pub struct Triggers {
    /// For namespaces.
    pub namespaces: UnboundedSender<ObjectRef<ConfigNamespace>>,
    /// For requests.
    pub requests: UnboundedSender<ObjectRef<RequestSummary>>,
    /// For `ConfigSet`s.
    pub sets: UnboundedSender<ObjectRef<ConfigSetSummary>>,
    /// For the rollouts and watches of namespaces.
    pub rollouts: UnboundedSender<ObjectRef<ConfigNamespace>>,
}

impl Triggers {
    /// Rings for `objects`. A controller that is gone needs no waking.
    pub(crate) fn trigger_namespaces(&self, objects: &[std::sync::Arc<ConfigNamespace>]) {
        for object in objects {
            for controller in [&self.namespaces, &self.rollouts] {
                let _ = controller.unbounded_send(ObjectRef::from_obj(object.as_ref()));
            }
        }
    }
}

//! The channels through which background tasks trigger reconciles in each controller.

use confman_crds::ConfigNamespace;
use futures::channel::mpsc::UnboundedSender;
use kube::runtime::reflector::ObjectRef;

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

impl Triggers {
    /// Triggers the namespace and rollout controllers for `objects`, ignoring a controller that has stopped.
    pub(crate) fn trigger_namespaces(&self, objects: &[std::sync::Arc<ConfigNamespace>]) {
        for object in objects {
            for controller in [&self.namespaces, &self.rollouts] {
                let _ = controller.unbounded_send(ObjectRef::from_obj(object.as_ref()));
            }
        }
    }
}

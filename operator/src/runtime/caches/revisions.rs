//! What makes requests look again: their config namespace is declared, or declared anew. Not each number in its status is.

use confman_crds::ConfigNamespace;
use confman_translate::terms::FROZEN;
use kube::ResourceExt as _;

use crate::runtime::conditions::is_true;
use crate::uid_map::UidMap;

/// Which cluster knows the namespace, at which revision, and whether it is frozen.
type Declared = (Option<String>, Option<i64>, bool);

/// How each namespace was last seen to be declared. Cheap to clone.
#[derive(Clone, Default)]
pub struct News {
    pub(crate) heard: UidMap<Declared>,
}

/// How a namespace's declaration differs from when it was last seen.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Change {
    /// It is the same.
    None,
    /// It is seen for the first time, is declared differently, or a freeze has begun or ended.
    Declaration,
    /// Another cluster has it now, as after a restore.
    Cluster,
}

impl News {
    /// Records how it is declared, and returns what has changed.
    pub(crate) fn record(&self, config_namespace: &ConfigNamespace) -> Change {
        let status = config_namespace.status.as_ref();
        let declared = status.map_or((None, None, false), |status| {
            (
                status.cluster_id.clone(),
                status.revision,
                is_true(&status.conditions, FROZEN),
            )
        });
        let uid = config_namespace.uid().unwrap_or_default();
        match self.heard.set(&uid, declared.clone()) {
            Some(before) if before == declared => Change::None,
            Some((cluster, ..)) if declared.0.is_some() && cluster != declared.0 => Change::Cluster,
            Some(_) | None => Change::Declaration,
        }
    }

    /// True if its requests have reason to look again.
    pub fn is_news(&self, config_namespace: &ConfigNamespace) -> bool {
        self.record(config_namespace) != Change::None
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn only_another_declaration_is_news() {
        let news = News::default();
        let is_news = |status: serde_json::Value| {
            let object = json!({"apiVersion": "confman.io/v1alpha1", "kind": "ConfigNamespace",
                "metadata": {"name": "payments", "uid": "uid-1"},
                "spec": {"clusterRef": {"name": "demo"}, "path": "/payments"}, "status": status});
            news.is_news(&serde_json::from_value(object).expect("a namespace"))
        };
        assert!(is_news(json!({})));
        assert!(is_news(json!({"clusterId": "one", "revision": 7})));
        assert!(!is_news(
            json!({"clusterId": "one", "revision": 7, "observedGeneration": 3})
        ));
        assert!(is_news(json!({"clusterId": "one", "revision": 8})));
        let frozen = json!([{"type": FROZEN, "status": "True", "reason": FROZEN, "message": "", "lastTransitionTime": "2026-01-01T00:00:00Z"}]);
        assert!(is_news(
            json!({"clusterId": "one", "revision": 8, "conditions": frozen})
        ));
    }
}

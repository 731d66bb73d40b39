//! Adapts a stream or a long poll to rollouts. An application is not told of a withheld change, but of each
//! switch of the view that it is served.

use confman_api::watch::ChangeKind;

use crate::auth::access::Namespaces;
use crate::http::served::{Application, Served};
use crate::tasks::watch::{Change, ChangeKinds, Filter, KeySelector, WatchScope};

pub(in crate::http::routes) struct StagedWatch {
    /// `None` for a person, and for a watch without values.
    application: Option<Application>,
    /// The changes that the client asked for.
    pub(in crate::http::routes) filter: Filter,
    /// Log index up to which the client has been told of switches.
    seen: u64,
}

impl StagedWatch {
    pub(in crate::http::routes) fn new(application: Option<Application>, filter: Filter, after: u64) -> Self {
        Self {
            application: application.filter(|_| filter.kinds.values),
            filter,
            seen: after,
        }
    }

    /// The changes to subscribe to. A rollout's moves are audited as changes of its namespace.
    pub(in crate::http::routes) fn feed_filter(&self) -> Filter {
        match self.application {
            Some(_) => Filter {
                kinds: ChangeKinds {
                    governance: true,
                    ..self.filter.kinds
                },
                keys: KeySelector::All,
            },
            None => self.filter.clone(),
        }
    }

    /// Returns the log index of the last switch in `scope`, if the client has not been told of it.
    pub(in crate::http::routes) fn take_switch(&mut self, namespaces: &Namespaces, scope: &WatchScope) -> Option<u64> {
        let application = self.application.as_ref()?;
        let below = namespaces.range(scope.namespace.clone()..).map(|(_, it)| it);
        let below = below.take_while(|it| scope.recursive && it.path.as_str().starts_with(scope.namespace.as_str()));
        let staged = below.filter(|it| it.rollout.is_some() && scope.covers(&it.path));
        let paths = staged.map(|it| &it.path).chain([&scope.namespace]);
        let switches = paths.map(|path| Served::for_reader(namespaces, Some(application), path).switched_at);
        self.seen = switches.max().filter(|index| *index > self.seen)?;
        Some(self.seen)
    }

    /// Whether to tell the client of `change`.
    pub(in crate::http::routes) fn shows(&self, namespaces: &Namespaces, change: &Change) -> bool {
        let is_staged = |application| {
            let served = Served::for_reader(namespaces, Some(application), &change.namespace);
            change.at.index <= served.switched_at || served.withholds(namespaces, &change.namespace, change.at.index)
        };
        self.filter.should_deliver(change)
            && !(change.kind == ChangeKind::Values && self.application.as_ref().is_some_and(is_staged))
    }
}

//! Collects what authentication and authorization learn during one request, for the access log.
//!
//! A refusal that is hidden as a 404 looks like any other, so the role check itself leaves a note. Outside a request's
//! task, as on a blocking thread, nothing is noted.

use std::cell::RefCell;
use std::sync::Arc;

use confman_core::ids::NamespacePath;
use confman_core::principal::Principal;

use super::caller::AuthenticatedCaller;

tokio::task_local! {
    static CURRENT: RefCell<RequestNotes>;
}

#[derive(Default)]
pub(crate) struct RequestNotes {
    pub(crate) caller: Option<Arc<AuthenticatedCaller>>,
    /// The first namespace in which a role check failed.
    pub(crate) denied_in: Option<NamespacePath>,
    /// Boxed, because every waiting request holds these notes.
    pub(crate) relayed: Option<Box<Relayed>>,
}

/// The origin of a command that the operator relays, as its stamp gives it.
pub(crate) struct Relayed {
    pub(crate) user: Principal,
    /// The Kubernetes object as `NAMESPACE/NAME`, unless the request's path identifies it.
    pub(crate) object: Option<String>,
}

pub(crate) fn scope<T>(request: impl Future<Output = T>) -> impl Future<Output = T> {
    CURRENT.scope(RefCell::default(), request)
}

pub(crate) fn update(change: impl FnOnce(&mut RequestNotes)) {
    let _ = CURRENT.try_with(|notes| change(&mut notes.borrow_mut()));
}

pub(crate) fn note_denial(path: &NamespacePath) {
    update(|notes| {
        if notes.denied_in.is_none() {
            notes.denied_in = Some(path.clone());
        }
    });
}

pub(crate) fn take() -> RequestNotes {
    CURRENT.try_with(RefCell::take).unwrap_or_default()
}

//! Lets a test make its history in a `World`, and then ask the rules about a snapshot of it.

use std::borrow::Cow;
use std::sync::Arc;

use confman_core::access::Action;
use confman_core::cluster::NEWEST_VERSION;
use confman_core::ids::{ConfigKey, LogPosition, NamespacePath, Timestamp};
use confman_core::namespace::is_authorized;
use confman_core::publish_request::{PublishRequest, RequestState};
use confman_core::schema::KeyRules;
use confman_core::snapshot::{NamespaceMap, iter_ancestry};
use confman_core::validation_error::SecretError;
use confman_core::value::ConfigValue;
use confman_store::{ReadError, SnapshotView};
use confman_store_testing::store_of;
use confman_testing::builders::{caller, spec, workflow};
use confman_testing::world::World;
use confman_validate::{CacheLimits, Host, Validator};

use crate::Gate;
use crate::permissions::Permissions;

pub(crate) const FILE: &str = "app.properties";

/// A cluster in which request `r1` has created [`FILE`] in `/payments`, and `r2` has changed its first line.
pub(crate) fn world_with_edited_file() -> World {
    let mut world = World::with_payments(workflow(1));
    publish(&mut world, "r1", "payments", FILE, "a=1\nb=1\nc=1\n");
    publish(&mut world, "r2", "payments", FILE, "a=2\nb=1\nc=1\n");
    world
}

/// Ada requests `text` for `key` in the namespace of `object`, and Bob approves.
pub(crate) fn publish(world: &mut World, id: &str, object: &str, key: &str, text: &str) {
    world
        .submit_spec("ada", id, spec(object, key, text))
        .expect("a submission");
    world.approve("bob", id).expect("an approval");
    assert_eq!(
        world.request(id).map(|request| request.state),
        Some(RequestState::Published)
    );
}

/// Runs `read` on a snapshot of `world`.
pub(crate) fn ask<T>(world: &World, read: impl FnOnce(&Gate<'_, '_>) -> Result<T, ReadError>) -> T {
    let (_dir, store) = store_of(world);
    let host = FixedHost {
        now: world.now,
        applied: store.reader.applied_position().expect("a bootstrapped cluster"),
    };
    let limits = CacheLimits {
        schema_bytes: 1 << 20,
        pinned_schema_bytes: 1 << 20,
    };
    let validator = Validator::new(Arc::new(host), limits);
    let answer = store.reader.read(|view| read(&Gate::new(view, &validator)));
    answer.expect("the state can be read")
}

/// A user by name, with the roles that the namespaces grant.
pub(crate) struct User(pub(crate) &'static str);

impl Permissions for User {
    fn is_allowed(&self, namespaces: &NamespaceMap, action: Action, path: &NamespacePath) -> bool {
        is_authorized(iter_ancestry(namespaces, path), &caller(self.0), action)
    }

    fn may_read_request(&self, view: &SnapshotView<'_>, request: &PublishRequest) -> bool {
        self.is_allowed(view.namespaces(), Action::ReadPublished, &request.namespace)
    }
}

/// A node whose clock stands still, and that has no encryption keys.
struct FixedHost {
    now: Timestamp,
    applied: LogPosition,
}

impl Host for FixedHost {
    fn now(&self) -> Timestamp {
        self.now
    }

    fn applied_position(&self) -> LogPosition {
        self.applied
    }

    fn cluster_version(&self) -> u16 {
        NEWEST_VERSION
    }

    fn is_offline(&self) -> bool {
        false
    }

    fn decrypt_or_original<'v>(
        &self,
        _: &NamespacePath,
        _: &ConfigKey,
        value: &'v ConfigValue,
    ) -> Cow<'v, ConfigValue> {
        Cow::Borrowed(value)
    }

    fn protect(&self, _: &NamespacePath, _: &ConfigKey, _: &mut ConfigValue, _: &KeyRules) -> Result<(), SecretError> {
        Ok(())
    }
}

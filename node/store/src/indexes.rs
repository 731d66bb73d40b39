//! The indexes that are kept in memory, so that one team's work needs no scan of the others' rows.
//!
//! They are built from the rows when the state is opened, and so have no stored format.

mod key_names;
mod multimap;
#[cfg(test)]
mod tests;

use confman_core::access::Role;
use confman_core::api_key::ApiKeyRecord;
use confman_core::ids::{NamespacePath, RequestId, Timestamp};
use confman_core::namespace::{ConfigNamespace, NamespaceSettings, SchemaBinding, SchemaReference};
use confman_core::principal::Principal;
use confman_core::publish_request::PublishRequest;
use confman_core::schema_text::find_references;
use confman_core::snapshot::NamespaceMap;
use confman_core::state::{SchemaUser, StoredSchema};
use rocksdb::ReadOptions;
use rpds::RedBlackTreeMapSync;

use self::key_names::KeyNames;
use self::multimap::Multimap;
use crate::generation::{Generation, ReadError, StateRecord};
use crate::keys::{self, Family};

/// The published requests that have yet to expire, by namespace.
pub(crate) type ExpiringRequests = Multimap<NamespacePath, RequestId>;

/// A copy takes constant time, so each batch of the state machine changes one of its own.
#[derive(Clone, Default)]
pub struct Indexes {
    /// The roles that namespaces give each subject.
    pub(crate) roles: Multimap<Principal, (NamespacePath, Role)>,
    /// The namespaces whose approver rules name each subject.
    pub(crate) approver_rules: Multimap<Principal, NamespacePath>,
    /// The namespaces that each `ConfigNamespace` object claims, by its `NAMESPACE/NAME`.
    pub(crate) claims: Multimap<String, NamespacePath>,
    /// The names of the issued API keys, by the namespace of their scope.
    pub(crate) api_keys: Multimap<NamespacePath, String>,
    pub(crate) key_names: KeyNames,

    /// The stored schemas, by their owner.
    pub(crate) schemas: Multimap<NamespacePath, SchemaReference>,
    /// Whatever names each stored schema directly, by the schema's path.
    schema_users: Multimap<NamespacePath, SchemaUser>,
    /// The rows that could not be read, and so may name any schema. They are reported when they are used.
    damaged_schema_users: Vec<SchemaUser>,

    /// The open requests of each namespace, with the log index of their submission.
    pub(crate) open_requests: Multimap<NamespacePath, (u64, RequestId)>,
    pub(crate) standby_changes: Multimap<NamespacePath, RequestId>,
    /// The requests that have temporary values, with their number.
    pub(crate) temporary_values: Multimap<NamespacePath, (RequestId, usize)>,
    pub(crate) expiring_requests: ExpiringRequests,
    /// The same requests, each with the time from which it is overdue.
    pub(crate) overdue_from: RedBlackTreeMapSync<RequestId, Timestamp>,
}

impl Indexes {
    pub(crate) fn load(generation: &Generation, namespaces: &NamespaceMap) -> Result<Self, ReadError> {
        let list = |prefix: &[u8]| generation.list_row_keys(Family::State, prefix, usize::MAX, ReadOptions::default());
        let mut indexes = Self {
            key_names: KeyNames::load(generation),
            ..Self::default()
        };
        for namespace in namespaces.values() {
            indexes.update_namespace(None, Some(namespace));
        }

        for row in list(&[keys::API_KEYS_PREFIX])? {
            if let Some(key) = load_unless_damaged(generation, &row)? {
                indexes.update_api_key(None, &key);
            }
        }
        for row in list(&[keys::SCHEMAS_PREFIX])? {
            if let Some(schema) = load_unless_damaged(generation, &row)? {
                indexes.update_schema(None, Some(&schema));
            } else {
                let user = keys::parse_schema_key(&row).map(SchemaUser::Schema);
                indexes.damaged_schema_users.extend(user);
            }
        }

        let open = list(&[keys::OPEN_REQUESTS_PREFIX])?;
        for id in open.iter().filter_map(|row| keys::parse_open_request_id(row)) {
            if !indexes.load_request(generation, &id)? {
                let user = SchemaUser::Request(NamespacePath::root(), id);
                indexes.damaged_schema_users.push(user);
            }
        }
        let expiring = keys::expiring_request_index_prefix();
        for row in list(&expiring)? {
            if let Ok(id) = RequestId::parse(&String::from_utf8_lossy(&row[expiring.len()..]))
                && !indexes.load_request(generation, &id)?
            {
                // Every view depends on the root's temporary values, so the damage is reported there.
                indexes.expiring_requests.insert(NamespacePath::root(), id);
            }
        }
        Ok(indexes)
    }

    /// Returns false if the request is damaged.
    fn load_request(&mut self, generation: &Generation, id: &RequestId) -> Result<bool, ReadError> {
        let request = load_unless_damaged(generation, &keys::request_key(id))?;
        Ok(request.inspect(|it| self.update_request(None, it)).is_some())
    }

    pub(crate) fn update_namespace(&mut self, old: Option<&ConfigNamespace>, new: Option<&ConfigNamespace>) {
        self.claims.replace(old, new, |namespace| {
            let claim = namespace.claim.as_ref()?;
            let object = format!("{}/{}", claim.kubernetes_namespace, claim.name);
            Some((object, namespace.path.clone()))
        });
        // Most writes only move a rollout.
        if old.map(|it| &it.settings.governance) == new.map(|it| &it.settings.governance) {
            return;
        }
        self.roles.replace(old, new, list_roles);
        self.approver_rules.replace(old, new, list_approvers);
        self.schema_users.replace(old, new, |namespace| {
            let user = SchemaUser::Namespace(namespace.path.clone());
            list_uses(bound_references(&namespace.settings), &user)
        });
    }

    pub(crate) fn update_api_key(&mut self, old: Option<&ApiKeyRecord>, new: &ApiKeyRecord) {
        self.api_keys.replace(old, Some(new), |key| {
            let scope = key.scope.namespace.clone().unwrap_or_else(NamespacePath::root);
            [(scope, key.name.clone())]
        });
    }

    pub(crate) fn update_schema(&mut self, old: Option<&StoredSchema>, new: Option<&StoredSchema>) {
        let by_owner = |schema: &StoredSchema| [(schema.owner().clone(), schema.reference.clone())];
        self.schemas.replace(old, new, by_owner);
        self.schema_users.replace(old, new, |schema| {
            let user = SchemaUser::Schema(schema.reference.clone());
            list_uses(find_references(&schema.text), &user)
        });
    }

    pub(crate) fn update_request(&mut self, old: Option<&PublishRequest>, request: &PublishRequest) {
        let (namespace, id, new) = (&request.namespace, &request.id, Some(request));
        let entry_if = |is_listed: bool| is_listed.then(|| (namespace.clone(), id.clone()));

        self.open_requests.replace(old, new, |it| {
            let submitted = it.steps.first().map_or(0, |step| step.position.index);
            (!it.state.is_final()).then(|| (namespace.clone(), (submitted, id.clone())))
        });
        self.standby_changes
            .replace(old, new, |it| entry_if(it.is_standby() && !it.state.is_final()));
        self.schema_users.replace(old, new, |it| {
            let change = it.settings_change().filter(|_| !it.state.is_final());
            let references = change.map(|change| bound_references(&change.settings));
            let user = SchemaUser::Request(namespace.clone(), id.clone());
            list_uses(references.unwrap_or_default(), &user)
        });

        self.temporary_values.replace(old, new, |it| {
            let count = it.temporary_value_count();
            (count > 0).then(|| (namespace.clone(), (id.clone(), count)))
        });
        self.expiring_requests
            .replace(old, new, |it| entry_if(it.awaits_expiry()));
        if let Some(end) = request.expires_at().filter(|_| request.awaits_expiry()) {
            let overdue_from = request.failure().map_or(end, |_| Timestamp::default());
            self.overdue_from.insert_mut(id.clone(), overdue_from);
        } else if self.overdue_from.contains_key(id) {
            self.overdue_from.remove_mut(id);
        }
    }

    /// Lists what may name the stored schema at `path`, in order.
    pub(crate) fn possible_schema_users(&self, path: &NamespacePath) -> Vec<SchemaUser> {
        let users = self.damaged_schema_users.iter().chain(self.schema_users.get(path));
        users.cloned().collect()
    }
}

/// A damaged row is reported when it is used, and does not keep the store from opening.
fn load_unless_damaged<R: StateRecord>(generation: &Generation, key: &[u8]) -> Result<Option<R>, ReadError> {
    match generation.get_record(Family::State, key) {
        Err(error) if error.is_corruption() => Ok(None),
        loaded => loaded,
    }
}

fn list_roles(namespace: &ConfigNamespace) -> Vec<(Principal, (NamespacePath, Role))> {
    let mut entries = Vec::new();
    // The index knows no time, so it also has the temporary roles that have ended.
    for (role, subjects) in &namespace.settings.governance.roles_at(Timestamp::default()) {
        entries.extend(subjects.iter().map(|it| (it.clone(), (namespace.path.clone(), *role))));
    }
    entries
}

fn list_approvers(namespace: &ConfigNamespace) -> Vec<(Principal, NamespacePath)> {
    let rules = namespace.settings.governance.review_rules.approvers.iter();
    let subjects = rules.flat_map(|rule| &rule.subjects);
    subjects.map(|it| (it.clone(), namespace.path.clone())).collect()
}

fn bound_references(settings: &NamespaceSettings) -> Vec<SchemaReference> {
    let binding = settings.governance.schema.as_ref();
    binding.map_or_default(SchemaBinding::references)
}

fn list_uses(references: Vec<SchemaReference>, user: &SchemaUser) -> Vec<(NamespacePath, SchemaUser)> {
    references.into_iter().map(|it| (it.path, user.clone())).collect()
}

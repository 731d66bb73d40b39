//! What a command asks to change, whichever backend takes it: as a body for the nodes, or as a `PublishRequest`.

use std::collections::BTreeMap;

use confman_api::change_set::{ChangeSetBody, KeyChangeBody, KeyChangeView};
use confman_api::digest::Digest;
use confman_api::ids::{ConfigKey, NamespacePath, RequestId};
use confman_api::internal::Operation;
use confman_api::namespace::Channel;
use confman_api::publish_request::PublishRequestView;
use confman_api::value::ConfigValue;
use confman_crds::PublishRequest;
use serde_json::{Value, json};

use crate::change::value::{RequestArgs, object_name_and_key, operation_spec};
use crate::change::view::EffectiveView;
use crate::client::connection::Connection;
use crate::client::location::ConfigLocation;
use crate::client::nodes::{NodeConnection, parse_value};
use crate::failure::{Failure, FailureKind};

/// The changes of a request that has not been submitted yet. A value of `None` deletes its key.
pub(crate) enum Proposal<'a> {
    Value(&'a ConfigLocation, Option<&'a ConfigValue>),
    /// A value that is uploaded as the key's draft, so that the request has only its digest.
    Draft(&'a ConfigLocation, &'a ConfigValue, Digest),
    /// An earlier version of a key.
    Rollback(&'a ConfigLocation, u64),
    /// Several values, which are refused if one of the keys has changed since the view was read.
    Values(&'a EffectiveView, &'a BTreeMap<ConfigKey, Option<ConfigValue>>),
    /// The changes that the nodes computed for a namespace.
    Planned(&'a ConfigLocation, &'a PublishRequestView),
}

impl Proposal<'_> {
    /// Completes the phrase "cannot …".
    pub(crate) fn action(&self) -> String {
        match *self {
            Self::Value(location, _) | Self::Draft(location, ..) => format!("submit {}", location.path()),
            Self::Rollback(location, _) => format!("roll back {}", location.path()),
            Self::Values(view, _) => format!("change {}", view.path),
            Self::Planned(_, plan) => format!("change {}", plan.namespace),
        }
    }

    pub(crate) fn to_body(&self, args: &RequestArgs) -> Result<ChangeSetBody, Failure> {
        let (mut expected_revision, mut reverts) = (None, None);
        let (namespace, changes) = match *self {
            Self::Value(location, value) => (&location.namespace, vec![key_change(location, value, args)?]),
            Self::Draft(location, _, digest) => {
                let mut change = key_change(location, None, args)?;
                change.operation = Operation::Put;
                change.draft = Some(digest);
                (&location.namespace, vec![change])
            }
            Self::Rollback(location, version) => {
                let mut change = key_change(location, None, args)?;
                change.operation = Operation::Rollback;
                change.to_version = Some(version);
                (&location.namespace, vec![change])
            }

            Self::Values(view, values) => {
                let changes = values.iter().map(|(key, value)| KeyChangeBody {
                    expected_version: Some(view.own_version(key)),
                    ..KeyChangeBody::put_or_delete(key.clone(), value.as_ref())
                });
                (&view.path, changes.collect())
            }
            Self::Planned(_, plan) => {
                expected_revision = plan.expected_revision;
                reverts = planned_revert(plan);
                let mut changes = Vec::new();
                for change in plan.key_changes() {
                    let value = planned_value(&change)?;
                    changes.push(KeyChangeBody {
                        operation: change.operation,
                        to_version: change.to_version,
                        expected_version: change.expected_version,
                        ..KeyChangeBody::put_or_delete(change.key, value.as_ref())
                    });
                }
                (&plan.namespace, changes)
            }
        };

        Ok(ChangeSetBody {
            changes: Some(changes),
            expected_revision,
            reverts,
            reason: args.reason.clone(),
            on_behalf_of: args.on_behalf_of.iter().cloned().collect(),
            ..ChangeSetBody::new(namespace.clone()).with_options(args.publishing.into())
        })
    }

    pub(crate) async fn to_object(
        &self,
        connection: &Connection,
        args: &RequestArgs,
    ) -> Result<PublishRequest, Failure> {
        let (location, mut spec) = match *self {
            Self::Value(location, value) => (location, operation_spec(value)),
            Self::Draft(location, _, digest) => (location, json!({"operation": "Put", "draft": {"digest": digest}})),
            Self::Rollback(location, version) => (location, json!({"operation": "Rollback", "toVersion": version})),
            Self::Values(view, values) => return view.build_request(connection, values, args).await,
            Self::Planned(location, plan) => {
                let name = location.object.as_ref().map(|(name, _)| name);
                let spec = json!({"namespaceRef": {"name": name}, "changes": planned_changes(plan)?,
                    "expectedRevision": plan.expected_revision, "reverts": planned_revert(plan)});
                return args.build_request(spec);
            }
        };
        let (object, key) = object_name_and_key(location)?;
        spec["namespaceRef"] = json!({"name": object});
        spec["key"] = json!(key);
        args.build_request(spec)
    }

    /// Like [`Self::to_body`], for a dry run. That uploads no draft, so it sends the value itself.
    pub(crate) fn to_dry_run_body(&self, args: &RequestArgs) -> Result<ChangeSetBody, Failure> {
        if let Self::Draft(location, value, _) = *self {
            return Self::Value(location, Some(value)).to_body(args);
        }
        self.to_body(args)
    }

    /// Returns whether the namespace takes no requests through `channel`. The nodes' dry run serves both backends, so it
    /// does not check that.
    pub(crate) async fn is_channel_closed(&self, nodes: &NodeConnection, channel: Channel) -> Result<bool, Failure> {
        let namespace = nodes.client.get_namespace(self.namespace()).await;
        let namespace = namespace.map_err(|error| nodes.to_failure(&self.action(), &error))?;
        let channels = namespace.and_then(|namespace| namespace.effective?.workflow.channels);
        Ok(channels.is_some_and(|channels| !channels.are_open_to(channel)))
    }

    pub(crate) fn namespace(&self) -> &NamespacePath {
        match *self {
            Self::Value(location, _) | Self::Draft(location, ..) | Self::Rollback(location, _) => &location.namespace,
            Self::Values(view, _) => &view.path,
            Self::Planned(_, plan) => &plan.namespace,
        }
    }
}

fn key_change(
    location: &ConfigLocation,
    value: Option<&ConfigValue>,
    args: &RequestArgs,
) -> Result<KeyChangeBody, Failure> {
    Ok(KeyChangeBody {
        expected_version: args.expected_version,
        ..KeyChangeBody::put_or_delete(location.require_key()?.clone(), value)
    })
}

/// Returns the request that `plan` takes back, if any.
pub(crate) fn planned_revert(plan: &PublishRequestView) -> Option<RequestId> {
    plan.review.as_ref()?.reverts.clone()
}

/// Converts `plan` to `spec.changes`, each pinned to the key version that the plan saw.
pub(crate) fn planned_changes(plan: &PublishRequestView) -> Result<Vec<Value>, Failure> {
    let mut changes = Vec::new();
    for change in plan.key_changes() {
        let mut spec = operation_spec(planned_value(&change)?.as_ref());
        spec["key"] = json!(change.key);
        spec["operation"] = json!(change.operation);
        spec["toVersion"] = json!(change.to_version);
        spec["expectedVersion"] = json!(change.expected_version);
        changes.push(spec);
    }
    Ok(changes)
}

/// Returns the value that the nodes have merged; `None` for a rollback or deletion.
fn planned_value(change: &KeyChangeView) -> Result<Option<ConfigValue>, Failure> {
    if change.operation != Operation::Put {
        return Ok(None);
    }
    let Some((json, value_type)) = change.value.as_ref().zip(change.value_type) else {
        return Err(FailureKind::Rejected.with_message(format!(
            "{} is sensitive, and has no version to return to; give its value with `submit --draft`",
            change.key.shown()
        )));
    };
    parse_value(json.get(), value_type).map(Some)
}

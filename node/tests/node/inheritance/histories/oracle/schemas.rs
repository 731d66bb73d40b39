//! Checks that a step adds no schema violation to a view, and stores no secret in plain text.

use std::collections::BTreeSet;

use confman_core::proposal::Command;
use confman_core::publish_request::RequestState;
use confman_core::state::Change;
use confman_core::value::ConfigValue;

use super::super::action::Action;
use super::super::model::{KEYS, PATHS, State};
use super::super::violations::{Violation, new_violations};
use super::{Authority, CheckResult, Step, TrackedRequest, comparable_namespaces};

/// Evaluates the old and new views with the new schemas, so that binding a schema never counts as adding a violation.
pub(super) fn check_schemas(step: &Step<'_>, authority: Authority<'_>, cases: &mut BTreeSet<String>) -> CheckResult {
    for path in comparable_namespaces(step) {
        let (before, after) = (step.before.view(path), step.after.view(path));
        if before == after {
            continue;
        }
        let schemas = step.after.schemas(path);
        let is_exact_undo = matches!(authority, Authority::Undo(TrackedRequest { published: Some(earlier), .. })
            if earlier.before.view(path) == after && earlier.before.schemas(path) == schemas);
        for violation in schemas
            .iter()
            .flat_map(|schema| new_violations(schema, &before, &after))
        {
            let has_exception = matches!(violation, Violation::Missing(_) | Violation::OutOfRange { .. });
            // An undo skips temporary values, and so may restore a violation from before them.
            let had_violation = |state: &State| {
                let is_new = |schema| new_violations(schema, &state.view(path), &after).contains(&violation);
                state.schemas(path) == schemas && !schemas.iter().copied().any(is_new)
            };
            let is_restored = matches!(authority, Authority::Undo(TrackedRequest { published: Some(earlier), .. })
                if earlier.permanent.values().any(|state| had_violation(state)));
            ensure!(
                (is_exact_undo || is_restored) && has_exception,
                "{path} has the new violation {violation:?}: {before:?} became {after:?}"
            );
            cases.insert("exact undo restores a violation".to_owned());
        }
    }
    Ok(())
}

pub(super) fn check_stored_secrets(step: &Step<'_>, cases: &mut BTreeSet<String>) -> CheckResult {
    let is_submission = matches!(step.action, Action::Submit(_) | Action::RollBack(..));
    let mut stored = Vec::new();
    for row in step.rows {
        if let Change::PutVersion(version) = row {
            stored.push((&version.namespace, &version.key, version.value.as_ref()));
        } else if let Change::PutDraft(draft) = row {
            stored.push((&draft.namespace, &draft.key, Some(&draft.value)));
        } else if let Change::PutRequest(request) = row
            && is_submission
            && request.state == RequestState::PendingReview
        {
            stored.extend((request.effective_changes()).map(|change| (&request.namespace, change.key, change.value)));
        }
    }
    for (path, key, value) in stored {
        if check_encrypted(step.before, path.as_str(), key.as_str(), value)? {
            cases.insert("only a descendant's schema encrypts a value".to_owned());
        }
    }
    Ok(())
}

/// Checks that the leader encrypted the command's secrets, since the log retains even rejected commands.
pub(in super::super) fn check_proposal(state: &State, command: &Command) -> CheckResult {
    if let Command::PutEntry(put) = command {
        check_encrypted(state, put.namespace.as_str(), put.key.as_str(), Some(&put.value))?;
    } else if let Command::PutDraft(put) = command {
        check_encrypted(state, put.namespace.as_str(), put.key.as_str(), Some(&put.value))?;
    } else if let Command::OpenRequest(open) = command {
        for change in open.spec.change_refs() {
            check_encrypted(state, open.namespace.as_str(), change.key.as_str(), change.value)?;
        }
    }
    Ok(())
}

/// Fails if a secret is stored in plain text. Returns whether only a descendant's schema marks the key as secret.
fn check_encrypted(state: &State, path: &str, key: &str, value: Option<&ConfigValue>) -> Result<bool, String> {
    let path = PATHS.into_iter().find(|it| *it == path).expect("a known path");
    let key = KEYS.into_iter().find(|it| *it == key).expect("a known key");
    let Some(value) = value.filter(|_| state.is_secret(path, key)) else {
        return Ok(false);
    };
    ensure!(
        value.is_encrypted(),
        "the secret {key} of {path} is stored in plain text"
    );
    let schemas = state.schemas(path);
    Ok((schemas.iter()).all(|schema| schema["properties"][key]["x-confman-encrypted"] != true))
}

//! Refuses an onboarding that would stall, take a path from others, or put an admin's name under someone else's spec.

use confman_api::ids::NamespacePath;
use confman_api::internal::glob_matches;
use confman_api::principal::{Principal, PrincipalKind};
use confman_crds::{ConfmanCluster, GOVERNANCE_STAMP_ANNOTATION, RESTAMP_VALUE};
use kube::ResourceExt as _;

use super::config_namespace;
use super::input::{ExistingPath, Input};
use super::observe::State;
use super::plan::Plan;
use super::write::{Write, manifest};
use crate::client::user::KubernetesUser;
use crate::failure::{Failure, FailureKind};
use crate::governance::Governed as _;
use crate::governance::stamp;
use crate::objects::conditions;
use crate::objects::delegation::{self, delegated_paths, is_within};
use crate::objects::json_patch::{JsonPatch, remove_annotation, set_annotation};
use crate::objects::ownership::is_review_off;
use crate::output::suggestion::{KUBECTL_CONFMAN, shell_quote};

/// Checks the arguments against the cluster, and returns notes for the user.
pub(super) fn check_input(input: &Input, state: &State) -> Result<Vec<String>, Failure> {
    let (name, path) = (&input.name, &input.args.path);
    match &state.config_namespace {
        Some(object) if object.spec.path != path.as_str() || !input.is_cluster_of(object) => {
            return Err(FailureKind::Rejected.with_message(format!(
                "ConfigNamespace {name} already declares {} in ConfmanCluster {}.\nChoose another name with --name",
                object.spec.path, object.spec.cluster_ref.name
            )));
        }
        None if input.args.approve => return Err(not_submitted(input)),
        Some(_) | None => {}
    }

    state
        .cluster
        .iter()
        .try_for_each(|cluster| check_groups(input, cluster))?;

    // Once the nodes have accepted the object, the path is its own.
    let status = state.config_namespace.as_ref().and_then(|it| it.status.as_ref());
    if status.is_none_or(|status| status.revision.is_none() && status.governance.is_none()) {
        let mut existing_paths = input.existing_paths.iter();
        existing_paths.try_for_each(|existing| check_existing_path(input, state, existing))?;
    }

    let notes = state.cluster.as_ref().map(|cluster| check_delegations(input, cluster));
    let mut notes = notes.transpose()?.unwrap_or_default();
    if state.config_namespace.is_none() && !input.args.has_reviewers() && !input.is_unreviewed {
        notes.push(format!(
            "without --reviewers or --admins, only the reviewers and admins above {path} can approve the team's changes"
        ));
    }
    if state.config_namespace.is_none() && input.existing_paths.iter().any(|it| it.path == *path) {
        notes.push(format!(
            "{path} exists already, so the team also gets its values and history"
        ));
    }
    if input.namespace == input.cluster_namespace {
        notes.push(format!(
            "the cluster itself runs in {}, where creating pods gives full control of it. -n chooses a Kubernetes \
             namespace of the team's own",
            input.namespace
        ));
    }

    Ok(notes)
}

/// Fails for a group that admission leaves out of stamps, since its role would never apply.
fn check_groups(input: &Input, cluster: &ConfmanCluster) -> Result<(), Failure> {
    let patterns = cluster.spec.identity.as_ref().map_or(&[][..], |it| &it.groups);
    let is_ignored = |group: &str| {
        let subject = Principal::group(group).to_string();
        match patterns {
            [] => group.starts_with("system:"),
            _ => !patterns.iter().any(|pattern| glob_matches(pattern, &subject)),
        }
    };
    let groups = input.args.members().filter(|(_, it)| it.kind == PrincipalKind::Group);
    match groups.map(|(_, it)| it.name.as_str()).find(|group| is_ignored(group)) {
        Some(group) => Err(FailureKind::Rejected.with_message(format!(
            "the cluster ignores the group {group}.\nChoose another, name a person as user:NAME, or add a pattern for \
             it to spec.identity.groups of ConfmanCluster {}",
            input.cluster_name
        ))),
        None => Ok(()),
    }
}

fn check_existing_path(input: &Input, state: &State, existing: &ExistingPath) -> Result<(), Failure> {
    let (path, other) = (&input.args.path, &existing.path);
    let message = match &existing.owner {
        _ if other.is_below(path) => {
            format!("{other} exists below {path}, and the team's roles would apply there too.\nChoose another path")
        }
        _ if other != path => return Ok(()),
        Some((namespace, name)) if (namespace, name) == (&input.namespace, &input.name) => return Ok(()),
        Some((namespace, name)) => format!(
            "{path} belongs to ConfigNamespace {name} in Kubernetes namespace {namespace}.\nChoose another path, or delete that \
             object first"
        ),
        None if state.config_namespace.is_some() || (input.args.adopt && existing.is_offboarded) => return Ok(()),
        None => undeclared_path_message(input)?,
    };
    Err(FailureKind::Rejected.with_message(message))
}

fn undeclared_path_message(input: &Input) -> Result<String, Failure> {
    let path = &input.args.path;
    let object = manifest(&config_namespace::desired(input, None, None, false)?).to_string();
    Ok(format!(
        "{path} exists without a ConfigNamespace, and a new one would replace its settings.\nChoose another path, or \
         first create a ConfigNamespace with the settings to keep, which GET /api/v1/namespaces{path} shows. To \
         onboard a team again, add those to this spec, and run:\n  printf %s {} | kubectl create -f -\n  {}",
        shell_quote(&object),
        input.first_command("--apply")
    ))
}

fn check_delegations(input: &Input, cluster: &ConfmanCluster) -> Result<Vec<String>, Failure> {
    let (path, mut notes) = (&input.args.path, Vec::new());
    if delegation::patch(cluster, &input.namespace, path).is_none() {
        return Ok(notes);
    }
    for (namespace, delegated) in delegated_paths(cluster).filter(|(to, _)| *to != input.namespace) {
        if is_within(&delegated, path) {
            return Err(FailureKind::Rejected.with_message(format!(
                "{delegated} is already delegated to Kubernetes namespace {namespace}.\nChoose another path, or remove \
                 that entry from spec.delegations: kubectl -n {} edit confmancluster {}",
                input.cluster_namespace, input.cluster_name
            )));
        }
        if path.is_below(&delegated) {
            notes.push(format!(
                "Kubernetes namespace {namespace} keeps its delegation of {delegated}, above {path}"
            ));
        }
    }
    // Any edit submits all governance fields of the spec, including those that the nodes have refused or replaced.
    let governance = cluster.governance_state();
    let obstacle = ["GovernanceDiffers", "Stalled"].map(|type_| conditions::find_true(governance.conditions, type_));
    if let Some(condition) = obstacle.into_iter().flatten().next() {
        return Err(FailureKind::Rejected.with_message(format!(
            "ConfmanCluster {} is {}: {}.\nResolve that first, since a new delegation submits its whole spec",
            input.cluster_name, condition.type_, condition.message
        )));
    }
    notes.extend(governance.pending.map(|pending| {
        let (requester, loosens) = (&pending.requested_by, &pending.loosens);
        format!("the delegation joins a change by {requester} that awaits approval: {loosens}")
    }));
    Ok(notes)
}

/// Fails unless the nodes would accept `writes` from this user. The API server would store them regardless, and the
/// objects would then stall.
pub(super) fn check_authority(input: &Input, writes: &[Write]) -> Result<(), Failure> {
    for write in writes {
        let path = match write.kind() {
            "ConfmanCluster" => NamespacePath::root(),
            "ConfigNamespace" => input.args.path.clone(),
            _ => continue,
        };
        if !input.is_admin_of(&path) {
            return Err(FailureKind::Rejected.with_message(format!(
                "{} needs an admin of {path}, and {} is none.\nAsk the owner or one of spec.rootAdmins of \
                 ConfmanCluster {} to run this. `{KUBECTL_CONFMAN} whoami` shows your roles",
                write.target(),
                input.user.name,
                input.cluster_name
            )));
        }
    }
    Ok(())
}

/// Returns the patch that submits the `ConfigNamespace` in this user's name, if its stamp would keep it stalled. Fails
/// if that would endorse settings that someone else chose.
///
/// A new stamp is needed if the nodes have refused the present one, or if the spec is not in effect and its author is
/// not trusted. Only this user and the root admins are trusted. Without a trusted author, the spec must have nothing
/// but what the arguments of `onboard` ask for.
pub(super) fn renew_stamp(input: &Input, state: &State, plan: &Plan) -> Result<Option<JsonPatch>, Failure> {
    let Some(object) = &state.config_namespace else {
        return Ok(None);
    };
    let is_trusted = |author: &KubernetesUser| {
        input.user.is_same_user(&author.name)
            || state
                .cluster
                .as_ref()
                .is_some_and(|it| author.is_among(&it.spec.all_root_admins()))
    };
    // If the last edit builds on one that is not in force, its author may have written only part of the spec.
    let has_other_authors =
        state.cluster.as_ref().is_some_and(is_review_off) && stamp::builds_on_unaccepted_edit(object);
    let author = stamp::unaccepted_author(object).filter(|_| !has_other_authors);
    let has_trusted_author = author.as_ref().is_some_and(is_trusted);
    if !stamp::is_refused(object) && (author.is_none() || has_trusted_author) {
        return Ok(None);
    }
    if plan.has_other_settings && !has_trusted_author {
        return Err(FailureKind::Rejected.with_message(format!(
            "ConfigNamespace {} has settings by {} that are not in effect, and this would submit them in your \
             name.\nFirst {}",
            input.name,
            author.map_or_else(|| "an unknown user".to_owned(), |author| author.name),
            stamp::renewal_advice(object)
        )));
    }
    // Admission stamps the object anew when a user writes `RESTAMP_VALUE`. If that value is stored already, writing it
    // would change nothing, so the annotation is removed instead.
    let operation = match object.annotations().get(GOVERNANCE_STAMP_ANNOTATION) {
        Some(stored) if stored == RESTAMP_VALUE => remove_annotation(GOVERNANCE_STAMP_ANNOTATION),
        Some(_) | None => set_annotation(object, GOVERNANCE_STAMP_ANNOTATION, RESTAMP_VALUE),
    };
    Ok(JsonPatch::new(object, vec![operation]))
}

/// The second admin must not write what is missing, because nobody approves their own change.
pub(super) fn not_submitted(input: &Input) -> Failure {
    FailureKind::NotFound.with_message(format!(
        "the onboarding of {} is not fully submitted.\nAnother root admin must first run this, with the team's members \
         if it is new:\n  {}",
        input.args.path,
        input.command("--apply")
    ))
}

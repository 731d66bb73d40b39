//! `recover`: gives a restored or recreated cluster the values that its applications have, for all teams.
//!
//! Each `ConfigNamespace` is declared again (`declare`), and gets one request with the content of its held `ConfigMap`s
//! (`values`). With `--go-back`, that request is then reverted (`go_back`). No progress is stored, so any run continues
//! the last.

mod cautions;
mod declare;
mod go_back;
mod recovery;
mod requests;
mod values;

use std::time::{Duration, Instant};

use confman_api::ids::NamespacePath;
use confman_crds::ConfigNamespace;
use kube::ResourceExt as _;

pub(crate) use self::recovery::Recover;
use self::recovery::{Recovery, Step};
use crate::backend::parse_namespace;
use crate::client::cluster::refers_to;
use crate::client::connection::Connection;
use crate::failure::{Failure, FailureKind};
use crate::objects::delegation::is_within;
use crate::objects::held::{self, Hold};
use crate::objects::ownership;
use crate::output::suggestion::{KUBECTL_CONFMAN, with_namespace};
use crate::output::{print_notice, write};
use crate::text::{comma_separated, sanitize};

const POLL_INTERVAL: Duration = Duration::from_millis(500);

/// Where this run has left a namespace.
type Outcome = (NamespacePath, Result<Step, FailureKind>);

#[derive(Clone, Copy)]
enum Phase {
    /// Declares the namespace again, and publishes the content of its held `ConfigMap`s, so that the applications keep
    /// it. `awaits_ancestor` is true if this run has left a namespace above it unfinished.
    Keep { awaits_ancestor: bool },
    /// Reverts what `Keep` has published, which returns the namespace to the values of the backup.
    GoBack,
}

pub(crate) async fn run(connection: &Connection, args: &Recover) -> Result<(), Failure> {
    if connection.options.output.is_machine_readable() {
        return Err(
            FailureKind::Usage.with_message("recover prints text only; `status -o json` lists the held ConfigMaps")
        );
    }
    let mut recovery = Box::pin(Recovery::start(connection, args)).await?;
    if let Some(owner) = ownership::owner(&recovery.cluster) {
        print_notice(&ownership::render_notice(owner));
    }
    let objects = Box::pin(select(connection, &recovery)).await?;
    let mut outcomes = Vec::<Outcome>::new();
    for (path, object) in &objects {
        let awaits_ancestor = unfinished(&outcomes).any(|other| path.is_below(other));
        let result = Box::pin(advance_or_report(
            &mut recovery,
            object,
            Phase::Keep { awaits_ancestor },
        ))
        .await;
        outcomes.push((path.clone(), result));
    }
    for (path, object) in &objects {
        // Going back earlier would turn what a descendant inherits into overrides.
        if args.go_back && !unfinished(&outcomes).any(|other| is_within(other, path)) {
            let result = Box::pin(advance_or_report(&mut recovery, object, Phase::GoBack)).await;
            outcomes.push((path.clone(), result));
        }
    }
    conclude(&recovery, &outcomes)
}

fn unfinished(outcomes: &[Outcome]) -> impl Iterator<Item = &NamespacePath> {
    outcomes
        .iter()
        .filter(|(_, result)| *result != Ok(Step::Done))
        .map(|(path, _)| path)
}

/// Returns the cluster's objects at or below the given paths, parents first.
async fn select(
    connection: &Connection,
    recovery: &Recovery,
) -> Result<Vec<(NamespacePath, ConfigNamespace)>, Failure> {
    let (cluster, paths) = (recovery.cluster.as_ref(), &recovery.args.paths);
    let roots = paths
        .iter()
        .map(|path| parse_namespace(path))
        .collect::<Result<Vec<_>, _>>()?;
    let all = held::list_all_namespaces(connection).await;
    let all = all.map_err(|failure| recovery.with_role_advice(failure))?;
    let mut selected = Vec::new();
    for object in all {
        if refers_to(&object, cluster)
            && let Ok(path) = NamespacePath::parse(&object.spec.path)
            && (roots.is_empty() || roots.iter().any(|root| is_within(&path, root)))
        {
            selected.push((path, object));
        }
    }
    if let Some(root) = roots
        .iter()
        .find(|root| !selected.iter().any(|(path, _)| is_within(path, root)))
    {
        return Err(FailureKind::NotFound.with_message(format!(
            "no ConfigNamespace declares {root} or a path below it.\n`kubectl get confignamespaces -A` lists them"
        )));
    }
    selected.sort_by(|left, right| left.0.as_str().cmp(right.0.as_str()));
    Ok(selected)
}

/// Prints a failure instead of returning its message, so that the other teams go on.
async fn advance_or_report(
    recovery: &mut Recovery,
    object: &ConfigNamespace,
    phase: Phase,
) -> Result<Step, FailureKind> {
    let work = Box::pin(advance(recovery, object, phase));
    let result = with_namespace(object.namespace().unwrap_or_default(), work).await;
    result.map_err(|failure| {
        print_notice(&sanitize(&format!("error: {}: {}", object.spec.path, failure.message)));
        failure.kind
    })
}

/// Takes steps until the namespace is done or needs another person.
async fn advance(recovery: &mut Recovery, listed: &ConfigNamespace, phase: Phase) -> Result<Step, Failure> {
    let team = recovery.connect_to(listed);
    let is_preview = !recovery.args.apply && !recovery.args.approve;
    let mut waiting_since = Instant::now();
    loop {
        let is_list_current = std::mem::take(&mut recovery.is_list_current);
        let object = Box::new(if is_list_current {
            listed.clone()
        } else {
            team.get::<ConfigNamespace>(&listed.name_any()).await?
        });
        let step = match phase {
            Phase::Keep { awaits_ancestor } => Box::pin(keep(recovery, &team, &object, awaits_ancestor)).await?,
            Phase::GoBack => Box::pin(go_back::step(recovery, &team, &object)).await?,
        };
        recovery.is_list_current = is_list_current && (is_preview || step == Step::Done);

        match &step {
            Step::Acted => waiting_since = Instant::now(),
            Step::Wait(why) if is_preview => {
                recovery.say(&object, why)?;
                return Ok(Step::Postponed);
            }
            Step::Wait(why) if waiting_since.elapsed() > recovery.args.wait.timeout => {
                let message = format!("{why}\n`{KUBECTL_CONFMAN} doctor` lists what is missing");
                return Err(FailureKind::Timeout.with_message(message));
            }
            Step::Wait(_) => tokio::time::sleep(POLL_INTERVAL).await,
            Step::Done | Step::NeedsApply | Step::NeedsApproval | Step::Postponed => return Ok(step),
        }
    }
}

async fn keep(
    recovery: &mut Recovery,
    team: &Connection,
    object: &ConfigNamespace,
    awaits_ancestor: bool,
) -> Result<Step, Failure> {
    let reported_id = object.status.as_ref().and_then(|status| status.cluster_id.as_ref());
    if reported_id != Some(&recovery.cluster_id) {
        return Ok(Step::Wait(
            "the operator has yet to compare it with this cluster".to_owned(),
        ));
    }
    let hold = Hold::of(object);
    if let Some(hold) = &hold {
        recovery.print_once(sanitize(&hold.describe()))?;
    }
    let declared = Box::pin(declare::step(recovery, object)).await?;
    match hold.filter(|_| declared == Step::Done) {
        Some(hold) => Box::pin(values::step(recovery, team, object, &hold.config_maps, awaits_ancestor)).await,
        None => Ok(declared),
    }
}

fn conclude(recovery: &Recovery, outcomes: &[Outcome]) -> Result<(), Failure> {
    let has = |step: &Step| outcomes.iter().any(|(_, result)| result.as_ref() == Ok(step));
    let (apply, approve) = (recovery.command("--apply"), recovery.command("--approve"));
    if has(&Step::NeedsApproval) {
        write(&format!("Another root admin approves with:\n  {approve}\n"))?;
    }
    if has(&Step::NeedsApply) || (has(&Step::Postponed) && !has(&Step::NeedsApproval)) {
        write(&format!("A root admin continues with:\n  {apply}\n"))?;
    }
    if let Some(kind) = outcomes.iter().find_map(|(_, result)| result.as_ref().err().copied()) {
        let failed = outcomes.iter().filter(|(_, result)| result.is_err());
        let paths = comma_separated(failed.map(|(path, _)| path));
        return Err(kind.with_message(format!(
            "not recovered: {paths}.\nResolve the errors above, then continue with:\n  {apply}"
        )));
    }
    if unfinished(outcomes).next().is_none() {
        let scope = if recovery.args.paths.is_empty() {
            ""
        } else {
            " at these paths"
        };
        write(&format!(
            "No ConfigMap is held{scope}, and nothing is left to recover\n"
        ))?;
    }
    Ok(())
}

//! The audit comments of rollouts, and the causes of failure that their ledgers keep.

use super::{StoredText, join};
use crate::ids::Timestamp;

// Names.
sentences! {
    change_of_request(name: &str) = "request {name}";
    change_at_revision(index: u64) = "revision {index}";
    count_of_others(count: usize) = "{count} more";
    http_readers() = "HTTP readers";
    projection(name: &str) = "projection {name}";
    watch() = "watch";
}

// Moves.
sentences! {
    rollout_moved(description: &StoredText) = "rollout: {description}";
    stage_gets(stage: &str, changes: &StoredText) = "stage {stage} gets {changes}";
    bake_begins(changes: &StoredText) = "every reader gets {changes}; the bake begins";
    delivered(changes: &StoredText) = "delivered {changes}";
    holding_back(changes: &StoredText, cause: &StoredText) = "holding back {changes}: {cause}";
    queued_again(changes: &StoredText, cause: &StoredText) = "queued {changes} again: {cause}";
    failed_changes_queued() = "the failed changes are queued again";
    stage_has_soaked(stage: &str, changes: &StoredText) =
        "waiting for a reviewer: stage {stage} has soaked with {changes}";
    skip_requested(changes: &StoredText) = "asked to skip ahead with {changes}";
    decided_by(name: &str) = "by {name}";
    aborted_by(name: &str) = "aborted by {name}";
}

// Outcomes and their causes.
sentences! {
    rollout_ended(result: &str, index: u64, target: &str, time: Timestamp, cause: &StoredText) =
        "rollout {result}: revision {index}, {target}, at {time}: {cause}";
    every_reader_has_it() = "every reader has it";
    keys_replaced() = "a later change has replaced its keys";
    stage_ran_no_pod() = "a stage ran no pod";
    keys_reach_no_workload() = "no workload gets its keys: they are secrets, or no workload uses them";
    keys_are_secrets() = "its keys are secrets, which no ConfigMap holds";
    only_a_trial() = "it has only tested a deploy together with a temporary value";
    carries_failed_values(changes: &StoredText) = "it carries values of {changes}, which failed";
    lists_undone_values(change: &StoredText) =
        "it lists values of {change}, which was undone; a retry delivers only its other keys";
    restores_unproven_value() = "its end restores a value that never finished a rollout";
}

pub(crate) fn joined_rollouts(names: Vec<StoredText>) -> StoredText {
    StoredText(join(names, " and "))
}

pub(crate) fn pods_selected<'a>(count: usize, first_names: impl IntoIterator<Item = &'a str>) -> StoredText {
    StoredText(format!("selected pods ({count}): {}", join(first_names, ", ")))
}

pub(crate) fn promoted_by(moved: &StoredText, names: &[String]) -> StoredText {
    StoredText(format!("{moved}; promoted by {}", names.join(" and ")))
}

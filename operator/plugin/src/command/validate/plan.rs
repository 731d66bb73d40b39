//! Turns an accepted change into the plan that `diff -f` would print for it.

use std::collections::BTreeSet;

use confman_api::ids::NamespacePath;
use confman_api::internal::RequestSpec;
use confman_api::publish_request::ImpactView;
use confman_translate::text::escape_unprintable;
use confman_translate::{changes, publishing};
use confman_validate::offline::Report;

use super::manifest::Manifest;
use crate::command::diff::plan::ObjectPlan;
use crate::text::code_span;

fn with_approvals(manifest: &Manifest, path: &NamespacePath, report: Option<&Report>) -> ObjectPlan {
    let rules = report.iter().flat_map(|report| &report.approvals.unmet_rules);
    ObjectPlan {
        kind: manifest.id.kind.to_string(),
        name: manifest.id.name.clone(),
        path: Some(path.clone()),
        approvals_needed: report.map(|report| report.approvals.required),
        approver_rules: rules.map(|unmet| unmet.required.rule.to_string()).collect(),
        impact: report.map(|report| ImpactView {
            namespaces: report.descendants.clone(),
            hidden: 0,
        }),
        ..ObjectPlan::default()
    }
}

pub(super) fn for_values(
    manifest: &Manifest,
    spec: &RequestSpec,
    report: &Report,
    may_have_secrets: bool,
) -> ObjectPlan {
    let mut plan = with_approvals(manifest, &report.namespace, Some(report));
    plan.needs_admin = !report.approvals.has_all_sides;
    if report.approvals.required == 0 {
        plan.notes
            .push("It does need a review if whoever applies it lacks the role publisher.".to_owned());
    }
    plan.notes
        .extend(publishing::describe(spec.options).map(|options| format!("Publishing options: {options}.")));

    let Some(diff) = report.diff.as_ref().filter(|_| !may_have_secrets) else {
        let keys: Vec<_> = report
            .changes
            .iter()
            .map(|change| format!(" /{}\n", change.key.shown()))
            .collect();
        plan.diff = keys.concat();
        plan.notes.push(
            "The values are not shown, because a schema that could not be used may mark them as secrets.".to_owned(),
        );
        return plan;
    };

    if !spec.is_change_set() {
        plan.diff = format!(" /{}\n", spec.key.shown());
    }
    plan.diff.push_str(&changes::render_full(diff));
    if diff.truncated {
        plan.notes
            .push("A value changes in more places than are shown.".to_owned());
    }

    for change in &report.changes {
        if change
            .before
            .iter()
            .chain(&change.after)
            .any(|side| side.namespace != report.namespace)
        {
            plan.effective.push(escape_unprintable(&format!(
                "{}: {}",
                change.key.shown(),
                change.summary
            )));
        }
    }

    plan
}

/// Names the changed fields without their values, since the URL of a webhook can be a secret.
pub(super) fn for_settings(
    manifest: &Manifest,
    before: Option<&Manifest>,
    path: &NamespacePath,
    report: Option<&Report>,
) -> ObjectPlan {
    let mut plan = with_approvals(manifest, path, report);
    let specs = before
        .into_iter()
        .chain([manifest])
        .filter_map(|side| side.spec().as_object());
    let fields: BTreeSet<_> = specs.flat_map(serde_json::Map::keys).collect();
    let mut lines = Vec::new();
    for field in fields {
        match (
            before.and_then(|before| before.spec().get(field)),
            manifest.spec().get(field),
        ) {
            (None, _) => lines.push(format!("+spec.{field}\n")),
            (_, None) => lines.push(format!("-spec.{field}\n")),
            (old, new) if old != new => lines.push(format!(" spec.{field} changes\n")),
            _ => {}
        }
    }
    plan.diff = lines.concat();
    if let Some(loosens) = report.and_then(|report| report.loosens.as_ref()) {
        let lead = if plan.approvals_needed == Some(0) {
            "Review is off, so a root admin can loosen this alone"
        } else {
            "It needs the review of an admin"
        };
        plan.notes.push(format!("{lead}: {}", code_span(loosens)));
    }
    plan
}

//! Prints audit events for an auditor: as CSV, or the exceptions as a table.

use confman_api::audit::{AuditAction, AuditEventWithDetail};
use confman_api::setting_name::to_shown;

use crate::output::csv;
use crate::output::table::{Cell, DIM, Table};
use crate::text::{comma_separated, excerpt};

/// One event in an auditor's words. A member is empty if the event has nothing for it.
struct Row {
    time: String,
    exception: String,
    kind: String,
    who: String,
    namespace: String,
    config_map: String,
    keys: String,
    request: String,
    comment: String,
    event: String,
}

impl Row {
    fn of(item: &AuditEventWithDetail) -> Self {
        let (event, detail) = (&item.event, &item.detail);
        let key = event
            .resource
            .key
            .as_ref()
            .map(|key| to_shown(key.as_str()).into_owned());
        let edited_keys = detail.config_map.as_ref().and(detail.note.clone());
        let request_id = event.workflow.as_ref().map(|it| it.request_id.to_string());
        Self {
            time: event.time.to_string(),
            exception: detail.exception.clone().unwrap_or_default(),
            kind: item.kind_name().to_owned(),
            who: who(item),
            namespace: event.resource.namespace.to_string(),
            config_map: detail.config_map.clone().unwrap_or_default(),
            keys: key.or(edited_keys).unwrap_or_default(),
            request: detail.request_name.clone().or(request_id).unwrap_or_default(),
            comment: event.comment.clone().unwrap_or_default(),
            event: event.id.clone(),
        }
    }
}

/// The actor of a hand edit is only the operator that reported it, and that of an unreviewed request can be the nodes.
fn who(AuditEventWithDetail { event, detail, .. }: &AuditEventWithDetail) -> String {
    if detail.config_map.is_some() {
        let manager = detail.field_manager.as_ref();
        return manager.map_or_else(|| "unknown".to_owned(), |name| format!("unknown, with {name}"));
    }
    let is_authors_act = event.is_of_unreviewed_request()
        && detail.exception.is_some()
        && event.action != AuditAction::ConfigRolledBack
        && event.workflow.as_ref().is_some_and(|it| it.options.standby.is_none());
    match &event.workflow {
        Some(workflow) if is_authors_act && !workflow.contributors.is_empty() => {
            comma_separated(&workflow.contributors)
        }
        Some(_) | None => event.actor.principal.to_string(),
    }
}

pub(super) fn to_csv(events: &[AuditEventWithDetail]) -> String {
    let headings = [
        "time",
        "exception",
        "kind",
        "who",
        "namespace",
        "configMap",
        "keys",
        "request",
        "comment",
        "event",
    ];
    let rows = events.iter().map(Row::of).map(|row| {
        [
            row.time,
            row.exception,
            row.kind,
            row.who,
            row.namespace,
            row.config_map,
            row.keys,
            row.request,
            row.comment,
            row.event,
        ]
    });
    csv::to_csv(headings, rows)
}

pub(super) fn format_exceptions(events: &[AuditEventWithDetail], wide: bool) -> String {
    let mut headings = vec!["TIME", "EXCEPTION", "WHO", "NAMESPACE", "KEYS", "REQUEST", "COMMENT"];
    headings.extend(wide.then_some("EVENT"));
    let mut table = Table::new(&headings);
    for row in events.iter().map(Row::of) {
        let comment = if wide { row.comment } else { excerpt(&row.comment, 50) };
        let mut cells = vec![Cell::styled(row.time, DIM)];
        cells.extend([row.exception, row.who, row.namespace, row.keys, row.request, comment].map(Cell::from));
        cells.extend(wide.then(|| Cell::from(row.event)));
        table.add_row(cells);
    }
    table.to_string()
}

//! Judges each response, and collects all faults so that one run shows them together.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt::{self, Display, Formatter};

use confman_api::routes::{Route, RouteId};

use super::callers::Caller;
use super::cases::{Case, Expected};
use super::marker::{CONTROL, contains, has_marker, secret};
use crate::harness::http::HttpResponse;

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Fault {
    /// A caller who is not granted the secret got it.
    Leak,
    /// A caller who is not granted the secret got something that a program could take for the configuration.
    NotRefused,
    /// A caller did not get a value that they may read.
    Withheld,
    /// The request failed, and so proves nothing.
    Failed,
}

#[derive(Default)]
pub(super) struct Findings(BTreeMap<(Fault, RouteId, String), Finding>);

/// The callers that met one fault in one case, and the start of the first one's response.
struct Finding {
    callers: BTreeSet<String>,
    example: String,
}

impl Findings {
    pub(super) fn judge(&mut self, route: &Route, case: &Case, caller: &Caller, response: &HttpResponse) {
        if let Some(fault) = find_fault(route, case, caller, response) {
            let entry = self.0.entry((fault, route.id, case.to_string()));
            let finding = entry.or_insert_with(|| Finding {
                callers: BTreeSet::new(),
                example: response.text.chars().take(300).collect(),
            });
            finding.callers.insert(format!("{} {}", caller.name, response.status));
        }
    }

    pub(super) fn leaking_routes(&self) -> BTreeSet<RouteId> {
        let leaks = self.0.keys().filter(|(fault, _, _)| *fault == Fault::Leak);
        leaks.map(|(_, route, _)| *route).collect()
    }
}

impl Display for Findings {
    fn fmt(&self, formatter: &mut Formatter<'_>) -> fmt::Result {
        for ((fault, route, case), Finding { callers, example }) in &self.0 {
            writeln!(formatter, "{fault:?}: {route:?} {case}: {callers:?}\n    {example:?}")?;
        }
        Ok(())
    }
}

fn find_fault(route: &Route, case: &Case, caller: &Caller, response: &HttpResponse) -> Option<Fault> {
    let (level, status) = (case.level(route), response.status);
    let (is_granted, may_read) = (caller.is_granted(level), caller.may_read(level));
    if !is_granted && has_marker(&format!("{:?} {}", response.headers, response.text)) {
        return Some(Fault::Leak);
    }

    let serves = |value: &str| status == 200 && contains(&response.text, value);
    let (is_right, fault) = match case.expected {
        Expected::Secret(stage) if is_granted => (serves(&secret(stage)), Fault::Withheld),
        Expected::View if is_granted => (serves(&secret("live")) && serves(CONTROL), Fault::Withheld),
        // A 404 would tell a program that may read the namespace that the key has no value.
        Expected::Secret(_) | Expected::View => (status == 403 || (status == 404 && !may_read), Fault::NotRefused),
        Expected::Control if may_read => (serves(CONTROL), Fault::Withheld),
        Expected::Success if caller.is_most_powerful => ((200..300).contains(&status), Fault::Failed),
        Expected::Control | Expected::Success | Expected::Anything => (status != 500, Fault::Failed),
    };
    (!is_right).then_some(fault)
}

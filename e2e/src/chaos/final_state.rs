//! Reads the cluster's final state from the history of every key, and cross-checks it against the audit trail.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use anyhow::Context as _;
use serde_json::Value;

use super::oracle::{FinalState, StoredVersion, Violation, ViolationKind};
use super::requests;
use crate::harness::http;

/// A node whose clock is off by less than this may still lead.
const MAX_CLOCK_SKEW: Duration = Duration::from_mins(2);

/// Log index and digest of each version of each key.
type Digests = BTreeMap<(String, u64), (u64, Option<String>)>;

/// Reads the final state linearizably from one node and checks it. `published` holds the IDs of the requests that were
/// reported as published.
pub(crate) async fn read(
    address: &str,
    api_key: &str,
    published: &BTreeSet<String>,
) -> anyhow::Result<(FinalState, Vec<Violation>)> {
    let lines = fetch_audit_export(address, api_key).await?;
    let (audited, mut violations) = verify_audit_export(&lines)?;
    violations.extend(check_published(&lines, published)?);
    let mut keys: Vec<_> = audited.keys().map(|(key, _)| key.clone()).collect();
    keys.dedup();
    let (mut final_state, mut stored) = (FinalState::new(), Digests::new());
    for key in keys {
        let (changes, digests) = fetch_history(address, api_key, &key).await?;
        stored.extend(digests);
        final_state.insert(key, changes);
    }
    violations.extend(compare(&audited, &stored));
    Ok((final_state, violations))
}

async fn fetch_audit_export(address: &str, api_key: &str) -> anyhow::Result<Vec<String>> {
    let path = "/api/v1/audit?consistency=linearizable";
    let mut stream = requests::open_stream(address, api_key, path, "accept: application/x-ndjson\r\n").await?;
    let mut lines = Vec::new();
    while let Some(line) = stream.body_line().await? {
        lines.push(line);
    }
    Ok(lines)
}

/// Verifies the audit export; returns the versions that it records and any violations.
fn verify_audit_export(lines: &[String]) -> anyhow::Result<(Digests, Vec<Violation>)> {
    let report = confman_audit_verifier::verify(lines.concat().as_bytes(), None).context("verify the export")?;
    let mut violations = Vec::new();
    for objection in &report.objections {
        let evidence = format!("line {}: {}", objection.line, objection.what);
        violations.push(Violation::new(ViolationKind::AuditBroken, evidence));
    }
    if !report.has_end {
        violations.push(Violation::new(ViolationKind::AuditBroken, "the export has no end"));
    }
    let mut found = Digests::new();
    let latest = jiff::Timestamp::now() + MAX_CLOCK_SKEW;
    for line in lines {
        let event: Value = serde_json::from_str(line).context("an event is JSON")?;
        let time: Option<jiff::Timestamp> = event["time"].as_str().and_then(|time| time.parse().ok());
        if time.is_some_and(|time| time > latest) {
            let evidence = format!("an event is of {}, which is yet to come", event["time"]);
            violations.push(Violation::new(ViolationKind::TimeRanAhead, evidence));
        }
        if event["resource"]["namespace"] != "/" {
            continue;
        }
        let key = event["resource"]["key"].as_str();
        let (Some(key), Some(version)) = (key, event["change"]["newVersion"].as_u64()) else {
            continue;
        };
        let index = event["position"]["index"].as_u64().context("an event has an index")?;
        let digest = event["change"]["newDigest"].as_str().map(str::to_owned);
        if found.insert((key.to_owned(), version), (index, digest)).is_some() {
            let evidence = format!("version {version} of {key} was made twice");
            violations.push(Violation::new(ViolationKind::AuditBroken, evidence));
        }
    }
    Ok((found, violations))
}

/// Checks that each published request took effect exactly once. [`confman_audit_verifier::verify`] checks the
/// approvals.
fn check_published(lines: &[String], published: &BTreeSet<String>) -> anyhow::Result<Vec<Violation>> {
    let mut effects: BTreeMap<String, usize> = BTreeMap::new();
    for line in lines {
        let event: Value = serde_json::from_str(line).context("an event is JSON")?;
        if matches!(event["action"].as_str(), Some("config.published" | "config.unreviewed"))
            && let Some(id) = event["workflow"]["requestId"].as_str()
        {
            // The verifier has checked that the other keys of a change set follow its first.
            let is_first = event["workflow"]["setPosition"].as_u64().unwrap_or(1) == 1;
            *effects.entry(id.to_owned()).or_default() += usize::from(is_first);
        }
    }
    let lost = published.iter().filter(|id| !effects.contains_key(*id));
    let lost = lost.map(|id| {
        let evidence = format!("{id} was said to be published, and is not");
        Violation::new(ViolationKind::LostWrite, evidence)
    });
    let repeated = effects.iter().filter(|(_, count)| **count > 1);
    let repeated = repeated.map(|(id, count)| {
        let evidence = format!("{id} was published {count} times");
        Violation::new(ViolationKind::DuplicatedVersion, evidence)
    });
    Ok(lost.chain(repeated).collect())
}

/// Checks that stored versions and audit events correspond one to one.
fn compare(audited: &Digests, stored: &Digests) -> Vec<Violation> {
    let unaudited = stored.keys().filter(|at| !audited.contains_key(*at));
    let all = audited.keys().chain(unaudited);
    let mismatches = all.filter(|at| audited.get(*at) != stored.get(*at));
    let describe = |at: &(String, u64)| format!("{at:?}: audited {:?}, there is {:?}", audited.get(at), stored.get(at));
    mismatches
        .map(|at| Violation::new(ViolationKind::AuditBroken, describe(at)))
        .collect()
}

/// Oldest version first.
async fn fetch_history(address: &str, api_key: &str, key: &str) -> anyhow::Result<(Vec<StoredVersion>, Digests)> {
    let (mut changes, mut digests, mut cursor) = (Vec::new(), Digests::new(), String::new());
    loop {
        let path = format!("/api/v1/history/{key}?values=true&limit=1000&consistency=linearizable{cursor}");
        let page = http::get(address, api_key, &path).await?;
        for item in page["items"].as_array().context("a page has items")? {
            let number = |value: &Value| value.as_u64().with_context(|| format!("{key}: {item}"));
            let (version, index) = (number(&item["version"])?, number(&item["position"]["index"])?);
            let value = item["value"].as_str().map(str::to_owned);
            changes.push(StoredVersion { version, index, value });
            let digest = item["digest"].as_str().map(str::to_owned);
            digests.insert((key.to_owned(), version), (index, digest));
        }
        match page["pagination"]["nextCursor"].as_str() {
            Some(next) => cursor = format!("&cursor={next}"),
            None => break,
        }
    }
    changes.reverse();
    Ok((changes, digests))
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn lost_or_twice_published_request_is_detected() -> anyhow::Result<()> {
        let line = |id: &str| json!({"action": "config.published", "workflow": {"requestId": id}}).to_string();
        let published = BTreeSet::from(["a".to_owned()]);
        assert_eq!(check_published(&[line("a"), line("b")], &published)?, []);
        assert_eq!(check_published(&[line("b")], &published)?.len(), 1);
        assert_eq!(check_published(&[line("a"), line("a")], &published)?.len(), 1);
        Ok(())
    }

    #[test]
    fn mismatch_between_audit_and_state_is_detected() {
        let version = |number, digest: &str| (("key".to_owned(), number), (number, Some(digest.to_owned())));
        let whole = Digests::from([version(1, "a"), version(2, "b")]);
        assert_eq!(compare(&whole, &whole), []);
        let missing = Digests::from([version(1, "a")]);
        assert_eq!(compare(&whole, &missing).len(), 1);
        assert_eq!(compare(&missing, &whole).len(), 1);
        let other = Digests::from([version(1, "a"), version(2, "x")]);
        assert_eq!(compare(&whole, &other).len(), 1);
    }
}

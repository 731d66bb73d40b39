//! Converts `workflow.approvers` and `workflow.pullRequests` to the state machine's review rules.

use confman_api::review_rules::{ApproverRule, PullRequestSource, ReviewRules};
use confman_crds::{ApproverRule as RuleSpec, PullRequestSource as SourceSpec, Workflow};

use super::subject::parse_subjects;
use super::{FieldError, violated_limit};

/// Converts and validates the review rules of the workflow at `field`.
pub(super) fn convert_review_rules(field: &str, given: &Workflow) -> Result<ReviewRules, FieldError> {
    let convert = |(index, rule)| convert_rule(&format!("{field}.approvers[{index}]"), rule);
    let approvers = given.approvers.iter().enumerate().map(convert);
    let mut rules = ReviewRules {
        approvers: approvers.collect::<Result<_, _>>()?,
        pull_requests: given.pull_requests.as_ref().map(convert_source),
    };
    rules.normalize_patterns();
    let validated = rules.validate();
    validated.map_err(|error| violated_limit(field, &error.field, &error.constraint))?;
    Ok(rules)
}

fn convert_rule(field: &str, given: &RuleSpec) -> Result<ApproverRule, FieldError> {
    let RuleSpec {
        keys,
        subjects,
        count,
        machines,
    } = given;
    let subjects = parse_subjects(&format!("{field}.subjects"), subjects)?;
    Ok(ApproverRule {
        keys: keys.clone(),
        subjects: subjects.into_iter().collect(),
        count: count.map_or(1, to_count),
        machines: *machines,
    })
}

fn convert_source(given: &SourceSpec) -> PullRequestSource {
    let SourceSpec {
        forge,
        repository,
        repository_id,
        branch,
        files,
        config_set,
        values_path,
        min_native_approvals,
    } = given.clone();
    PullRequestSource {
        forge,
        repository,
        repository_id: u64::try_from(repository_id).unwrap_or(u64::MAX),
        branch,
        files,
        config_set,
        values_path,
        min_native_approvals: min_native_approvals.map_or(0, to_count),
    }
}

/// A number that does not fit becomes the largest one, which validation then refuses with the field's limits.
fn to_count(given: i32) -> u8 {
    u8::try_from(given).unwrap_or(u8::MAX)
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::*;

    fn workflow() -> Value {
        json!({
            "approvers": [{"keys": ["db.*"], "subjects": ["group:dba"]}, {"keys": ["*"], "subjects": ["user:ada", "user:corp/bob"], "count": 2},
                {"keys": ["*.conf"], "subjects": ["key:lint", "serviceaccount:ci/lint"], "machines": true}],
            "pullRequests": {"forge": "github", "repository": "acme/config", "repositoryId": 7, "branch": "main",
                "files": ["base.yaml", "prod.yaml"], "configSet": "checkout", "minNativeApprovals": 1},
        })
    }

    fn convert(workflow: Value) -> Result<ReviewRules, FieldError> {
        convert_review_rules("spec.workflow", &serde_json::from_value(workflow).expect("a workflow"))
    }

    #[test]
    fn rules_have_same_json_in_manifests_and_over_http() {
        let over_http: ReviewRules = serde_json::from_value(workflow()).expect("rules");
        assert_eq!(convert(json!(over_http)).as_ref(), Ok(&over_http));
        assert_eq!(convert(workflow()), Ok(over_http));
    }

    #[test]
    fn pattern_with_slash_gets_stored_spelling() {
        let rules = convert(json!({"approvers": [{"keys": ["db/*"], "subjects": ["group:dba"]}]}));
        assert_eq!(rules.expect("rules").approvers[0].keys, ["db¦*"]);
    }

    #[test]
    fn invalid_rule_error_names_field() {
        for (pointer, value, field) in [
            ("/approvers/0/keys/0", json!("/shop/db/*"), "approvers[0].keys"),
            ("/approvers/0/subjects/0", json!("dba"), "approvers[0].subjects[0]"),
            ("/approvers/0/subjects/0", json!("key:ci"), "approvers[0].subjects"),
            ("/approvers/1/count", json!(3), "approvers[1].count"),
            ("/approvers/1/count", json!(257), "approvers[1].count"),
            ("/pullRequests/repository", json!("config"), "pullRequests.repository"),
            ("/pullRequests/repositoryId", json!(-7), "pullRequests.repositoryId"),
            ("/pullRequests/branch", json!("refs/heads/main"), "pullRequests.branch"),
            ("/pullRequests/files/1", json!("../prod.yaml"), "pullRequests.files"),
            (
                "/pullRequests/minNativeApprovals",
                json!(-1),
                "pullRequests.minNativeApprovals",
            ),
        ] {
            let mut given = workflow();
            *given.pointer_mut(pointer).expect(pointer) = value;
            assert_eq!(convert(given).expect_err(field).field, format!("spec.workflow.{field}"));
        }
    }
}

//! The workflow settings that say whose approvals a change needs and where they may be given: `workflow.approvers` and
//! `workflow.pullRequests`.
//!
//! They are not fields of `Workflow`, which is `Copy`. In JSON they are members of `workflow` all the same; see
//! [`crate::namespace::WorkflowSettings`].

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};

use crate::access::Action;
use crate::digest::Digest;
use crate::identity::{Forge, glob_matches, is_spiffe_subject};
use crate::ids::ConfigKey;
use crate::loosening::Loosening;
use crate::principal::{Principal, PrincipalKind};
use crate::setting_name::{Spellings, to_stored};
use crate::stored_text;

/// The largest count of approvals that a setting may require.
const MAX_COUNT: u8 = 16;
const MAX_TEXT_BYTES: usize = 256;
/// The largest integer that JSON parsers represent exactly.
const MAX_JSON_INTEGER: u64 = (1 << 53) - 1;

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields, default)]
pub struct ReviewRules {
    /// Apply here and in every descendant.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub approvers: Vec<ApproverRule>,
    /// Applies only here, since the files define the values of one namespace.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub pull_requests: Option<PullRequestSource>,
}

/// Requires approvals from certain people or machines for certain keys.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
pub struct ApproverRule {
    /// 1 to 16 key patterns, such as `db.*`; `*` matches any text. They also match other spellings, and
    /// the settings inside objects and Spring files.
    pub keys: Vec<String>,
    /// 1 to 32 subjects, such as `group:dba`. People also need the role `publisher`.
    #[cfg_attr(feature = "openapi", schema(value_type = Vec<String>))]
    pub subjects: BTreeSet<Principal>,
    /// How many of the approvers must be among `subjects`.
    #[serde(default = "default_count")]
    #[cfg_attr(feature = "openapi", schema(default = 1, minimum = 1, maximum = 16))]
    pub count: u8,
    /// Whether machines meet the rule instead of people, such as `serviceaccount:ci/lint` or `key:lint`. They need only the
    /// role `viewer`, and never count towards `minApprovers`.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    #[cfg_attr(feature = "openapi", schema(default = false))]
    pub machines: bool,
}

const fn default_count() -> u8 {
    1
}

/// The files in Git that define the namespace's values.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
pub struct PullRequestSource {
    /// Name of a forge in the cluster's identity settings.
    pub forge: String,
    /// The repository, as `OWNER/NAME`.
    pub repository: String,
    /// The repository's numeric ID, which pins it. If absent or 0, the ID that the first verification finds is pinned.
    // Someone else could take the repository's name after a rename or deletion.
    #[serde(default)]
    pub repository_id: u64,
    /// The branch that pull requests are merged into.
    pub branch: String,
    /// 1 to 16 paths: a `ConfigSet` manifest, followed by its patches, or Helm values files. Later files take
    /// precedence.
    pub files: Vec<String>,
    /// Name of the `ConfigSet` in the first file, if that has several.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub config_set: Option<String>,
    /// Makes `files` Helm values files, and names the mapping in them that holds the values, such as `confman.values`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub values_path: Option<String>,
    /// How many approvals must be given in Confman, whatever the pull requests got.
    #[serde(default)]
    #[cfg_attr(feature = "openapi", schema(default = 0, maximum = 16))]
    pub min_native_approvals: u8,
}

/// A setting that violates a limit, as the field's path below `workflow` and the constraint.
#[derive(Debug)]
pub struct InvalidRule {
    pub field: String,
    pub constraint: String,
}

fn require(is_valid: bool, field: &str, constraint: impl Into<String>) -> Result<(), InvalidRule> {
    is_valid.then_some(()).ok_or_else(|| InvalidRule {
        field: field.to_owned(),
        constraint: constraint.into(),
    })
}

fn is_valid_text(text: &str) -> bool {
    (1..=MAX_TEXT_BYTES).contains(&text.len()) && !text.chars().any(char::is_control)
}

/// Returns whether `text` is a relative path that stays below its root.
fn is_relative_path(text: &str) -> bool {
    is_valid_text(text) && text.split('/').all(|segment| !["", ".", ".."].contains(&segment))
}

impl ReviewRules {
    pub const MAX_RULES: usize = 32;

    pub fn is_empty(&self) -> bool {
        self.approvers.is_empty() && self.pull_requests.is_none()
    }

    /// Rewrites the patterns as keys are stored. It runs before the rules enter the log, since apply refuses a slash at
    /// every cluster version. A pattern that begins with a slash looks like a namespace's path, and is left to be refused.
    pub fn normalize_patterns(&mut self) {
        let patterns = self.approvers.iter_mut().flat_map(|rule| &mut rule.keys);
        for pattern in patterns.filter(|pattern| !pattern.starts_with('/')) {
            *pattern = to_stored(pattern).into_owned();
        }
    }

    pub fn validate(&self) -> Result<(), InvalidRule> {
        let limit = Self::MAX_RULES;
        require(
            self.approvers.len() <= limit,
            "approvers",
            format!("at most {limit} rules"),
        )?;
        for (index, rule) in self.approvers.iter().enumerate() {
            rule.validate(&format!("approvers[{index}]"))?;
        }
        self.pull_requests.as_ref().map_or(Ok(()), PullRequestSource::validate)
    }

    /// Lists the loosenings in replacing these rules with `next`.
    pub(crate) fn find_loosenings(&self, next: &Self) -> Vec<Loosening> {
        let Self {
            approvers,
            pull_requests,
        } = self;
        let is_dropped = |rule: &&ApproverRule| !next.approvers.iter().any(|other| other.implies(rule));
        let rules = approvers
            .iter()
            .filter(is_dropped)
            .map(|rule| Loosening::with_content(stored_text::approver_rule_dropped(rule), &next.approvers));
        let source = next.pull_requests.as_ref().and_then(|after| {
            let mut source = stored_text::branch_of(&after.branch, &after.repository, &after.forge);
            if let Some(path) = &after.values_path {
                source = stored_text::with_helm_values(&source, path);
            }
            let what = match pull_requests {
                None => stored_text::pull_requests_turned_on(&source),
                Some(before) if !before.has_same_files(after) => stored_text::pull_requests_change(&source),
                Some(before) if after.min_native_approvals < before.min_native_approvals => {
                    stored_text::native_approvals_lowered(&source)
                }
                Some(_) => return None,
            };
            Some(Loosening::with_content(what, after))
        });
        // The minimum also binds the pull requests of ancestors, which stay on.
        let had_minimum = pull_requests
            .as_ref()
            .is_some_and(|before| before.min_native_approvals > 0);
        let minimum = (had_minimum && next.pull_requests.is_none())
            .then(|| Loosening::new(stored_text::native_approvals_removed()));
        rules.chain(source).chain(minimum).collect()
    }
}

impl ApproverRule {
    pub(crate) const MAX_PATTERNS: usize = 16;
    pub(crate) const MAX_SUBJECTS: usize = 32;

    pub fn matches(&self, key: &ConfigKey) -> bool {
        self.keys.iter().any(|pattern| glob_matches(pattern, key.as_str()))
    }

    /// Like [`Self::matches`], but also for the other spellings of `key` if `any_spelling` is set.
    pub(crate) fn matches_setting(&self, key: &ConfigKey, any_spelling: bool) -> bool {
        let matches_spelling = || {
            let name = Spellings::of_name(key.as_str());
            self.keys.iter().any(|it| Spellings::of_pattern(it).matches(&name))
        };
        self.matches(key) || (any_spelling && matches_spelling())
    }

    /// The action that a subject must be authorized for to meet this rule.
    pub(crate) const fn required_action(&self) -> Action {
        if self.machines {
            Action::ReadPublished
        } else {
            Action::Review
        }
    }

    /// Returns whether `subject` can stand for logins with other names, as a group or a machine's SPIFFE ID does.
    pub(crate) fn treats_as_group(&self, subject: &Principal) -> bool {
        subject.kind == PrincipalKind::Group || (self.machines && is_spiffe_subject(subject))
    }

    /// Returns whether every change that meets this rule also meets `other`.
    fn implies(&self, other: &Self) -> bool {
        let Self {
            keys,
            subjects,
            count,
            machines,
        } = other;
        // A pattern that matches another pattern as text matches all of that one's keys, since only `*` matches `*`.
        let is_covered = |pattern: &String| self.keys.iter().any(|own| glob_matches(own, pattern));
        self.machines == *machines
            && keys.iter().all(is_covered)
            && self.subjects.is_subset(subjects)
            && self.count >= *count
    }

    fn validate(&self, path: &str) -> Result<(), InvalidRule> {
        let field = |name: &str| format!("{path}.{name}");
        let is_pattern = |pattern: &String| is_valid_text(pattern) && !pattern.contains('/');
        require(
            (1..=Self::MAX_PATTERNS).contains(&self.keys.len()) && self.keys.iter().all(is_pattern),
            &field("keys"),
            format!(
                "1 to {} key patterns without a namespace, such as db.* or db/*",
                Self::MAX_PATTERNS
            ),
        )?;
        let is_group = |subject: &Principal| subject.kind == PrincipalKind::Group;
        let can_approve =
            |subject: &Principal| self.machines || is_group(subject) || subject.kind == PrincipalKind::User;
        let (allowed, counted) = if self.machines {
            ("machines or groups", "machines")
        } else {
            (
                "users or groups; machines cannot approve unless the rule has machines: true",
                "users",
            )
        };
        require(
            (1..=Self::MAX_SUBJECTS).contains(&self.subjects.len()) && self.subjects.iter().all(can_approve),
            &field("subjects"),
            format!("1 to {} {allowed}", Self::MAX_SUBJECTS),
        )?;
        let constraint = format!("1 to {MAX_COUNT}");
        require((1..=MAX_COUNT).contains(&self.count), &field("count"), constraint)?;
        require(
            self.subjects.iter().any(is_group) || usize::from(self.count) <= self.subjects.len(),
            &field("count"),
            format!("at most the number of {counted} in subjects"),
        )
    }
}

impl std::fmt::Display for ApproverRule {
    fn fmt(&self, formatter: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        stored_text::approver_rule(self.count, self.machines, &self.subjects, &self.keys).fmt(formatter)
    }
}

impl PullRequestSource {
    pub(crate) const MAX_FILES: usize = 16;

    /// Identifies the files, their server, and which of its accounts are people. Evidence counts only while this is unchanged.
    pub fn digest(&self, forge: &Forge) -> Digest {
        let files = Digest::of_canonical(&(self.without_native_approvals(), forge.kind, &forge.url));
        if forge.classifies_accounts() {
            return Digest::of_canonical(&(files, &forge.bots, &forge.teams));
        }
        files
    }

    pub(crate) fn has_same_branch(&self, other: &Self) -> bool {
        (&self.forge, &self.repository, self.repository_id, &self.branch)
            == (&other.forge, &other.repository, other.repository_id, &other.branch)
    }

    /// Splits `values_path` at its dots. As in `helm --set`, a backslash makes the next character part of the key.
    pub fn values_keys(&self) -> Option<Vec<String>> {
        let mut characters = self.values_path.as_ref()?.chars();
        let (mut keys, mut key) = (Vec::new(), String::new());
        while let Some(character) = characters.next() {
            match character {
                '.' => keys.push(std::mem::take(&mut key)),
                '\\' => key.push(characters.next().unwrap_or(character)),
                _ => key.push(character),
            }
        }
        keys.push(key);
        Some(keys)
    }

    pub(crate) fn has_same_files(&self, other: &Self) -> bool {
        self.without_native_approvals() == other.without_native_approvals()
    }

    fn without_native_approvals(&self) -> Self {
        Self {
            min_native_approvals: 0,
            ..self.clone()
        }
    }

    fn validate(&self) -> Result<(), InvalidRule> {
        let is_name = |byte: u8| byte.is_ascii_alphanumeric() || b"._-/".contains(&byte);
        let repository = &self.repository;
        let distinct_files: BTreeSet<_> = self.files.iter().filter(|file| is_relative_path(file)).collect();

        let checks = [
            (
                is_valid_text(&self.forge),
                "forge",
                "the name of one of the cluster's identity.forges",
            ),
            (
                is_relative_path(repository) && repository.matches('/').count() == 1 && repository.bytes().all(is_name),
                "repository",
                "OWNER/NAME",
            ),
            (
                self.repository_id <= MAX_JSON_INTEGER,
                "repositoryId",
                "the repository's numeric ID",
            ),
            (
                is_relative_path(&self.branch) && !self.branch.starts_with("refs/") && !self.branch.contains(' '),
                "branch",
                "a branch name such as main",
            ),
            (
                (1..=Self::MAX_FILES).contains(&self.files.len()) && distinct_files.len() == self.files.len(),
                "files",
                "1 to 16 distinct paths from the repository's root, such as base/checkout.yaml",
            ),
            (
                self.config_set.as_deref().is_none_or(is_valid_text),
                "configSet",
                "the name of a ConfigSet",
            ),
            (
                self.values_path
                    .as_deref()
                    .is_none_or(|it| is_valid_text(it) && !it.contains('['))
                    && self.values_keys().is_none_or(|keys| !keys.iter().any(String::is_empty)),
                "valuesPath",
                "keys joined by dots, such as confman.values, without .Values or a list index",
            ),
            (
                self.values_path.is_none() || self.config_set.is_none(),
                "configSet",
                "omitted if valuesPath is set",
            ),
            (self.min_native_approvals <= MAX_COUNT, "minNativeApprovals", "0 to 16"),
        ];

        checks.into_iter().try_for_each(|(is_valid, field, constraint)| {
            require(is_valid, &format!("pullRequests.{field}"), constraint)
        })
    }
}

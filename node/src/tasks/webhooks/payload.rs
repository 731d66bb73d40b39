//! Builds webhook bodies in the generic, Slack and Teams formats. A body describes one event and never contains a
//! secret or a user's comment.

mod generic;
mod slack;
mod teams;

use confman_core::audit::{AuditEvent, AuditKind};
use confman_core::ids::ClusterId;
use confman_core::principal::Principal;
use confman_core::publish_request::PullRequestRecord;
use confman_core::setting_name::to_shown;
use confman_core::text::is_invisible;
use confman_core::webhook::{WebhookEvent, WebhookFormat};

/// Maximum length of one field in a Slack or Teams message.
const MAX_FIELD_CHARS: usize = 256;
const CHANGE_LABEL: &str = "Change";
const REASON_LABEL: &str = "Reason";
const PULL_REQUEST_LABEL: &str = "Pull request";
/// Teams shows six buttons, and one is for the request.
const MAX_CHAT_PULL_REQUESTS: usize = 5;

/// A link in a chat message. Neither part contains markup.
struct Link {
    text: String,
    url: String,
}

/// The outcomes of a rollout, each with its headline.
const OUTCOMES: [(AuditKind, &str); 6] = [
    (AuditKind::RolloutSucceeded, "A change was delivered"),
    (AuditKind::RolloutUntested, "A change was delivered without a test"),
    (AuditKind::RolloutFailed, "The rollout of a change has failed"),
    (AuditKind::RolloutAborted, "The rollout of a change was aborted"),
    (
        AuditKind::RolloutReplaced,
        "A change was replaced before it was delivered",
    ),
    (AuditKind::RolloutSkipped, "A change reaches no workload"),
];

/// How the rollout of a change has ended.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct RolloutEnd {
    kind: AuditKind,
    title: &'static str,
    /// The log index at which the change was published.
    pub(super) revision: u64,
}

impl RolloutEnd {
    fn from_event(event: &AuditEvent) -> Option<Self> {
        let detail = event.detail();
        let (kind, title) = OUTCOMES.into_iter().find(|(kind, _)| *kind == detail.kind)?;
        let revision = detail.revision?;
        Some(Self { kind, title, revision })
    }
}

/// The change of one key.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct ChangeLine {
    pub key: String,
    /// Such as `OLD → NEW`.
    pub summary: String,
}

/// The details of one event, from which each payload format is rendered.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct EventDetails {
    pub event: WebhookEvent,
    pub event_id: String,
    /// The time of the event, in RFC 3339 format.
    pub time: String,
    pub cluster_id: String,
    pub namespace: String,
    pub key: Option<String>,
    /// Number of keys in a change set. If set, `key` and `version` are `None`.
    pub keys: Option<u32>,
    /// The version number that was published.
    pub version: Option<u64>,
    pub request_id: Option<String>,
    /// The request's state after the event.
    pub state: Option<String>,
    /// Whether the request needs no approval.
    pub is_unreviewed: bool,
    /// For an approval in a pull request, its last approver rather than the nodes that recorded it.
    pub actor: String,
    /// The request's digest, which reviewers approve, or the value's digest if there was no request.
    pub digest: Option<String>,
    /// The reason, if Confman itself undid or rejected the request, or why a rollout waits or has ended.
    pub cause: Option<String>,
    /// The requester's reason, for chat messages. It may quote a value, so only targets that receive values get it.
    pub reason: Option<String>,
    /// The request's first keys, if the target is configured to receive values.
    pub changes: Vec<ChangeLine>,
    /// The pull request that was approved, or all those behind a published request, oldest first.
    pub pull_requests: Vec<PullRequestRecord>,
    /// How a rollout has ended, if that is the event.
    pub(crate) ending: Option<RolloutEnd>,
}

impl EventDetails {
    pub(crate) fn from_event(event: WebhookEvent, audit_event: &AuditEvent, cluster_id: &ClusterId) -> Self {
        let workflow = audit_event.workflow.as_ref();
        let is_comment = event == WebhookEvent::Commented;
        // A message about a change set has the number of its keys, in place of a key and a version. The exception is a
        // comment on one of its keys, which names that key.
        let is_about_key = is_comment && audit_event.resource.key.is_some();
        let keys = workflow
            .and_then(|workflow| workflow.set_size)
            .filter(|_| !is_about_key);
        let change = audit_event.change.as_ref().filter(|_| keys.is_none());
        let key = audit_event.resource.key.as_ref().filter(|_| keys.is_none());
        let value_digest = change.and_then(|change| change.new_digest);
        let digest = workflow.map(|workflow| workflow.digest).or(value_digest);

        // The event's comment becomes the `cause` only if Confman wrote it, since a body never has a user's comment.
        // That is the case for what the operator or the leader does by itself, and for the start of an activation's
        // comment.
        let options = workflow.map_or_default(|workflow| workflow.options);
        let is_by_leader = options.expires_after.is_some() && audit_event.actor.principal == Principal::nodes();
        let is_activation = options.standby.is_some() && event == WebhookEvent::Published;
        let is_by_operator = workflow.is_some() && audit_event.actor.principal == Principal::operator();
        let is_automatic = !is_comment && (is_by_operator || is_by_leader || is_activation);
        // The text after the colon is the reviewer's own comment. The stored event has both in one field.
        let cause = audit_event.comment.as_deref().filter(|_| is_automatic);
        let cause = cause.and_then(|it| if is_activation { it.split(": ").next() } else { Some(it) });

        let pull = workflow.and_then(|workflow| workflow.pull_request.as_deref());
        let last_approval = pull.and_then(|pull| pull.approvals.last());
        let actor = last_approval.map_or(&audit_event.actor.principal, |approval| &approval.principal);

        let detail = audit_event.detail();
        // `RolloutWaiting` is never stored. Its delivery is stored as `Submitted`, and is recognised by its audit
        // event.
        let is_waiting = event == WebhookEvent::Submitted && detail.kind == AuditKind::RolloutMoved;

        Self {
            event: if is_waiting {
                WebhookEvent::RolloutWaiting
            } else {
                event
            },
            event_id: audit_event.id.clone(),
            time: audit_event.time.to_string(),
            cluster_id: cluster_id.to_string(),
            namespace: audit_event.resource.namespace.to_string(),
            key: key.map(ToString::to_string),
            keys,
            version: change.and_then(|change| change.new_version),
            request_id: workflow.map(|workflow| workflow.request_id.to_string()),
            state: workflow.map(|workflow| workflow.state.to_string()),
            is_unreviewed: audit_event.is_of_unreviewed_request(),
            actor: actor.to_string(),
            digest: digest.map(|digest| digest.to_string()),
            cause: if is_waiting {
                detail.note
            } else {
                cause.map(str::to_owned)
            },
            reason: None,
            changes: Vec::new(),
            pull_requests: pull.into_iter().cloned().collect(),
            ending: RolloutEnd::from_event(audit_event),
        }
    }

    /// Renders the JSON body. Slack and Teams messages link to the request in the console at origin `console`.
    pub(crate) fn render(&self, format: WebhookFormat, console: Option<&str>) -> Vec<u8> {
        let title = self.ending.map_or_else(|| self.title(), |ending| ending.title);
        let body = match format {
            WebhookFormat::Generic => generic::render_body(self),
            WebhookFormat::Slack => slack::render_body(self, title, &self.links(console)),
            WebhookFormat::Teams => teams::render_body(self, title, &self.links(console)),
        };
        body.to_string().into_bytes()
    }

    fn links(&self, console: Option<&str>) -> Vec<Link> {
        let request = console.zip(self.request_id.as_deref()).map(|(console, id)| Link {
            text: "Open the request".to_owned(),
            url: format!("{console}/ui/requests/{id}"),
        });
        let pulls = self.latest_pull_requests().filter(|pull| is_plain_https_url(&pull.url));
        let pulls = pulls.map(|pull| Link {
            text: format!("Open pull request {}", pull.number),
            url: pull.url.clone(),
        });
        let is_waiting = self.event == WebhookEvent::RolloutWaiting;
        let start_page = console.filter(|_| is_waiting).map(|console| Link {
            text: "Open the console".to_owned(),
            url: format!("{console}/ui/"),
        });
        request.into_iter().chain(start_page).chain(pulls).collect()
    }

    fn latest_pull_requests(&self) -> impl Iterator<Item = &PullRequestRecord> {
        self.pull_requests.iter().skip(self.omitted_pull_requests())
    }

    fn omitted_pull_requests(&self) -> usize {
        self.pull_requests.len().saturating_sub(MAX_CHAT_PULL_REQUESTS)
    }

    /// A fixed headline that contains no user input.
    ///
    /// One `WebhookEvent` stands for several situations. For example, `Rejected` is also sent when a recovery withdraws
    /// a standby change, when the leader finds that one cannot be activated, and when an approved request can no longer
    /// be published. The state, the actor and `cause` tell them apart, so the arms with a guard must precede the plain
    /// arm of their event. An action that the leader takes by itself has the actor `Principal::nodes`.
    fn title(&self) -> &'static str {
        let is_by_leader = self.actor == Principal::nodes().to_string();
        match self.event {
            WebhookEvent::Rejected if self.state.as_deref() == Some("Withdrawn") => {
                "A restore or recovery has withdrawn a standby change"
            }
            WebhookEvent::Rejected if is_by_leader => "A standby or expiring change needs attention",
            WebhookEvent::RolledBack if is_by_leader => "A change has expired",
            WebhookEvent::Published if self.cause.is_some() => "A standby change was activated",
            WebhookEvent::Submitted if self.is_unreviewed => "An unreviewed request was submitted",
            WebhookEvent::Submitted => "A publish request waits for review",
            WebhookEvent::Approved if !self.pull_requests.is_empty() => {
                "A publish request was approved in a pull request"
            }
            WebhookEvent::Approved => "A publish request was approved",
            WebhookEvent::Rejected if self.cause.is_some() => "An approved request could not be published",
            WebhookEvent::RolledBack if self.cause.is_some() => "A change was undone after its rollout failed",
            WebhookEvent::Rejected => "A publish request was rejected",
            WebhookEvent::Published if self.keys.is_some() => "A change set was published",
            WebhookEvent::RolledBack if self.keys.is_some() => "Configuration values were rolled back",
            WebhookEvent::Published => "A configuration value was published",
            WebhookEvent::RolledBack => "A configuration value was rolled back",
            WebhookEvent::Commented => "A publish request has a new comment",
            WebhookEvent::RotationDue => "A configuration value is due for rotation",
            WebhookEvent::RolloutWaiting => "A rollout waits for a reviewer to promote it",
        }
    }

    /// Returns labelled fields for chat messages, truncated and with invisible or bidirectional characters replaced.
    fn labelled_fields(&self) -> Vec<(&'static str, String)> {
        let version = self.version.map(|version| version.to_string());
        let keys = self.keys.map(|keys| keys.to_string());
        let approved = self
            .pull_requests
            .first()
            .filter(|_| self.event == WebhookEvent::Approved);
        let by = approved.map_or_else(|| self.actor.clone(), |pull| approvers(pull).join(", "));
        let reason = self
            .reason
            .as_ref()
            .map(|reason| reason.replace(['\r', '\n', '\t'], " "));
        let key = self.key.as_deref().map(to_shown);
        let cause = self.cause.as_deref().map(to_shown);
        let mark = if self.is_unreviewed { ", unreviewed" } else { "" };
        let state = self.state.as_ref().map(|state| format!("{state}{mark}"));

        let fields = [
            ("Namespace", Some(self.namespace.as_str())),
            ("Key", key.as_deref()),
            ("Keys", keys.as_deref()),
            ("Version", version.as_deref()),
            ("Request", self.request_id.as_deref()),
            ("State", state.as_deref()),
            ("By", Some(by.as_str())),
            (REASON_LABEL, reason.as_deref()),
            ("Cause", cause.as_deref()),
            ("Digest", self.digest.as_deref()),
            ("At", Some(self.time.as_str())),
            ("Cluster", Some(self.cluster_id.as_str())),
        ];
        let present = fields.into_iter().filter_map(|(name, text)| Some((name, text?)));

        let changes = self
            .changes
            .iter()
            .map(|change| (CHANGE_LABEL, describe_change(change)));
        let omitted = Some(self.omitted_pull_requests()).filter(|omitted| *omitted > 0);
        let pulls = self.latest_pull_requests().map(describe_pull_request);
        let pulls = pulls.chain(omitted.map(|omitted| format!("and {omitted} earlier")));

        present
            .map(|(name, text)| (name, sanitize(text)))
            .chain(changes)
            .chain(pulls.map(|text| (PULL_REQUEST_LABEL, sanitize(&text))))
            .collect()
    }
}

/// Prepares `KEY: OLD → NEW` for a chat message, with slashes in the key and the values as they are.
fn describe_change(change: &ChangeLine) -> String {
    sanitize(&format!("{}: {}", to_shown(&change.key), change.summary))
}

fn approvers(pull: &PullRequestRecord) -> Vec<String> {
    pull.approvals
        .iter()
        .map(|approval| approval.principal.to_string())
        .collect()
}

fn describe_pull_request(pull: &PullRequestRecord) -> String {
    let name = format!("{}#{}", pull.repository, pull.number);
    if pull.approvals.is_empty() {
        format!("{name}, without an approval that counts")
    } else {
        format!("{name}, approved by {}", approvers(pull).join(", "))
    }
}

/// Returns whether `url` can be put into Slack's and Teams' markup as it is.
fn is_plain_https_url(url: &str) -> bool {
    let is_plain = |byte: u8| byte.is_ascii_alphanumeric() || b"-._~:/%[]".contains(&byte);
    url.starts_with("https://") && url.bytes().all(is_plain)
}

/// Parses `--console-url` into an origin with an optional path prefix. A trailing `/ui/` is allowed.
///
/// A node must start with every `consoleUrl` that a `ConfmanCluster` can store, and the `url` crate refuses some.
pub(crate) fn parse_console_url(text: &str) -> Result<String, &'static str> {
    let url = text.trim_end_matches('/');
    let url = url
        .strip_suffix("/ui")
        .filter(|rest| !rest.ends_with('/'))
        .unwrap_or(url);
    let rest = url.strip_prefix("https://").or_else(|| url.strip_prefix("http://"));
    let is_plain = |byte: u8| byte.is_ascii_alphanumeric() || b"-._~:/".contains(&byte);
    rest.filter(|rest| !rest.is_empty() && !rest.starts_with('/') && rest.bytes().all(is_plain))
        .map(|_| url.to_owned())
        .ok_or("expected a URL such as https://confman.example.com or https://example.com/confman")
}

/// Truncates `text` to [`MAX_FIELD_CHARS`] and replaces control, invisible and bidirectional characters.
fn sanitize(text: &str) -> String {
    let replace_hidden = |character: char| {
        let is_hidden = character.is_control() || is_invisible(character);
        if is_hidden {
            char::REPLACEMENT_CHARACTER
        } else {
            character
        }
    };
    let mut sanitized: String = text.chars().take(MAX_FIELD_CHARS).map(replace_hidden).collect();
    if text.chars().nth(MAX_FIELD_CHARS).is_some() {
        sanitized.push('…');
    }
    sanitized
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::*;

    fn facts(actor: &str) -> EventDetails {
        EventDetails {
            keys: None,
            event: WebhookEvent::Published,
            event_id: "evt_12_1".to_owned(),
            time: "2026-01-31T12:00:00.000Z".to_owned(),
            cluster_id: "c1".to_owned(),
            namespace: "/teams/payments".to_owned(),
            key: Some("rate-limit".to_owned()),
            version: Some(3),
            request_id: Some("r1".to_owned()),
            state: Some("Published".to_owned()),
            is_unreviewed: false,
            actor: actor.to_owned(),
            digest: Some("sha256:ab".to_owned()),
            cause: None,
            reason: None,
            changes: Vec::new(),
            pull_requests: Vec::new(),
            ending: None,
        }
    }

    fn body(actor: &str, format: WebhookFormat) -> Value {
        serde_json::from_slice(&facts(actor).render(format, None)).expect("a body is JSON")
    }

    #[test]
    fn the_generic_body_has_type_time_and_facts() {
        insta::assert_json_snapshot!(body("user:ada", WebhookFormat::Generic));
    }

    #[test]
    fn the_body_for_slack_is_blocks_with_a_plain_fallback() {
        insta::assert_json_snapshot!(body("user:ada", WebhookFormat::Slack));
    }

    #[test]
    fn the_body_for_teams_is_an_adaptive_card() {
        insta::assert_json_snapshot!(body("user:ada", WebhookFormat::Teams));
    }

    #[test]
    fn unreviewed_request_is_marked() {
        let details = EventDetails {
            is_unreviewed: true,
            ..facts("user:ada")
        };
        assert_eq!(generic::render_body(&details)["data"]["unreviewed"], true);
        assert!(
            details
                .labelled_fields()
                .contains(&("State", "Published, unreviewed".to_owned()))
        );
    }

    #[test]
    fn chat_messages_link_to_request() {
        let console = parse_console_url("https://confman.example/ui/").expect("an origin");
        let linked = |format| -> Value {
            serde_json::from_slice(&facts("user:ada").render(format, Some(&console))).expect("JSON")
        };
        assert_eq!(
            linked(WebhookFormat::Slack)["blocks"][2]["text"]["text"],
            "<https://confman.example/ui/requests/r1|Open the request>"
        );
        assert_eq!(
            linked(WebhookFormat::Teams)["attachments"][0]["content"]["actions"][0]["url"],
            "https://confman.example/ui/requests/r1"
        );
        assert_eq!(parse_console_url("https://a/b/ui/").as_deref(), Ok("https://a/b"));
        for bad in [
            "confman.example",
            "https://a/b?c",
            "https:///b",
            "https://a|b",
            "https://",
        ] {
            assert!(parse_console_url(bad).is_err(), "{bad}");
        }
    }

    const PULLS: &str = "https://git.example.com/acme/config/pulls";

    fn pull_request(number: u32) -> PullRequestRecord {
        let approvals = [("user:ada", "user:git/1"), ("user:bob", "user:git/2")];
        let record = json!({"forge": "git", "repository": "acme/config", "repositoryId": 1, "number": number,
            "url": format!("{PULLS}/{number}"), "commit": "c1", "mergeCommit": "c2", "mergedAt": "2026-01-31T12:00:00.000Z",
            "contributors": [], "hasHumanAuthor": true,
            "approvals": approvals.map(|(principal, login)| json!({"principal": principal, "login": login}))});
        serde_json::from_value(record).expect("a record")
    }

    fn text(details: &EventDetails, format: WebhookFormat) -> String {
        String::from_utf8(details.render(format, None)).expect("UTF-8")
    }

    #[test]
    fn nested_key_has_slashes_only_in_chat_messages() {
        let mut details = facts("user:ada");
        details.key = Some("db¦url".to_owned());
        details.changes = vec![ChangeLine {
            key: "db¦url".to_owned(),
            summary: "1 → 2".to_owned(),
        }];
        assert!(text(&details, WebhookFormat::Slack).contains("Key: db/url"));
        assert!(!text(&details, WebhookFormat::Teams).contains('¦'));
        assert!(text(&details, WebhookFormat::Generic).contains("db¦url: 1 → 2"));
    }

    #[test]
    fn comment_names_its_key_but_not_its_text() {
        let zero = confman_core::digest::Digest::ZERO;
        let event = json!({"id": "evt_1_0", "position": {"term": 1, "index": 1}, "seq": 0, "comment": "<!channel>",
            "time": "2026-01-31T12:00:00.000Z", "action": "request.commented", "actor": {"principal": "user:bob"},
            "resource": {"namespace": "/shop", "key": "timeout"}, "previousHash": zero, "hash": zero,
            "workflow": {"requestId": "r1", "state": "PendingReview", "digest": zero, "setSize": 3}});
        let event = serde_json::from_value(event).expect("an event");
        let details =
            EventDetails::from_event(WebhookEvent::Commented, &event, &ClusterId::parse("c1").expect("an ID"));
        for format in [WebhookFormat::Generic, WebhookFormat::Slack, WebhookFormat::Teams] {
            let text = text(&details, format);
            assert!(
                text.contains("comment") && text.contains("timeout") && !text.contains("channel"),
                "{text}"
            );
        }
    }

    #[test]
    fn approval_in_pull_request_names_approvers_instead_of_nodes() {
        let zero = confman_core::digest::Digest::ZERO;
        let event = json!({"id": "evt_1_0", "position": confman_core::ids::LogPosition { term: 1, index: 1 }, "seq": 0,
            "time": "2026-01-31T12:00:00.000Z", "action": "request.approved", "actor": {"principal": Principal::nodes()},
            "resource": {"namespace": "/shop"}, "previousHash": zero, "hash": zero,
            "workflow": {"requestId": "r1", "state": "Approved", "digest": zero, "pullRequest": pull_request(7)}});
        let event = serde_json::from_value(event).expect("an event");
        let cluster_id = ClusterId::parse("c1").expect("an ID");
        let details = EventDetails::from_event(WebhookEvent::Approved, &event, &cluster_id);
        for (format, link) in [
            (WebhookFormat::Generic, format!(r#""url":"{PULLS}/7""#)),
            (WebhookFormat::Slack, format!("<{PULLS}/7|Open pull request 7>")),
            (WebhookFormat::Teams, format!(r#""url":"{PULLS}/7""#)),
        ] {
            let text = text(&details, format);
            assert!(
                [&link, "user:ada", "user:bob"].iter().all(|part| text.contains(part)),
                "{text}"
            );
            assert!(!text.contains(&Principal::nodes().to_string()), "{text}");
        }
    }

    #[test]
    fn chat_messages_link_only_latest_pull_requests_with_plain_urls() {
        let mut details = facts("user:ada");
        details.pull_requests = (1..=8).map(pull_request).collect();
        details.pull_requests[7].url = "https://git.example.com/a|b><!channel>".to_owned();
        for format in [WebhookFormat::Slack, WebhookFormat::Teams] {
            let text = text(&details, format);
            let linked: Vec<_> = (1..=8)
                .filter(|n| text.contains(&format!("Open pull request {n}")))
                .collect();
            assert_eq!(linked, [4, 5, 6, 7]);
            assert!(text.contains("and 3 earlier") && !text.contains("channel"), "{text}");
        }
        assert_eq!(
            text(&details, WebhookFormat::Generic).matches("acme/config\"").count(),
            8
        );
    }

    #[test]
    fn absent_fields_are_omitted() {
        let sparse = EventDetails {
            key: None,
            version: None,
            request_id: None,
            state: None,
            digest: None,
            ..facts("user:ada")
        };
        for format in [WebhookFormat::Generic, WebhookFormat::Slack, WebhookFormat::Teams] {
            let text = String::from_utf8(sparse.render(format, None)).expect("UTF-8");
            assert!(!text.contains("null") && !text.contains("Version"), "{text}");
        }
    }

    /// Collects every string in `value`, paired with its parent object.
    fn collect_strings<'a>(value: &'a Value, found: &mut Vec<(&'a Value, &'a str)>) {
        match value {
            Value::Array(items) => items.iter().for_each(|item| collect_strings(item, found)),
            Value::Object(members) => {
                for member in members.values() {
                    match member {
                        Value::String(text) => found.push((value, text)),
                        Value::Null | Value::Bool(_) | Value::Number(_) | Value::Array(_) | Value::Object(_) => {
                            collect_strings(member, found);
                        }
                    }
                }
            }
            Value::Null | Value::Bool(_) | Value::Number(_) | Value::String(_) => {}
        }
    }

    const HOSTILE: &str =
        "user:<!channel> <@U1> <https://evil|click> [a](https://evil) *b* <at>all</at> {{DATE(1)}}\r\n\u{202e}";

    #[test]
    fn slack_escapes_mentions_links_and_formatting() {
        let body = body(HOSTILE, WebhookFormat::Slack);
        let mut found = Vec::new();
        collect_strings(&body, &mut found);
        let hostile: Vec<_> = found.into_iter().filter(|(_, text)| text.contains("channel")).collect();
        assert_eq!(hostile.len(), 2, "the block and the fallback");
        for (holder, text) in hostile {
            let is_plain = holder["type"] == "plain_text";
            let is_escaped = holder["mrkdwn"] == false && !text.contains(['<', '>']);
            assert!(is_plain || is_escaped, "{holder}");
            assert!(!text.contains(['\r', '\u{202e}']), "{text:?}");
        }
    }

    #[test]
    fn teams_escapes_mentions_links_and_formatting() {
        let body = body(HOSTILE, WebhookFormat::Teams);
        let mut found = Vec::new();
        collect_strings(&body, &mut found);
        let hostile: Vec<_> = found.into_iter().filter(|(_, text)| text.contains("channel")).collect();
        assert_eq!(hostile.len(), 1);
        let (holder, text) = hostile[0];
        // Markdown is read in text blocks and facts, not in text runs.
        assert_eq!(holder["type"], "TextRun");
        assert!(!text.contains("{{") && !text.contains("<at"), "{text}");
        assert!(
            body.pointer("/attachments/0/content/msteams").is_none(),
            "no entity, no mention"
        );
    }

    #[test]
    fn chat_messages_show_reason_as_plain_text() {
        let mut details = facts("user:ada");
        details.reason = Some("sale\n<!channel>".to_owned());
        let slack: Value = serde_json::from_str(&text(&details, WebhookFormat::Slack)).expect("JSON");
        let expected = json!({"type": "plain_text", "text": "Reason: sale <!channel>", "emoji": false});
        assert_eq!(slack["blocks"][2]["text"], expected);
        assert!(text(&details, WebhookFormat::Teams).contains("sale < !channel>"));
        assert!(!text(&details, WebhookFormat::Generic).contains("sale"));
    }

    #[test]
    fn long_actor_name_is_truncated() {
        let actor = "é".repeat(100_000);
        for format in [WebhookFormat::Slack, WebhookFormat::Teams] {
            assert!(facts(&actor).render(format, None).len() < 20_000);
        }
    }
}

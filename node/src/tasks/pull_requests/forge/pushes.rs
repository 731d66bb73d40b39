//! What a forge's record of pushes proves: who pushed to a pull request, and where its branches were at a review.
//!
//! Commits cannot prove either, because whoever pushes them chooses their authors, dates and parents.
//!
//! The record is GitHub's activity list or Gitea's activity feed. The head branch is the one that a pull request comes
//! from, and the base branch the one that it is merged into. Gitea's record can be late, out of order or incomplete, so
//! the functions here allow for a lag, and report what they cannot prove as unknown.

use confman_core::ids::Timestamp;
use confman_core::pull_request::ForgeUser;

use super::model::{ObjectId, PullRequest};

/// How exact a forge's record of pushes is.
#[derive(Clone, Copy, Default, PartialEq, Eq)]
pub(super) struct Recording {
    /// How much too late the time of a push can be.
    pub(super) lag_ms: i64,
}

/// How far back the record of pushes is needed.
#[derive(Clone, Copy)]
pub(super) struct Span<'a> {
    pub(super) head: &'a str,
    pub(super) base: &'a str,
    /// The head branch existed by then.
    pub(super) opened_at: Timestamp,
    pub(super) approved_at: Option<Timestamp>,
    /// How many pages to read at least, unless the head branch's creation comes first.
    pub(super) pages: usize,
}

impl<'a> Span<'a> {
    pub(super) fn of(pull: &'a PullRequest, approved_at: Option<Timestamp>) -> Self {
        Self {
            head: pull.head.pushed_name(),
            base: &pull.base.name,
            opened_at: pull.created_at,
            approved_at,
            pages: 1,
        }
    }
}

/// One move of a branch.
pub(super) struct Move<'a> {
    /// `None` for its creation.
    pub(super) from: Option<&'a ObjectId>,
    pub(super) to: &'a ObjectId,
    /// `None` if the record has a gap here.
    pub(super) push: Option<&'a Push>,
}

#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum PushKind {
    Creation,
    Update,
    Deletion,
}

/// What the forge says that a push merged.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Merged {
    /// The push may still contain pull requests: not every forge says so, and people and bots can push merges.
    Unstated,
    PullRequest,
    /// A merge queue moved the branch past one or more pull requests, and wrote nothing itself.
    QueueGroup,
}

pub(super) struct Push {
    pub(super) kind: PushKind,
    pub(super) before: Option<ObjectId>,
    pub(super) after: Option<ObjectId>,
    pub(super) at: Timestamp,
    pub(super) pusher: ForgeUser,
    pub(super) merged: Merged,
    /// Orders the pushes to different branches. Always 0 on GitHub.
    pub(super) sequence: u64,
}

/// The tip of a branch between two recorded pushes. The ends differ if pushes are missing from the record, and the
/// first is `None` if the record does not go back that far.
pub(super) type TipRange<'a> = (Option<&'a ObjectId>, &'a ObjectId);

/// The latest pushes to the two branches of a pull request, oldest first.
pub(super) struct Pushes {
    recording: Recording,
    pub(super) base: Vec<Push>,
    pub(super) head: Vec<Push>,
    /// Whether reading more pages could add to `head`.
    pub(super) has_older: bool,
}

impl Pushes {
    pub(super) const fn new(recording: Recording) -> Self {
        Self {
            recording,
            base: Vec::new(),
            head: Vec::new(),
            has_older: false,
        }
    }

    /// Whether the pushes to the head branch go back to its creation.
    pub(super) fn has_start(&self, span: Span<'_>) -> bool {
        self.head
            .iter()
            .any(|push| push.kind == PushKind::Creation && push.at <= span.opened_at)
    }

    /// Whether the pushes to the head branch go back far enough, after reading so many `pages`.
    pub(super) fn spans_head(&self, span: Span<'_>, pages: usize) -> bool {
        let has_earlier = |at| self.head.iter().any(|push| push.at < at);
        self.has_start(span) || (pages >= span.pages && span.approved_at.is_none_or(has_earlier))
    }

    /// Returns how the head branch got to `last` by `ended_at`, newest first, as far back as is recorded.
    ///
    /// The moves form a chain, in which each ends at the commit where the newer one begins. For example, recorded
    /// pushes from A to B and from C to D give three moves: C to D, B to C without a push, and A to B.
    pub(super) fn moves_back<'a>(
        &'a self,
        last: &'a ObjectId,
        opened_at: Timestamp,
        ended_at: Timestamp,
    ) -> Vec<Move<'a>> {
        // Start at the push that brought the branch to `last`: one recorded in time, or else one recorded late. If
        // there is none, start at the newest push up to `ended_at`.
        let is_last = |push: &Push, by| push.after.as_ref() == Some(last) && push.at <= by;
        let end = self.head.iter().rposition(|push| is_last(push, ended_at));
        let end = end.or_else(|| self.head.iter().position(|push| is_last(push, self.with_lag(ended_at))));
        let end = end.or_else(|| self.head.iter().rposition(|push| push.at <= ended_at));
        let (earlier, later) = self.head.split_at(end.map_or(0, |end| end + 1));

        // A branch's name can be reused, so its history starts at the last creation before the pull request was opened.
        let is_start = |push: &Push| push.kind == PushKind::Creation && push.at <= self.with_lag(opened_at);
        let start = earlier.iter().rposition(is_start).unwrap_or(0);
        // Deleting and restoring a branch moves nothing.
        let is_move = |push: &&Push| push.kind == PushKind::Update || is_start(push);
        let mut remaining: Vec<_> = earlier.iter().skip(start).filter(is_move).collect();
        // `remaining` has the pushes that the chain has yet to use, oldest first. `late` has those that are recorded
        // after the push of `last`, but may have happened before it.
        let mut late: Vec<_> = later
            .iter()
            .filter(|it| it.kind == PushKind::Update && it.at <= ended_at)
            .collect();

        let (mut moves, mut current) = (Vec::new(), last);
        while let Some(&newest) = remaining.last() {
            // Pushes that are close in time can be recorded out of order.
            let continues = |push: &&Push| push.after.as_ref() == Some(current) && self.with_lag(push.at) >= newest.at;
            // Prefer a push that ends at `current`, first from `remaining` and then from `late`. The oldest of
            // `remaining` is taken only when it is the last one, since a creation would end the chain and hide the
            // other pushes. If none fits, take the newest, which leaves a gap.
            let push = match (remaining.iter().rposition(continues), late.iter().position(continues)) {
                (Some(index), _) if index > 0 || remaining.len() == 1 => remaining.remove(index),
                (_, Some(index)) => late.remove(index),
                _ => remaining.remove(remaining.len() - 1),
            };

            // A push whose commits the record lacks ends the chain. Only the creation needs no earlier commit.
            let from = push.before.as_ref().filter(|_| push.kind == PushKind::Update);
            let Some(to) = push.after.as_ref().filter(|_| from.is_some() || is_start(push)) else {
                break;
            };

            // If the push does not end at `current`, the branch has also moved without a recorded push.
            if to != current {
                moves.push(Move {
                    from: Some(to),
                    to: current,
                    push: None,
                });
            }
            moves.push(Move {
                from,
                to,
                push: Some(push),
            });

            let Some(from) = from else { break };
            current = from;
        }
        moves
    }

    /// Whether the pushes to the base branch go back to before the first approval, if there is one.
    pub(super) fn spans_base(&self, approved_at: Option<Timestamp>) -> bool {
        approved_at.is_none_or(|at| self.base.iter().any(|push| push.at < at))
    }

    /// Returns where the base branch may have been when `commit` was reviewed `at` that time; `None` if unknown.
    pub(super) fn tips_at(&self, at: Timestamp, commit: &ObjectId, merge: &ObjectId) -> Option<Vec<TipRange<'_>>> {
        let latest = self.with_lag(at);
        // What was pushed before the reviewed commit was also pushed before the review.
        // So a push to the base branch is certainly earlier if its time says so, or if it is within the lag and has a
        // lower sequence number than the push of `commit`.
        let reviewed = self.first_push(commit).map_or(0, |push| push.sequence);
        let is_earlier = |push: &&Push| push.at < at || (push.at <= latest && push.sequence < reviewed);
        let (mut from, mut tips) = (None, Vec::new());
        if let Some(push) = self.base.iter().take_while(is_earlier).last() {
            from = Some(push.after.as_ref()?);
        }
        // The review may have come just before any of the other pushes, up to the first that is certainly later, or the
        // merge. If the record has neither, it is not complete yet.
        for push in self.base.iter().skip_while(is_earlier) {
            tips.push((from, push.before.as_ref()?));
            if push.at > latest || push.after.as_ref() == Some(merge) {
                return Some(tips);
            }
            from = Some(push.after.as_ref()?);
        }
        None
    }

    /// Returns where the head branch may have been `at` that second; `None` if unknown.
    pub(super) fn heads_at(&self, at: Timestamp) -> Option<Vec<&ObjectId>> {
        let earlier = self.head.iter().rfind(|push| push.at < at);
        let pushes = earlier.into_iter().chain(self.head.iter().filter(|push| push.at == at));
        let heads: Vec<_> = pushes.filter_map(|push| push.after.as_ref()).collect();
        Some(heads).filter(|heads| !heads.is_empty())
    }

    pub(super) fn first_push(&self, commit: &ObjectId) -> Option<&Push> {
        self.head.iter().find(|push| push.after.as_ref() == Some(commit))
    }

    /// Returns the latest time at which the forge may have recorded a push that happened `at` that time.
    fn with_lag(&self, at: Timestamp) -> Timestamp {
        Timestamp::from_millis(at.as_millis().saturating_add(self.recording.lag_ms))
    }
}

#[cfg(test)]
mod tests {
    use super::super::model::Account;
    use super::*;

    const GITHUB: Recording = Recording { lag_ms: 0 };
    const GITEA: Recording = Recording { lag_ms: 30_000 };

    fn id(digit: &str) -> Option<ObjectId> {
        ObjectId::parse(&digit.repeat(40)).ok()
    }

    /// Parses pushes like `15:a>b:2`, which is the second, the commits, and both the pusher and the sequence number.
    fn parse(text: &str) -> Vec<Push> {
        let push = |word: &str| {
            let parts: Vec<_> = word.split([':', '>']).collect();
            let number = |index: usize| parts.get(index).map_or(0, |it| it.parse::<i64>().expect("a number"));
            Push {
                kind: match (parts[1], parts[2]) {
                    ("", _) => PushKind::Creation,
                    (_, "") => PushKind::Deletion,
                    _ => PushKind::Update,
                },
                before: id(parts[1]),
                after: id(parts[2]),
                at: Timestamp::from_millis(number(0) * 1000),
                pusher: ForgeUser {
                    id: number(3),
                    ..Account::to_user(None)
                },
                merged: Merged::Unstated,
                sequence: number(3).unsigned_abs(),
            }
        };
        text.split_whitespace().map(push).collect()
    }

    #[test]
    fn moves_lead_back_from_the_last_commit_and_show_gaps() {
        for (case, head, expected) in [
            ("plain", "5:>a:1 50:a>f:2", "a>f:2 >a:1"),
            ("name reused", "1:>c:2 5:>f:1 101:>b:3", ">f:1"),
            ("restored", "5:>f:2 55:f>:3 56:>f:1", ">f:2"),
            ("restored elsewhere", "5:>a:2 55:a>:3 56:>f:1", "a>f:? >a:2"),
            ("reordered", "5:>a:1 50:b>f:3 50:a>b:2", "b>f:3 a>b:2 >a:1"),
            ("hidden push", "5:>a:1 50:b>f:1", "b>f:1 a>b:? >a:1"),
            ("hidden last push", "5:>a:1", "a>f:? >a:1"),
            ("pushed after the merge", "5:>f:1 100:f>b:2", ">f:1"),
            ("recorded late", "12:>a:1 102:a>f:2 103:f>b:3", "a>f:2 >a:1"),
            ("renamed", "5:>:1 50:b>f:2", "b>f:2"),
        ] {
            let mut pushes = Pushes::new(GITEA);
            pushes.head = parse(head);
            let (last, [opened_at, merged_at]) =
                (id("f").expect("an ID"), [10_000, 100_000].map(Timestamp::from_millis));
            let show = |it: &Move<'_>| {
                let by = it
                    .push
                    .map_or_else(|| "?".to_owned(), |push| push.pusher.id.to_string());
                format!("{:.1}>{:.1}:{by}", it.from.map_or("", ObjectId::as_str), it.to.as_str())
            };
            let moves: Vec<_> = pushes
                .moves_back(&last, opened_at, merged_at)
                .iter()
                .map(show)
                .collect();
            assert_eq!(moves.join(" "), expected, "{case}");
        }
    }

    #[test]
    fn tips_at_a_review_include_every_candidate() {
        // The review of `e` was at second 50, and `f` is the merge commit.
        for (case, forge, base, expected) in [
            ("moved later", GITHUB, "1:>a 9:a>b 51:b>c 60:c>f", Some("b-b")),
            ("same second", GITHUB, "9:a>b 50:b>c 50:c>d 60:d>f", Some("b-b c-c d-d")),
            ("merged at once", GITHUB, "9:a>b 50:b>f 50:f>d", Some("b-b")),
            ("merged before", GITHUB, "9:a>f 60:f>d", Some("f-f")),
            ("no earlier push", GITHUB, "60:b>f", Some("?-b")),
            ("no later push", GITHUB, "9:a>b", None),
            ("deleted", GITHUB, "9:a> 60:>f", None),
            (
                "recorded late",
                GITEA,
                "9:a>b:1 55:b>c:6 90:c>d:7 99:d>f:8",
                Some("b-b c-c"),
            ),
            ("older than the commit", GITEA, "9:a>b:1 52:b>c:4 53:c>f:6", Some("c-c")),
            ("hidden push", GITEA, "9:a>b:1 90:c>f:6", Some("b-c")),
        ] {
            let mut pushes = Pushes::new(forge);
            (pushes.base, pushes.head) = (parse(base), parse(if forge == GITEA { "52:>e:5" } else { "40:>e" }));
            let [commit, merge] = ["e", "f"].map(|digit| id(digit).expect("an ID"));
            let show =
                |(from, to): TipRange<'_>| format!("{:.1}-{:.1}", from.map_or("?", |it| it.as_str()), to.as_str());
            let tips = pushes.tips_at(Timestamp::from_millis(50_000), &commit, &merge);
            let tips = tips.map(|tips| tips.into_iter().map(show).collect::<Vec<_>>().join(" "));
            assert_eq!(tips.as_deref(), expected, "{case}");
        }
    }

    #[test]
    fn heads_at_a_review_include_those_of_the_same_second() {
        let mut pushes = Pushes::new(GITHUB);
        pushes.head = parse("5:>a 7:a>b 9:b>c 9:c>");
        for (seconds, expected) in [(4, None), (6, Some("a")), (7, Some("ab")), (9, Some("bc")), (10, None)] {
            let heads = pushes.heads_at(Timestamp::from_millis(seconds * 1000));
            let digits = heads.map(|heads| heads.iter().map(|it| &it.as_str()[..1]).collect::<String>());
            assert_eq!(digits.as_deref(), expected, "{seconds}");
        }
    }
}

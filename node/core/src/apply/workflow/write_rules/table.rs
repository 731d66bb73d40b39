//! Says which rules each kind of write obeys, and in which order.
//!
//! The first refusal of a write can be stored, so a column keeps its order for replay. Rules that concern only one
//! command, such as a precondition or an undo window, are in that command's handler.

use std::sync::LazyLock;

use strum::VariantArray;

use super::WriteKind;

/// A rule that can refuse a write.
#[derive(Clone, Copy, Debug, PartialEq, Eq, VariantArray)]
pub(super) enum Rule {
    /// No namespace has the path of the key.
    NameIsFree,
    /// No ancestor has marked the key as `final`.
    NotFinal,
    /// The workflow of the namespace does not ask for a review of the key.
    OwnReview,
    /// No approver rule and no protected descendant asks for a review of the effect.
    EffectReview,
    /// The request has at most `workflow.maxKeysPerRequest` keys.
    KeyCount,
    /// The namespace can honour the undo window, schedule and expiry of the request.
    Options,
    /// The leader's verdict was made for the current state.
    CurrentVerdict,
    /// The verdict lists no schema violation.
    Schemas,
    /// The verdict lists no warning that refuses the write.
    Warnings,
    /// A secret is encrypted, or has a keyed digest.
    Encryption,
    /// Neither the namespace nor a protected descendant is frozen.
    Freezes,
    /// No key lies in a Consul folder that another namespace owns.
    FolderOwners,
    /// The key's Consul folder has not got another owner since the undone write.
    SameFolderOwner,
    /// No deletion reveals an inherited value that is unsettled.
    RevealsSettled,
    /// The write does not replace the value of an active standby change without review.
    KeepsStandby,
    /// The write does not override the value of an ancestor's active standby change without review.
    InheritsStandby,
    /// The request replaces no temporary value that its reviewers have not seen.
    KeepsUnseen,
    /// An urgent request carries no change that has failed since its approval.
    NoNewFailure,
}

/// A point in a handler at which it checks rules. A handler passes through the stages in this order.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Stage {
    /// Before a write that changes nothing is answered with success.
    Start,
    /// Once the write is known to change its keys.
    Values,
    /// Once its effect on the effective views is known.
    Effect,
    /// Just before it is stored.
    End,
}

/// When a kind of write checks a rule. The number is the rule's position within the stage.
#[derive(Clone, Copy)]
enum When {
    Start(u8),
    Values(u8),
    Effect(u8),
    End(u8),
    /// The handler has its own form of the rule. For example, it waits or asks for a review instead of refusing.
    Own,
    /// The write is exempt.
    No,
}

/// The table. An undo is exempt from freezes and warnings, since it must work during an incident. A freeze comes late,
/// so that nobody waits for its end only to be refused.
#[rustfmt::skip]
#[cfg_attr(not(test), expect(clippy::enum_glob_use, reason = "each rule has one line"))]
const fn row(rule: Rule) -> [When; 8] {
    use {Rule::*, When::*};
    match rule {
        //                  Submit     Publish    Put        Delete     Rollback   Deploy     UndoRequest UndoWrite
        NameIsFree      => [Start(1),  Own,       Start(2),  No,        Start(1),  Values(1), End(1),     Values(1)],
        NotFinal        => [Effect(5), End(1),    Values(1), No,        Effect(4), Values(2), End(2),     Values(2)],
        OwnReview       => [Own,       Own,       Start(1),  Start(1),  Own,       No,        No,         No],
        EffectReview    => [Own,       Own,       Effect(1), Effect(1), Own,       Effect(1), Own,        Effect(1)],
        KeyCount        => [Values(1), Effect(1), No,        No,        No,        No,        No,         No],
        Options         => [Values(2), No,        No,        No,        No,        No,        No,         No],
        CurrentVerdict  => [Effect(2), Effect(2), Effect(2), Effect(2), Effect(1), Effect(2), Effect(1),  Effect(2)],
        Schemas         => [Effect(3), Effect(3), Effect(3), Effect(3), Effect(2), Effect(3), Effect(2),  Effect(3)],
        Warnings        => [Effect(4), Effect(4), Effect(4), Effect(4), Effect(3), Effect(4), No,         No],
        Encryption      => [Effect(6), End(2),    Effect(5), No,        Effect(5), Own,       End(3),     Own],
        Freezes         => [No,        Own,       End(1),    End(1),    End(1),    Effect(6), No,         No],
        FolderOwners    => [Effect(1), Values(6), End(2),    End(2),    End(2),    Effect(5), No,         No],
        SameFolderOwner => [No,        No,        No,        No,        No,        No,        Own,        Values(3)],
        RevealsSettled  => [End(1),    Values(1), End(3),    End(3),    End(3),    Own,       Own,        No],
        KeepsStandby    => [Own,       Values(2), End(5),    End(4),    End(5),    Own,       No,         No],
        InheritsStandby => [Own,       Values(3), End(4),    No,        End(4),    Own,       No,         No],
        KeepsUnseen     => [No,        Values(4), No,        No,        No,        No,        No,         No],
        NoNewFailure    => [No,        Values(5), No,        No,        No,        No,        No,         No],
    }
}

const fn column(kind: WriteKind<'_>) -> usize {
    match kind {
        WriteKind::Submit { .. } => 0,
        WriteKind::Publish(_) => 1,
        WriteKind::Put(_) => 2,
        WriteKind::Delete(_) => 3,
        WriteKind::Rollback(_) => 4,
        WriteKind::Deploy => 5,
        WriteKind::UndoRequest { .. } => 6,
        WriteKind::UndoWrite(_) => 7,
    }
}

/// Returns the stage at which a rule is checked, and its position there.
const fn place(when: When) -> Option<(Stage, u8)> {
    match when {
        When::Start(position) => Some((Stage::Start, position)),
        When::Values(position) => Some((Stage::Values, position)),
        When::Effect(position) => Some((Stage::Effect, position)),
        When::End(position) => Some((Stage::End, position)),
        When::Own | When::No => None,
    }
}

/// Returns the rules of one column in order, for each stage.
fn sort_column(column: usize) -> [Vec<Rule>; 4] {
    let mut rules = Rule::VARIANTS.to_vec();
    rules.sort_by_key(|rule| place(row(*rule)[column]));
    let mut stages: [Vec<Rule>; 4] = Default::default();
    for rule in rules {
        if let Some((stage, _)) = place(row(rule)[column]) {
            stages[stage as usize].push(rule);
        }
    }
    stages
}

/// Returns the rules that a write of `kind` checks at `stage`, in order.
pub(super) fn rules_at(stage: Stage, kind: WriteKind<'_>) -> &'static [Rule] {
    static COLUMNS: LazyLock<[[Vec<Rule>; 4]; 8]> = LazyLock::new(|| std::array::from_fn(sort_column));
    &COLUMNS[column(kind)][stage as usize]
}

impl Rule {
    /// Returns whether the rule looks at each key alone, rather than at the write as a whole.
    pub(super) const fn is_about_one_key(self) -> bool {
        match self {
            Self::NameIsFree
            | Self::NotFinal
            | Self::OwnReview
            | Self::Encryption
            | Self::SameFolderOwner
            | Self::KeepsStandby
            | Self::InheritsStandby => true,
            Self::EffectReview
            | Self::KeyCount
            | Self::Options
            | Self::CurrentVerdict
            | Self::Schemas
            | Self::Warnings
            | Self::Freezes
            | Self::FolderOwners
            | Self::RevealsSettled
            | Self::KeepsUnseen
            | Self::NoNewFailure => false,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn is_early(when: When) -> bool {
        matches!(when, When::Start(_) | When::Values(_))
    }

    #[test]
    fn no_two_rules_of_a_write_share_a_position() {
        for column in 0..8 {
            let mut places: Vec<_> = Rule::VARIANTS
                .iter()
                .filter_map(|rule| place(row(*rule)[column]))
                .collect();
            places.sort_unstable();
            assert!(
                places.is_sorted_by(|one, next| one < next),
                "column {column}: {places:?}"
            );
        }
    }

    #[test]
    fn direct_writes_know_their_live_version_before_the_standby_rules() {
        for rule in [Rule::KeepsStandby, Rule::InheritsStandby] {
            let [_, _, put, delete, rollback, ..] = row(rule);
            assert!(![put, delete, rollback].into_iter().any(is_early), "{rule:?}");
        }
    }

    /// Without an effect, these would pass silently.
    #[test]
    fn rules_that_read_the_effect_wait_for_it() {
        for rule in [
            Rule::EffectReview,
            Rule::CurrentVerdict,
            Rule::Encryption,
            Rule::Freezes,
        ] {
            assert!(!row(rule).into_iter().any(is_early), "{rule:?}");
        }
    }
}

//! Summarises the edit of a file by line numbers. It quotes no line, since one may hold a password.

use confman_formats::merge::diff_lines;
use confman_validate::changes::KeyDiff;

const MAX_HUNKS: usize = 2;

/// Returns `None` unless both sides are texts of several lines in one namespace, and neither is a secret.
pub(super) fn summarise(diff: &KeyDiff<'_>) -> Option<String> {
    let (before, after) = diff.before.as_ref().zip(diff.after.as_ref())?;
    if before.is_secret || after.is_secret || before.namespace != after.namespace {
        return None;
    }
    let texts = [
        before.value.as_ref()?.json_string()?,
        after.value.as_ref()?.json_string()?,
    ];
    let [old, new] = texts.each_ref().map(|text| text.lines().collect::<Vec<_>>());
    if old.len().min(new.len()) < 2 {
        return None;
    }
    let hunks = diff_lines(&old, &new);
    let listed = hunks.iter().take(MAX_HUNKS);
    let mut parts: Vec<_> = listed.map(|hunk| format!("line {}", hunk.new.start + 1)).collect();
    if hunks.len() > MAX_HUNKS {
        parts.push(format!("and {} more", hunks.len() - MAX_HUNKS));
    }
    (!parts.is_empty()).then(|| format!("changed at {}", parts.join(", ")))
}

#[cfg(test)]
mod tests {
    use confman_api::effective_change::EffectiveValue;
    use confman_core::ids::{ConfigKey, NamespacePath};
    use confman_core::value::ConfigValue;

    use super::*;

    #[test]
    fn two_edits_far_apart_are_named_unless_secret() {
        let key = ConfigKey::parse("app.conf").expect("a key");
        let named = "changed at line 1, line 2100";
        for (is_secret, expected) in [(false, Some(named)), (true, None)] {
            let [before, after] = ["a", "b"].map(|edge| {
                Some(EffectiveValue {
                    namespace: NamespacePath::root(),
                    version: None,
                    value: ConfigValue::from_text(&format!("{edge}\n{}{edge}\n", "x\n".repeat(2_098))).ok(),
                    is_secret,
                })
            });
            assert_eq!(
                summarise(&KeyDiff {
                    key: &key,
                    before,
                    after
                })
                .as_deref(),
                expected
            );
        }
    }
}

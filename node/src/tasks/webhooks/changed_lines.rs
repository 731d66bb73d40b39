//! Summarises the edit of a file by its changed lines, since both versions usually begin alike.

use confman_api::effective_change::{EffectiveChangeView, EffectiveValue};
use confman_core::value::ConfigValue;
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
    let to_side = |lines: &[&str]| {
        (!lines.is_empty()).then(|| EffectiveValue {
            namespace: after.namespace.clone(),
            version: None,
            value: ConfigValue::from_text(&lines.join("\n")).ok(),
            is_secret: false,
        })
    };
    let mut parts = Vec::new();
    for hunk in hunks.iter().take(MAX_HUNKS) {
        let (removed, added) = (to_side(&old[hunk.old.clone()]), to_side(&new[hunk.new.clone()]));
        let view = EffectiveChangeView::new(&after.namespace, diff.key, removed.as_ref(), added.as_ref());
        parts.push(format!("line {}: {}", hunk.new.start + 1, view.summary));
    }
    if hunks.len() > MAX_HUNKS {
        parts.push(format!("and {} more", hunks.len() - MAX_HUNKS));
    }
    (!parts.is_empty()).then(|| parts.join("; "))
}

#[cfg(test)]
mod tests {
    use confman_core::ids::{ConfigKey, NamespacePath};

    use super::*;

    #[test]
    fn two_edits_far_apart_are_named_unless_secret() {
        let key = ConfigKey::parse("app.conf").expect("a key");
        let named = r#"line 1: "a" → "b"; line 2100: "a" → "b""#;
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

//! Remembers the parsed safeguards label, so that stored settings parse it once rather than at each publish.

use std::borrow::Cow;
use std::fmt;
use std::sync::OnceLock;

use super::RolloutSettings;

/// A label and what it parses to. It is no part of the settings' value: all caches are equal, and a clone starts empty
/// because it is usually about to be edited.
#[derive(Default)]
pub struct RolloutSettingsCache(OnceLock<Box<(String, RolloutSettings)>>);

impl RolloutSettingsCache {
    pub(crate) fn get(&self, label: &str) -> RolloutSettings {
        self.peek(label).into_owned()
    }

    /// Like [`Self::get`], without a copy.
    pub(crate) fn peek(&self, label: &str) -> Cow<'_, RolloutSettings> {
        // Before cluster version 3, the label could have any text.
        let parse = || RolloutSettings::parse(label).unwrap_or_default();
        let (text, parsed) = &**self.0.get_or_init(|| Box::new((label.to_owned(), parse())));
        if text == label {
            Cow::Borrowed(parsed)
        } else {
            Cow::Owned(parse())
        }
    }
}

impl Clone for RolloutSettingsCache {
    fn clone(&self) -> Self {
        Self::default()
    }
}

impl PartialEq for RolloutSettingsCache {
    fn eq(&self, _: &Self) -> bool {
        true
    }
}

impl Eq for RolloutSettingsCache {}

impl fmt::Debug for RolloutSettingsCache {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str("RolloutSettingsCache")
    }
}

//! The diagnostics of an import: what was found, where, and which options resolve it.

use confman_core::setting_name::to_shown;

use crate::limits;

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, strum::Display)]
#[strum(serialize_all = "lowercase")]
pub enum Severity {
    /// The import made a choice that is nearly always right.
    Note,
    /// The input is ambiguous, and the import may have misread it.
    Warning,
    /// The import fails, and yields no keys.
    Error,
}

/// One diagnostic. It never quotes a value that looks like a credential.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Message {
    pub severity: Severity,
    /// The file's name, as the caller gave it.
    pub file: String,
    /// Line number, starting at 1; `None` if the message is about the whole file.
    pub line: Option<usize>,
    /// The key or nested member that the message is about, with slashes.
    pub key: Option<String>,
    pub text: String,
    /// Suggested options. Setting any one of them resolves the message.
    pub fixes: Vec<Fix>,
}

/// An import option that resolves a message.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Fix {
    pub option: &'static str,
    /// The value to use; `None` if the user has to choose one.
    pub value: Option<&'static str>,
    pub effect: &'static str,
}

impl Message {
    fn new(severity: Severity, text: &str) -> Self {
        Self {
            severity,
            file: String::new(),
            line: None,
            key: None,
            text: to_shown(text).into_owned(),
            fixes: Vec::new(),
        }
    }

    pub(crate) fn error(text: impl Into<String>) -> Self {
        Self::new(Severity::Error, &text.into())
    }

    pub(crate) fn warning(text: impl Into<String>) -> Self {
        Self::new(Severity::Warning, &text.into())
    }

    pub(crate) fn note(text: impl Into<String>) -> Self {
        Self::new(Severity::Note, &text.into())
    }

    /// Sets the line number. 0 means that the message is about the whole file.
    pub(crate) fn at_line(self, line: usize) -> Self {
        let line = (line > 0).then_some(line);
        Self { line, ..self }
    }

    pub(crate) fn for_key(self, key: &str) -> Self {
        let key = Some(to_shown(&excerpt(key)).into_owned());
        Self { key, ..self }
    }

    /// Suggests setting `option` to `value`; `effect` describes what that does.
    pub(crate) fn suggest(mut self, option: &'static str, value: &'static str, effect: &'static str) -> Self {
        let value = Some(value);
        self.fixes.push(Fix { option, value, effect });
        self
    }

    /// Suggests an option whose value the user has to choose.
    pub(crate) fn suggest_option(mut self, option: &'static str, effect: &'static str) -> Self {
        let value = None;
        self.fixes.push(Fix { option, value, effect });
        self
    }

    pub(crate) fn suggest_raw(self) -> Self {
        self.suggest("format", "raw", "keeps the whole file as one key")
    }
}

/// Truncates `text` to 253 characters for use in a message.
pub(crate) fn excerpt(text: &str) -> String {
    match text.char_indices().nth(253) {
        Some((end, _)) => format!("{}…", &text[..end]),
        None => text.to_owned(),
    }
}

/// Collects a bounded number of messages, and the names that a reader leaves out.
#[derive(Default)]
pub(crate) struct Report {
    /// Name of the file being imported, which is copied into each added message.
    pub(crate) file: String,
    /// The names that the file has, but whose values cannot be imported.
    pub(crate) skipped_names: Vec<String>,
    messages: Vec<Message>,
    /// Number of messages added per severity, including the dropped ones.
    counts: [usize; 3],
}

impl Report {
    pub(crate) fn add(&mut self, mut message: Message) {
        let count = &mut self.counts[message.severity as usize];
        *count += 1;
        if *count <= limits::MAX_MESSAGES {
            message.file.clone_from(&self.file);
            self.messages.push(message);
        }
    }

    pub(crate) fn add_if_some(&mut self, message: Option<Message>) {
        if let Some(message) = message {
            self.add(message);
        }
    }

    pub(crate) fn has_errors(&self) -> bool {
        self.counts[Severity::Error as usize] > 0
    }

    /// Returns the messages sorted by severity, errors last, with a count of those that were dropped.
    pub(crate) fn finish(mut self) -> Vec<Message> {
        for severity in [Severity::Note, Severity::Warning, Severity::Error] {
            let more = self.counts[severity as usize].saturating_sub(limits::MAX_MESSAGES);
            if more > 0 {
                self.messages.push(Message::new(severity, &format!("and {more} more")));
            }
        }
        self.messages.sort_by_key(|message| message.severity);
        self.messages
    }
}

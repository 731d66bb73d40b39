//! What an import says about a file: where, what, and the options that settle it.

use crate::limits;
use crate::syntax::SyntaxError;

/// How much a message matters.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, strum::Display)]
#[strum(serialize_all = "lowercase")]
pub enum Severity {
    /// A choice that is nearly always right.
    Note,
    /// Read one way, and it may be meant in another.
    Warning,
    /// Nothing is imported.
    Error,
}

/// One finding. It never quotes a value that looks like a credential.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Message {
    /// How much it matters.
    pub severity: Severity,
    /// The file, as it was named.
    pub file: String,
    /// The line, from 1.
    pub line: Option<usize>,
    /// The key or member.
    pub key: Option<String>,
    /// What was found.
    pub text: String,
    /// Each of these settles it.
    pub fixes: Vec<Fix>,
}

/// An option that settles a message.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Fix {
    /// Name of the option.
    pub option: &'static str,
    /// Its value; none if the user has to choose one.
    pub value: Option<&'static str>,
    /// What it does.
    pub effect: &'static str,
}

impl Message {
    fn new(severity: Severity, text: String) -> Self {
        Self {
            severity,
            file: String::new(),
            line: None,
            key: None,
            text,
            fixes: Vec::new(),
        }
    }

    pub(crate) fn error(text: impl Into<String>) -> Self {
        Self::new(Severity::Error, text.into())
    }

    pub(crate) fn warning(text: impl Into<String>) -> Self {
        Self::new(Severity::Warning, text.into())
    }

    pub(crate) fn note(text: impl Into<String>) -> Self {
        Self::new(Severity::Note, text.into())
    }

    /// At `line`; 0 stands for the whole file.
    pub(crate) fn at_line(self, line: usize) -> Self {
        let line = (line > 0).then_some(line);
        Self { line, ..self }
    }

    pub(crate) fn for_key(self, key: &str) -> Self {
        let key = Some(excerpt(key));
        Self { key, ..self }
    }

    pub(crate) fn suggest(mut self, option: &'static str, value: &'static str, effect: &'static str) -> Self {
        let value = Some(value);
        self.fixes.push(Fix { option, value, effect });
        self
    }

    pub(crate) fn suggest_option(mut self, option: &'static str, effect: &'static str) -> Self {
        let value = None;
        self.fixes.push(Fix { option, value, effect });
        self
    }

    pub(crate) fn suggest_raw(self) -> Self {
        self.suggest("format", "raw", "keeps the whole file as one key")
    }
}

impl From<SyntaxError> for Message {
    fn from(error: SyntaxError) -> Self {
        Self::error(error.message).at_line(error.line)
    }
}

/// The start of a text that may be very long.
pub(crate) fn excerpt(text: &str) -> String {
    match text.char_indices().nth(253) {
        Some((end, _)) => format!("{}…", &text[..end]),
        None => text.to_owned(),
    }
}

/// Collects a bounded number of messages.
#[derive(Default)]
pub(crate) struct Report {
    /// The file that is being read.
    pub(crate) file: String,
    messages: Vec<Message>,
    counts: [usize; 3],
}

impl Report {
    pub(crate) fn add(&mut self, mut message: Message) {
        let count = &mut self.counts[message.severity as usize];
        *count += 1;
        if *count <= limits::MESSAGES {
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

    /// The messages, errors last.
    pub(crate) fn finish(mut self) -> Vec<Message> {
        for severity in [Severity::Note, Severity::Warning, Severity::Error] {
            let more = self.counts[severity as usize].saturating_sub(limits::MESSAGES);
            if more > 0 {
                self.messages.push(Message::new(severity, format!("and {more} more")));
            }
        }
        self.messages.sort_by_key(|message| message.severity);
        self.messages
    }
}

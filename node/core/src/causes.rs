//! Formats an error together with its chain of sources.

use std::error::Error;

/// Formats `error` and its sources on one line. Skips text that is already there, since errors of other libraries often
/// repeat their source.
pub fn with_causes(error: &dyn Error) -> String {
    let mut text = error.to_string();
    let mut cause = error.source();
    while let Some(error) = cause {
        let more = error.to_string();
        if !text.contains(&more) {
            text = format!("{text}: {more}");
        }
        cause = error.source();
    }
    text
}

#[cfg(test)]
mod tests {
    use super::*;

    #[derive(Debug, thiserror::Error)]
    enum TestError {
        #[error("the disk is full")]
        Disk,
        #[error("cannot write {file}")]
        Write { file: &'static str, source: Box<TestError> },
        #[error("cannot save: {source}")]
        Save { source: Box<TestError> },
    }

    #[test]
    fn each_cause_is_printed_once() {
        let source = Box::new(TestError::Disk);
        let source = Box::new(TestError::Write { file: "motto", source });
        let error = TestError::Save { source };
        assert_eq!(with_causes(&error), "cannot save: cannot write motto: the disk is full");
    }
}

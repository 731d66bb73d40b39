//! Opens temporary files in the user's editor, and keeps them unless the command succeeds.

use std::path::{Path, PathBuf};
use std::process::Command;

use crate::failure::{Failure, FailureKind};
use crate::output::print_notice;

/// A key can be longer than a file name, so only its end is used.
const MAX_NAME_BYTES: usize = 80;

/// The files that a command has opened.
#[derive(Default)]
pub(crate) struct Editor {
    files: Vec<PathBuf>,
}

impl Editor {
    /// Writes a file that only the current user can read. Its name ends with `name`, so that editors know its syntax.
    pub(crate) fn save(&mut self, name: &str, content: &[u8]) -> Result<PathBuf, Failure> {
        let name = name.replace(|letter: char| !letter.is_ascii_alphanumeric() && letter != '.', "-");
        let suffix = format!("-{}", &name[name.len().saturating_sub(MAX_NAME_BYTES)..]);
        let file = tempfile::Builder::new()
            .prefix("confman-edit-")
            .suffix(&suffix)
            .tempfile();
        let path = file.and_then(|file| Ok(file.into_temp_path().keep()?));
        let written = path.and_then(|path| std::fs::write(&path, content).map(|()| path));
        let path = written
            .map_err(|error| FailureKind::Runtime.with_message(format!("cannot write a temporary file: {error}")))?;
        self.files.push(path.clone());
        Ok(path)
    }

    pub(crate) fn edit_bytes(&mut self, name: &str, content: &[u8]) -> Result<Vec<u8>, Failure> {
        let file = self.save(name, content)?;
        open_editor(&file)?;
        std::fs::read(&file)
            .map_err(|error| FailureKind::Usage.with_message(format!("cannot read the edited file: {error}")))
    }

    /// Text without a final newline stays so, since vi and nano add one unasked.
    pub(crate) fn edit_text(&mut self, name: &str, text: &str) -> Result<String, Failure> {
        let saved = String::from_utf8(self.edit_bytes(name, text.as_bytes())?);
        let saved =
            saved.map_err(|_| FailureKind::Usage.with_message("the file is no longer text; save it as UTF-8"))?;
        let trimmed = saved.strip_suffix("\r\n").or_else(|| saved.strip_suffix('\n'));
        let Some(trimmed) = trimmed.filter(|_| !text.ends_with('\n')) else {
            return Ok(saved);
        };
        if trimmed.contains('\n') {
            print_notice(
                "note: the file had no final newline, so one was removed; end it with an empty line to add one",
            );
        }
        Ok(trimmed.to_owned())
    }

    /// Deletes the files after a success. A failure names them instead.
    pub(crate) fn finish(self, mut result: Result<(), Failure>) -> Result<(), Failure> {
        for file in self.files {
            if let Err(failure) = &mut result {
                failure.message = format!("{}\nYour edit is kept in {}", failure.message, file.display());
            } else {
                // A leftover file in the temporary directory is harmless.
                let _ = std::fs::remove_file(file);
            }
        }
        result
    }
}

/// Opens `file` in `KUBE_EDITOR` or `EDITOR` and waits for it to exit. As in kubectl, the editor command may have
/// arguments, such as `code --wait`.
fn open_editor(file: &Path) -> Result<(), Failure> {
    let named = ["KUBE_EDITOR", "EDITOR"]
        .into_iter()
        .filter_map(|name| std::env::var(name).ok());
    let editor = named.into_iter().find(|editor| !editor.trim().is_empty());
    let status = if cfg!(windows) {
        let mut words = editor.as_deref().unwrap_or("notepad").split_whitespace();
        Command::new(words.next().unwrap_or_default())
            .args(words)
            .arg(file)
            .status()
    } else {
        let line = format!("{} \"$1\"", editor.as_deref().unwrap_or("vi"));
        Command::new("sh").args(["-c", &line, "sh"]).arg(file).status()
    };
    match status {
        Ok(status) if status.success() => Ok(()),
        Ok(status) => Err(FailureKind::Usage.with_message(format!("the editor exited with {status}"))),
        Err(error) => Err(FailureKind::Usage.with_message(format!("cannot start the editor: {error}; set EDITOR"))),
    }
}

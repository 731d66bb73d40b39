//! Shows the lines that keep a revert or promotion from being merged, and lets the user choose between them.

use confman_api::change_set::ChangeSetBody;
use confman_api::client::ClientError;
use confman_api::merge::{CONFLICT_END, CONFLICT_START, ConflictedFile, has_conflict_markers};
use confman_api::value::ConfigValue;

use crate::change::credentials::CredentialsFlag;
use crate::change::editor::Editor;
use crate::client::nodes::NodeConnection;
use crate::failure::{Failure, FailureKind};
use crate::output::print_notice;
use crate::text::sanitize_diff;

fn files_of(error: &ClientError) -> &[ConflictedFile] {
    error.problem().map_or(&[], |problem| problem.conflicts.as_slice())
}

/// Prints the conflicts in `error`, if it has any.
pub(super) fn print(error: &ClientError) {
    for file in files_of(error) {
        print_notice(&sanitize_diff(&format!(
            "CONFLICT in {}: ours is the current text, theirs is the reverted one\n{}",
            file.key.shown(),
            numbered(file)
        )));
    }
}

/// Returns the conflicts of `file`, with the line numbers that an editor would show.
pub(in crate::command) fn numbered(file: &ConflictedFile) -> String {
    let (mut shown, mut is_inside) = (Vec::new(), false);
    for (index, line) in file.text.lines().enumerate() {
        is_inside |= line == CONFLICT_START;
        if is_inside {
            shown.push(format!("{:>5}  {line}", index + 1));
        }
        is_inside &= line != CONFLICT_END;
    }
    shown.join("\n")
}

/// Opens `file` in the editor, and returns what was saved.
pub(in crate::command) fn edit(
    file: &ConflictedFile,
    editor: &mut Editor,
    credentials: CredentialsFlag,
) -> Result<String, Failure> {
    let text = editor.edit_text(file.key.as_str(), &file.text)?;
    if text.trim().is_empty() {
        return Err(FailureKind::Usage.with_message("the file is empty, so nothing was submitted"));
    }
    if has_conflict_markers(&text) {
        let key = file.key.shown();
        return Err(FailureKind::Rejected.with_message(format!("{key} still has conflict markers; remove them")));
    }
    let value = ConfigValue::from_text(&text).ok();
    credentials.find([(file.key.as_str(), value.as_ref())]).refuse()?;
    Ok(text)
}

/// Opens each conflicting file of the revert in `body`, and returns what was saved. Other errors are left to the submission.
pub(super) async fn resolve(
    nodes: &NodeConnection,
    body: &ChangeSetBody,
    editor: &mut Editor,
    credentials: CredentialsFlag,
) -> Result<Vec<ConflictedFile>, Failure> {
    let Err(error) = nodes.client.plan_change_set(body).await else {
        return Ok(Vec::new());
    };
    print(&error);
    let mut files = files_of(&error).to_vec();
    for file in &mut files {
        file.text = edit(file, editor, credentials)?;
    }
    Ok(files)
}

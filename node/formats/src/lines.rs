//! Maps byte offsets in a text to line numbers, for messages.

/// The start offset of each line of a text. A line ends with LF, CRLF or CR.
pub(crate) struct LineIndex(Vec<usize>);

impl LineIndex {
    pub(crate) fn new(text: &str) -> Self {
        let bytes = text.as_bytes();
        let is_end = |at: &usize| bytes[*at] == b'\n' || (bytes[*at] == b'\r' && bytes.get(at + 1) != Some(&b'\n'));
        let starts = (0..bytes.len()).filter(is_end).map(|at| at + 1);
        Self(std::iter::once(0).chain(starts).collect())
    }

    /// Returns the number, starting at 1, of the line that contains the byte at `offset`.
    pub(crate) fn line_at(&self, offset: usize) -> usize {
        self.0.partition_point(|start| *start <= offset)
    }
}

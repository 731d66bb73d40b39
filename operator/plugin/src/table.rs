//! Tables as kubectl prints them: headings in capitals, columns as wide as they must be. Colours are taken away again where
//! the output is no terminal.

use std::fmt;

use anstyle::{AnsiColor, Style};

use crate::text::sanitize;

/// What is as it should be.
pub(crate) const GOOD: Style = AnsiColor::Green.on_default();
/// What waits for somebody.
pub(crate) const WAITING: Style = AnsiColor::Yellow.on_default();
/// What went wrong, or is taken away.
pub(crate) const BAD: Style = AnsiColor::Red.on_default();
/// What matters less.
pub(crate) const DIM: Style = Style::new().dimmed();
/// What matters most.
pub(crate) const BOLD: Style = Style::new().bold();

const COLUMN_GAP: &str = "   ";

/// One cell.
pub(crate) struct Cell {
    text: String,
    style: Style,
}

impl Cell {
    /// Of a value that may be missing; empty then.
    pub(crate) fn optional(value: Option<impl ToString>) -> Self {
        value.map(|value| value.to_string()).unwrap_or_default().into()
    }

    /// In a style.
    pub(crate) fn styled(text: impl AsRef<str>, style: Style) -> Self {
        Self {
            text: sanitize(text.as_ref()).replace(['\n', '\t'], " "),
            style,
        }
    }
}

impl<T: AsRef<str>> From<T> for Cell {
    fn from(text: T) -> Self {
        Self::styled(text, Style::new())
    }
}

/// A table.
pub(crate) struct Table {
    rows: Vec<Vec<Cell>>,
}

impl Table {
    /// With its headings.
    pub(crate) fn new(headings: &[&str]) -> Self {
        let headings = headings.iter().map(|heading| Cell::styled(heading, BOLD));
        Self {
            rows: vec![headings.collect()],
        }
    }

    /// One row more.
    pub(crate) fn add_row(&mut self, cells: impl IntoIterator<Item = Cell>) {
        self.rows.push(cells.into_iter().collect());
    }
}

impl fmt::Display for Table {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        let columns = self.rows.iter().map(Vec::len).max().unwrap_or_default();
        let width = |column: usize| {
            let cells = self.rows.iter().filter_map(|row| row.get(column));
            cells.map(|cell| cell.text.chars().count()).max().unwrap_or_default()
        };
        let widths: Vec<_> = (0..columns).map(width).collect();
        for row in &self.rows {
            let last = row.iter().rposition(|cell| !cell.text.is_empty()).unwrap_or_default();
            for (column, Cell { text, style }) in row.iter().enumerate().take(last + 1) {
                write!(formatter, "{style}{text}{style:#}")?;
                if column < last {
                    let padding = widths[column] - text.chars().count();
                    write!(formatter, "{:padding$}{COLUMN_GAP}", "")?;
                }
            }
            writeln!(formatter)?;
        }
        Ok(())
    }
}

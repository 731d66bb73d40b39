//! kubectl-style tables and the plugin's text styles. Colours are stripped later if the output is not a terminal.

use std::fmt;

use anstyle::{AnsiColor, Style};
use confman_api::text::is_invisible;

use crate::text::sanitize;

/// Style for healthy states and added lines.
pub(crate) const SUCCESS: Style = AnsiColor::Green.on_default();
/// Style for pending states and warnings.
pub(crate) const WARNING: Style = AnsiColor::Yellow.on_default();
/// Style for errors and removed lines.
pub(crate) const ERROR: Style = AnsiColor::Red.on_default();
/// Style for secondary information.
pub(crate) const DIM: Style = Style::new().dimmed();
pub(crate) const BOLD: Style = Style::new().bold();

const COLUMN_GAP: &str = "   ";

/// A table cell: sanitized single-line text and its style.
pub(crate) struct Cell {
    text: String,
    style: Style,
}

impl Cell {
    pub(crate) fn optional(value: Option<impl ToString>) -> Self {
        value.map_or_default(|value| value.to_string()).into()
    }

    pub(crate) fn styled(text: impl AsRef<str>, style: Style) -> Self {
        Self {
            text: sanitize(text.as_ref()).replace(['\n', '\t'], " "),
            style,
        }
    }

    fn width(&self) -> usize {
        self.text.chars().filter(|character| !is_invisible(*character)).count()
    }
}

impl<T: AsRef<str>> From<T> for Cell {
    fn from(text: T) -> Self {
        Self::styled(text, Style::new())
    }
}

/// A table whose `Display` pads each column to its widest cell. The first row holds the headings.
pub(crate) struct Table {
    rows: Vec<Vec<Cell>>,
}

impl Table {
    pub(crate) fn new(headings: &[&str]) -> Self {
        let headings = headings.iter().map(|heading| Cell::styled(heading, BOLD));
        Self {
            rows: vec![headings.collect()],
        }
    }

    pub(crate) fn add_row(&mut self, cells: impl IntoIterator<Item = Cell>) {
        self.rows.push(cells.into_iter().collect());
    }
}

/// Formats `cells` as one line that is not aligned with any other.
pub(crate) fn format_line(cells: Vec<Cell>) -> String {
    Table { rows: vec![cells] }.to_string()
}

impl fmt::Display for Table {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        let columns = self.rows.iter().map(Vec::len).max().unwrap_or_default();
        let width = |column: usize| {
            let cells = self.rows.iter().filter_map(|row| row.get(column));
            cells.map(Cell::width).max().unwrap_or_default()
        };
        let widths: Vec<_> = (0..columns).map(width).collect();
        for row in &self.rows {
            let last = row.iter().rposition(|cell| !cell.text.is_empty()).unwrap_or_default();
            for (column, cell @ Cell { text, style }) in row.iter().enumerate().take(last + 1) {
                write!(formatter, "{style}{text}{style:#}")?;
                if column < last {
                    let padding = widths[column] - cell.width();
                    write!(formatter, "{:padding$}{COLUMN_GAP}", "")?;
                }
            }
            writeln!(formatter)?;
        }
        Ok(())
    }
}

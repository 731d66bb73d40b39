//! `confman-node audit`: verifies the hash chain of an audit log export, holding only one line in memory at a time.

mod line;

use std::fs::File;
use std::io::{self, BufRead, BufReader, Read as _, Write as _};
use std::path::Path;

use anyhow::Context as _;
use confman_api::audit::{AuditEnd, AuditLine};
use confman_api::limits;
use confman_core::audit::{AuditHead, ChainError, VerifiedChain};
use confman_core::digest::Digest;
use confman_core::ids::Timestamp;

use self::line::{content, is_truncated};
pub use super::args::Anchor;
use super::args::{AuditArgs, AuditCommand};

/// Summary of an audit log export in which nothing was found altered. It is verified only if [`Self::is_complete`].
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct VerifiedExport {
    /// Number of events, hidden ones included.
    pub events: u64,
    /// Number of events whose contents the export hides.
    pub hidden: u64,
    /// Number of events whose comment was erased.
    pub erased: u64,
    /// Number of events that could only be hashed, because they have something that this release does not know.
    pub unknown: u64,
    pub hash: Digest,
    /// Whether the export has its `begin` line.
    pub has_begin: bool,
    /// Whether the export has its final line with the event count. Without it, the export is truncated.
    pub has_end: bool,
}

impl VerifiedExport {
    /// Whether the export is whole, and this release knows all of its events.
    pub fn is_complete(&self) -> bool {
        self.check_complete().is_ok()
    }

    fn check_complete(&self) -> Result<(), Incomplete> {
        match (self.has_begin, self.has_end) {
            (false, false) if self.events == 0 => Err(Incomplete::Empty),
            (_, false) => Err(Incomplete::Truncated("end")),
            (false, true) => Err(Incomplete::Truncated("begin")),
            (true, true) if self.unknown > 0 => Err(Incomplete::UnknownEvents(self.unknown)),
            (true, true) => Ok(()),
        }
    }
}

/// Why an export failed verification. Line numbers start at 1.
#[derive(Debug, thiserror::Error)]
pub enum VerifyError {
    #[error("line {line} cannot be read")]
    Read { line: u64, source: io::Error },
    #[error("line {line} is longer than {}", limits::AUDIT_LINE.format_value())]
    TooLong { line: u64 },
    /// The line cannot be parsed, or is truncated although more lines follow.
    #[error("line {line} is no line of an export: {detail}")]
    Malformed { line: u64, detail: String },
    /// The export has a begin line that is not first, or a line after its end line.
    #[error("line {line} is out of place: {detail}")]
    Misplaced { line: u64, detail: &'static str },
    #[error("line {line}: {error}")]
    Chain { line: u64, error: ChainError },
    /// The end line counts `expected` hidden events, but the export has `given`.
    #[error("line {line} says that {expected} events are hidden, {given} are")]
    HiddenCount { line: u64, expected: u64, given: u64 },
    /// The event at the anchor's position has a different hash, so everything up to it may have been rewritten.
    #[error("line {line}: event number {} has the hash {given}, the head given is {}", anchor.count, anchor.hash)]
    OtherHead { line: u64, anchor: Anchor, given: Digest },
    /// The export has fewer events than the anchor.
    #[error("the export has {given} events, the head given says that there were {expected}")]
    BeforeHead { given: u64, expected: u64 },
}

/// Why an export is not verified, although nothing in it was found altered.
#[derive(Debug, thiserror::Error)]
pub(super) enum Incomplete {
    #[error("incomplete: the export is empty; export the audit log again")]
    Empty,
    #[error("incomplete: the export is truncated: it has no {0} line; export the audit log again")]
    Truncated(&'static str),
    #[error("incomplete: {0} events have something that this release does not know; verify with a later one")]
    UnknownEvents(u64),
}

impl Incomplete {
    /// The plugin and the independent verifier use the same code.
    pub(super) const EXIT_CODE: u8 = 8;
}

pub fn run(args: &AuditArgs) -> anyhow::Result<()> {
    let AuditCommand::Verify { file, head } = &args.command;
    let verified = verify(open_input(file)?, *head)?;
    print_summary(&verified)?;
    verified.check_complete()?;
    Ok(())
}

fn open_input(file: &Path) -> anyhow::Result<Box<dyn BufRead>> {
    if file == Path::new("-") {
        return Ok(Box::new(BufReader::new(io::stdin())));
    }
    let opened = File::open(file).with_context(|| format!("{} cannot be opened", file.display()))?;
    Ok(Box::new(BufReader::new(opened)))
}

fn print_summary(verified: &VerifiedExport) -> io::Result<()> {
    let (events, hidden, hash) = (verified.events, verified.hidden, verified.hash);
    let mut out = io::stdout().lock();
    let verdict = if verified.is_complete() { "verified" } else { "hashed" };
    writeln!(out, "{verdict}: {events} events, {hidden} of them hidden")?;
    writeln!(out, "head: {events}:{hash}")?;
    if hidden > 0 {
        let note = "note: what hidden events say is not covered, only that they are in their place";
        writeln!(out, "{note}")?;
    }
    if verified.erased > 0 {
        let note = "only the later event that records each erasure covers what they say";
        writeln!(out, "note: {} events have an erased comment; {note}", verified.erased)?;
    }
    Ok(())
}

/// Verifies an export and, if given, that its chain contains `anchor`.
///
/// # Errors
/// Returns the first problem found.
pub fn verify(mut input: impl BufRead, anchor: Option<Anchor>) -> Result<VerifiedExport, VerifyError> {
    let mut verifier = ExportVerifier {
        lines: 0,
        chain: VerifiedChain::default(),
        hidden: 0,
        has_begin: false,
        truncated_line: None,
        end: None,
        anchor,
    };
    let mut line = Vec::new();
    while read_line(&mut input, &mut line, verifier.lines + 1)? {
        verifier.push_line(&line)?;
    }
    verifier.finish()
}

/// Reads the next line into `line`, without its newline. Returns `false` at the end of the input.
fn read_line(input: &mut impl BufRead, line: &mut Vec<u8>, number: u64) -> Result<bool, VerifyError> {
    line.clear();
    let limit = limits::AUDIT_LINE.value;
    let read = input.by_ref().take(limit as u64 + 1).read_until(b'\n', line);
    read.map_err(|source| VerifyError::Read { line: number, source })?;
    if line.last() == Some(&b'\n') {
        line.pop();
        return Ok(true);
    }
    if line.len() > limit {
        return Err(VerifyError::TooLong { line: number });
    }
    Ok(!line.is_empty())
}

fn parse_line(bytes: &[u8]) -> Result<AuditLine, String> {
    let text =
        std::str::from_utf8(bytes).map_err(|_| "it is not UTF-8; save the export in that encoding".to_owned())?;
    AuditLine::parse(text).map_err(|error| error.to_string())
}

struct ExportVerifier {
    lines: u64,
    chain: VerifiedChain,
    hidden: u64,
    has_begin: bool,
    /// The number of a line that stops in the middle, as only the last one may.
    truncated_line: Option<u64>,
    end: Option<AuditEnd>,
    anchor: Option<Anchor>,
}

impl ExportVerifier {
    fn push_line(&mut self, bytes: &[u8]) -> Result<(), VerifyError> {
        self.lines += 1;
        let line = self.lines;
        let bytes = content(bytes, line);
        if bytes.is_empty() {
            return Ok(());
        }

        if let Some(earlier) = self.truncated_line {
            let detail = "it is truncated, but more lines follow".to_owned();
            return Err(VerifyError::Malformed { line: earlier, detail });
        }
        let misplaced = |detail| Err(VerifyError::Misplaced { line, detail });
        if self.end.is_some() {
            return misplaced("it follows the last line of an export");
        }

        let parsed = match parse_line(bytes) {
            Ok(parsed) => parsed,
            Err(_) if is_truncated(bytes) => {
                self.truncated_line = Some(line);
                return Ok(());
            }
            Err(detail) => return Err(VerifyError::Malformed { line, detail }),
        };

        let pushed = match parsed {
            AuditLine::Begin(_) if !self.has_begin && self.chain.count() == 0 => {
                self.has_begin = true;
                return Ok(());
            }
            AuditLine::Begin(_) => return misplaced("it begins an export"),
            AuditLine::End(end) => return self.check_end_line(end),
            AuditLine::Event(event) => self.chain.push(&event),
            AuditLine::Unknown(event) => self.chain.push_opaque(&event),
            AuditLine::Hidden(stub) => {
                self.hidden += 1;
                self.chain.push_hidden(&stub)
            }
        };

        pushed.map_err(|error| VerifyError::Chain { line, error })?;
        self.compare_with_anchor()
    }

    fn compare_with_anchor(&self) -> Result<(), VerifyError> {
        let given = self.chain.hash();
        match self.anchor {
            Some(anchor) if anchor.count == self.chain.count() && anchor.hash != given => Err(VerifyError::OtherHead {
                line: self.lines,
                anchor,
                given,
            }),
            Some(_) | None => Ok(()),
        }
    }

    fn check_end_line(&mut self, end: AuditEnd) -> Result<(), VerifyError> {
        let line = self.lines;
        let head = AuditHead {
            count: end.count,
            hash: end.hash,
            time: Timestamp::default(),
        };
        let ended = self.chain.finish(&head);
        ended.map_err(|error| VerifyError::Chain { line, error })?;
        if end.hidden != self.hidden {
            return Err(VerifyError::HiddenCount {
                line,
                expected: end.hidden,
                given: self.hidden,
            });
        }
        self.end = Some(end);
        Ok(())
    }

    fn finish(self) -> Result<VerifiedExport, VerifyError> {
        let (events, line) = (self.chain.count(), self.lines);
        // If there is an end line, it has already required every attestation.
        (self.chain.check_attested_so_far()).map_err(|error| VerifyError::Chain { line, error })?;
        if let Some(anchor) = self.anchor.filter(|anchor| anchor.count > events) {
            return Err(VerifyError::BeforeHead {
                given: events,
                expected: anchor.count,
            });
        }
        Ok(VerifiedExport {
            events,
            hidden: self.hidden,
            erased: self.chain.erased(),
            unknown: self.chain.opaque(),
            hash: self.chain.hash(),
            has_begin: self.has_begin,
            has_end: self.end.is_some(),
        })
    }
}

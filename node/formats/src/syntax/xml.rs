//! Checks that XML is well-formed. No DTD is read, no entity is expanded, and no namespace prefix is resolved.
//!
//! `roxmltree` never fetches anything and does not recurse into elements. But its work on entities, prefixes and one
//! element's attributes can grow quadratically, so the first two are hidden from it and the last is limited.

pub(crate) mod markup;

use roxmltree::{Document, Error, ParsingOptions};

use super::ParseError;
use crate::limits;
use crate::lines::LineIndex;
use crate::message::excerpt;

const EXTENSIONS: [&str; 4] = ["xml", "xsd", "xsl", "xslt"];
/// How the `.config` files of .NET start. A `<` is not enough, because those of Apache and Fluentd start with one too.
const CONFIG_STARTS: [&str; 5] = ["<?xml", "<!", "<configuration", "<log4net", "<nlog"];
/// A letter that stands in for `:`. A prefix may be declared in a DTD alone, as that of `log4j.xml` often is.
const MASKED_COLON: &str = "\u{2d0}";

/// Returns `true` if the file is meant to be XML.
pub(crate) fn is_xml_file(file_name: &str, text: &str) -> bool {
    let Some((_, extension)) = file_name.rsplit_once('.') else {
        return false;
    };
    if extension.eq_ignore_ascii_case("config") {
        return CONFIG_STARTS.iter().any(|start| text.trim_start().starts_with(start));
    }
    EXTENSIONS.iter().any(|known| extension.eq_ignore_ascii_case(known))
}

/// Returns the `encoding` of the XML declaration that `bytes` start with.
pub(crate) fn declared_encoding(bytes: &[u8]) -> Option<&str> {
    let start = bytes.utf8_chunks().next()?.valid();
    let (declaration, _) = start.strip_prefix("<?xml")?.split_once("?>")?;
    let (_, rest) = declaration.split_once("encoding")?;
    rest.split(['"', '\'']).nth(1)
}

pub(crate) fn check(text: &str) -> Result<(), ParseError> {
    check_attribute_counts(text)?;
    let has_dtd = text.contains("<!DOCTYPE");
    let mut masked = text.replace(':', MASKED_COLON);
    if masked.starts_with("<?xml") && matches!(masked.as_bytes().get(5), Some(b'\t' | b'\r' | b'\n')) {
        // The parser knows the declaration only by a space.
        masked.insert(5, ' ');
    }
    if has_dtd {
        masked = mask_quoted_brackets(&masked);
        // Neither replacement can be part of a name, so masking forms no new reference.
        masked = mask_references(&masked, '%', ' ');
        masked = mask_references(&masked, '&', '~');
    }
    let options = ParsingOptions {
        allow_dtd: has_dtd,
        nodes_limit: u32::try_from(limits::MAX_VALUES).unwrap_or(u32::MAX),
        ..ParsingOptions::default()
    };
    Document::parse_with_options(&masked, options).map_err(|error| explain(&error, text))?;
    Ok(())
}

/// Hides each `>` between the quotes of a declaration, where the parser would end the declaration.
fn mask_quoted_brackets(text: &str) -> String {
    let mut masked = String::with_capacity(text.len());
    for piece in markup::split(text) {
        if (piece.starts_with("<!ATTLIST") || piece.starts_with("<!NOTATION"))
            && let Some(inside) = piece.strip_suffix('>')
        {
            masked.push_str(&inside.replace('>', " "));
            masked.push('>');
        } else {
            masked.push_str(piece);
        }
    }
    masked
}

/// Replaces each reference to an entity: `marker`, a name and a semicolon.
fn mask_references(text: &str, marker: char, replacement: char) -> String {
    let is_in_name = |letter: char| !letter.is_ascii() || letter.is_ascii_alphanumeric() || "_-.".contains(letter);
    let mut parts = text.split(marker);
    let mut masked = parts.next().unwrap_or_default().to_owned();
    for part in parts {
        let after_name = part.trim_start_matches(is_in_name);
        if after_name.len() < part.len()
            && let Some(rest) = after_name.strip_prefix(';')
        {
            masked.push(replacement);
            masked.push_str(rest);
        } else {
            masked.push(marker);
            masked.push_str(part);
        }
    }
    masked
}

fn check_attribute_counts(text: &str) -> Result<(), ParseError> {
    let mut offset = 0;
    // No tag contains a `<`, even between quotes.
    for tag in text.split_inclusive('<') {
        if !tag.starts_with(['!', '?']) && count_attributes(tag) > limits::MAX_XML_ATTRIBUTES {
            let message = format!("an element has more than {} attributes", limits::MAX_XML_ATTRIBUTES);
            return Err(ParseError::limit(LineIndex::new(text).line_at(offset), message));
        }
        offset += tag.len();
    }
    Ok(())
}

/// Counts the quoted values before the `>` that ends `tag`.
fn count_attributes(tag: &str) -> usize {
    let mut count = 0;
    let mut open_quote = None;
    for byte in tag.bytes() {
        match (open_quote, byte) {
            (None, b'>') => break,
            (None, b'"' | b'\'') => open_quote = Some(byte),
            (Some(quote), _) if quote == byte => {
                open_quote = None;
                count += 1;
            }
            _ => {}
        }
    }
    count
}

fn explain(error: &Error, text: &str) -> ParseError {
    let position = error.pos();
    // The parser gives these errors no position.
    let line = if matches!(error, Error::UnclosedRootNode | Error::UnexpectedEndOfStream) {
        text.lines().count().max(1)
    } else {
        usize::try_from(position.row).unwrap_or(1)
    };
    if matches!(error, Error::NodesLimitReached) {
        let message = format!("more than {} elements, texts and comments", limits::MAX_VALUES);
        return ParseError::limit(line, message);
    }
    let message = if matches!(error, Error::MalformedEntityReference(_)) {
        "a & starts no valid reference; write it as &amp;".to_owned()
    } else {
        error.to_string().replace(&format!(" at {position}"), "")
    };
    ParseError::new(line, excerpt(&message.replace(MASKED_COLON, ":")))
}

#[cfg(test)]
mod tests {
    use crate::{check_file, limits};

    #[test]
    fn well_formed_xml_passes_without_its_dtd() {
        for text in [
            "<?xml\tversion='1.0'?><a/>",
            "<?xml\nversion='1.0'?><a/>",
            "<!DOCTYPE a [<!-- it's --><!ATTLIST a b CDATA '>'>]><a/>",
            "\u{feff}<?xml version='1.0'?>\r\n<a xmlns='urn:a' xmlns:b='urn:b' b:c='&amp;'><![CDATA[&<]]></a>",
            "<!DOCTYPE log4j:configuration SYSTEM 'log4j.dtd'>\n<log4j:configuration>%d;%n</log4j:configuration>",
            "<!DOCTYPE a PUBLIC '-//Hibernate//EN'\n'absent.dtd'><a>&nbsp;&#65;</a>",
            "<!DOCTYPE a [<!ENTITY b SYSTEM 'absent.xml'><!ENTITY % c SYSTEM 'absent.dtd'>%c;]><a>&b;</a>",
        ] {
            assert_eq!(check_file("a.xml", text), Ok(()), "{text}");
        }
    }

    #[test]
    fn broken_xml_reports_line_and_cause() {
        for (text, line, cause) in [
            ("", 1, "root"),
            ("<a>\n<x:b>\n</a>", 3, "expected 'x:b' tag, not 'a'"),
            ("<a>\n<b/>\n", 2, "never closed"),
            ("<a/>\n<b/>", 2, "unknown token"),
            ("<a b='1'\nb='2'/>", 2, "already defined"),
            ("<a>\n&nbsp;</a>", 2, "unknown entity"),
            ("<!DOCTYPE a SYSTEM 'a.dtd'>\n<a>db?a=1&b=2;</a>", 2, "&amp;"),
            ("<!DOCTYPE a>\n<a>&b&c;</a>", 2, "&amp;"),
        ] {
            let error = check_file("logback.XML", text).expect_err(text);
            assert!(error.line == line && error.message.contains(cause), "{text}: {error}");
        }
    }

    #[test]
    fn config_file_is_checked_only_if_it_is_xml() {
        assert!(check_file("Web.config", "\u{feff}\n<configuration>").is_err());
        assert_eq!(check_file("sys.config", "[{kernel, []}]."), Ok(()));
        assert_eq!(check_file("site.config", "<VirtualHost *:80>"), Ok(()));
    }

    #[test]
    fn entities_are_not_expanded() {
        // The parser would report a loop if it expanded this entity.
        let text = "<!DOCTYPE a [<!ENTITY é:b-1 '&é:b-1;'>]><a c='&é:b-1;'>&é:b-1;</a>";
        assert_eq!(check_file("a.xml", text), Ok(()));
    }

    #[test]
    fn deep_or_wide_xml_is_bounded() {
        let deep = "<a>".repeat(limits::MAX_VALUES);
        let wide = format!("<a{}/>", " b='>'".repeat(limits::MAX_XML_ATTRIBUTES + 1));
        for (text, cause) in [(deep, "200000 elements"), (wide, "256 attributes")] {
            let error = check_file("a.xml", &text).expect_err(cause);
            assert!(error.is_limit() && error.message.contains(cause), "{error}");
        }
    }
}

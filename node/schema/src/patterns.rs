//! Rewrites the parts of a regular expression that JavaScript reads as plain characters, but that the validator's engine
//! refuses or gives a meaning.
//!
//! Syntax that only other languages have, such as `\A`, is left alone: nobody who writes it means the letter.

use serde_json::{Map, Value};

use super::confman::is_confman_keyword;
use super::vocabulary::{Applicator, DATA_KEYWORDS, lookup_applicator};

const CLASS_ESCAPES: [&str; 6] = [r"\d", r"\D", r"\s", r"\S", r"\w", r"\W"];
/// Escapes whose argument may follow in braces.
const BRACED_ESCAPES: [&str; 5] = [r"\p", r"\P", r"\u", r"\U", r"\x"];
const LOOK_AROUNDS: [&str; 4] = ["(?=", "(?!", "(?<=", "(?<!"];

/// Translates every `pattern` and `patternProperties` in `schema`. A reference can make a subschema of anything but
/// data, so this also looks under unknown keywords.
pub(super) fn translate_all(schema: &mut Value) {
    for item in schema.as_array_mut().into_iter().flatten() {
        translate_all(item);
    }
    for (keyword, value) in schema.as_object_mut().into_iter().flatten() {
        if DATA_KEYWORDS.contains(&keyword.as_str()) || is_confman_keyword(keyword) {
            continue;
        }

        let holds_names = matches!(lookup_applicator(keyword, false), Some((Applicator::Map(_), _)));
        if keyword == "pattern"
            && let Value::String(pattern) = value
        {
            *pattern = translate(pattern);
        } else if holds_names && let Value::Object(members) = value {
            members.values_mut().for_each(translate_all);
            if keyword == "patternProperties" {
                translate_names(members);
            }
        } else {
            translate_all(value);
        }
    }
}

fn translate_names(members: &mut Map<String, Value>) {
    let patterns: Vec<String> = members.keys().cloned().collect();
    for pattern in patterns {
        let translated = translate(&pattern);
        if !members.contains_key(&translated)
            && let Some(subschema) = members.remove(&pattern)
        {
            members.insert(translated, subschema);
        }
    }
}

pub(super) fn needs_translation(pattern: &str) -> bool {
    translate(pattern) != pattern
}

fn translate(pattern: &str) -> String {
    let mut translated = String::with_capacity(pattern.len());
    let mut rest = pattern;
    let mut previous = "";
    while let Some(token) = take_token(&mut rest) {
        match token {
            "[" => translate_class(&mut rest, &mut translated),
            "{" if !BRACED_ESCAPES.contains(&previous) && !starts_with_count(rest) => translated.push_str(r"\{"),
            _ => translated.push_str(translate_escape(token, rest)),
        }
        previous = token;
    }
    translated
}

/// Translates a character class. `rest` starts after its opening bracket.
fn translate_class(rest: &mut &str, translated: &mut String) {
    translated.push('[');
    if let Some(members) = rest.strip_prefix('^') {
        translated.push('^');
        *rest = members;
    }

    while let Some(first) = take_token(rest) {
        translated.push_str(translate_member(first, rest));
        if first == "]" {
            return;
        }

        // The validator already reads a doubled hyphen as JavaScript does.
        let Some(mut after_range) = rest.strip_prefix('-').filter(|end| !end.starts_with([']', '-'])) else {
            continue;
        };
        let Some(last) = take_token(&mut after_range) else {
            continue;
        };
        *rest = after_range;

        // A class such as `\w` cannot bound a range, so the hyphen next to it is a member, and so is one that follows.
        let is_range = !CLASS_ESCAPES.contains(&first) && !CLASS_ESCAPES.contains(&last);
        translated.push_str(if is_range { "-" } else { r"\-" });
        translated.push_str(translate_member(last, rest));
        if !is_range && let Some(members) = rest.strip_prefix('-') {
            translated.push_str(r"\-");
            *rest = members;
        }
    }
}

fn translate_member<'a>(token: &'a str, rest: &str) -> &'a str {
    if token == r"\b" {
        r"\x08"
    } else {
        translate_escape(token, rest)
    }
}

fn translate_escape<'a>(token: &'a str, rest: &str) -> &'a str {
    match token {
        r"\<" => "<",
        r"\>" => ">",
        r"\0" if !rest.starts_with(|next: char| next.is_ascii_digit()) => r"\x00",
        _ => token,
    }
}

/// Returns whether the text after a brace is meant as the count of a repetition, even if it is a malformed one.
fn starts_with_count(text: &str) -> bool {
    text.trim_start()
        .starts_with(|next: char| next.is_ascii_digit() || next == ',')
}

/// Removes the first character from `rest`, with the next one if it is a backslash.
fn take_token<'a>(rest: &mut &'a str) -> Option<&'a str> {
    let text = *rest;
    let characters = if text.starts_with('\\') { 2 } else { 1 };
    let length: usize = text.chars().take(characters).map(char::len_utf8).sum();
    let (token, after) = text.split_at(length);
    *rest = after;
    (!token.is_empty()).then_some(token)
}

/// Says why `pattern`, which does not compile, is refused.
pub(super) fn describe_refusal(pattern: &str) -> &'static str {
    let mut rest = pattern;
    loop {
        if LOOK_AROUNDS.iter().any(|start| rest.starts_with(start)) {
            return "there is no look-around";
        }
        match take_token(&mut rest).map(str::as_bytes) {
            Some([b'\\', b'1'..=b'9' | b'k']) => return "there are no back-references",
            Some(_) => {}
            None => return "its syntax is invalid or unsupported, or it is too large when compiled",
        }
    }
}

//! Generates tampered audit exports that a verifier must detect. Both audit verifiers are tested with them.

use confman_core::digest::Digest;
use serde_json::Value;

pub struct TamperedExport {
    pub what: String,
    pub lines: Vec<String>,
}

fn parse(line: &str) -> Value {
    serde_json::from_str(line).expect("a line is JSON")
}

fn is_event(line: &str) -> bool {
    parse(line).get("action").is_some()
}

pub fn rehash(mut event: Value) -> Value {
    let members = event.as_object_mut().expect("an event is an object");
    members.remove("hash");
    let hash = Digest::of_canonical(&event).to_string();
    event["hash"] = hash.into();
    event
}

/// Recomputes the whole hash chain, as someone with write access to the entire export could.
pub fn rechained(lines: &[String]) -> Vec<String> {
    let mut previous = Digest::ZERO.to_string();
    let mut count = 0;
    let relink = |line: &String| {
        let mut line = parse(line);
        if line.get("action").is_some() {
            line["previousHash"] = previous.clone().into();
            line = rehash(line);
            line["hash"].as_str().expect("a hash").clone_into(&mut previous);
            count += 1;
        } else if line.get("end").is_some() {
            line["end"]["hash"] = previous.clone().into();
            line["end"]["count"] = count.into();
        }
        line.to_string()
    };
    lines.iter().map(relink).collect()
}

/// Every variant of `value` with one element altered or removed, each with a description.
fn variants(value: &Value, at: &str) -> Vec<(String, Value)> {
    let mut found = Vec::new();
    match value {
        Value::Object(members) => {
            for (name, member) in members {
                let mut without = members.clone();
                without.remove(name);
                found.push((format!("{at}.{name} taken out"), without.into()));
                for (what, variant) in variants(member, &format!("{at}.{name}")) {
                    let mut altered = members.clone();
                    altered.insert(name.clone(), variant);
                    found.push((what, altered.into()));
                }
            }
        }
        Value::Array(items) => {
            for (index, item) in items.iter().enumerate() {
                let mut without = items.clone();
                without.remove(index);
                found.push((format!("{at}[{index}] taken out"), without.into()));
                for (what, variant) in variants(item, &format!("{at}[{index}]")) {
                    let mut altered = items.clone();
                    altered[index] = variant;
                    found.push((what, altered.into()));
                }
            }
        }
        Value::String(text) => {
            let last = if text.ends_with('0') { '1' } else { '0' };
            let mut flipped = text.clone();
            flipped.pop();
            flipped.push(last);
            found.push((format!("{at} longer"), format!("{text}0").into()));
            found.push((format!("{at} ends otherwise"), flipped.into()));
        }
        Value::Number(number) => {
            let next = number.as_u64().expect("only whole numbers occur") + 1;
            found.push((format!("{at} one more"), next.into()));
        }
        Value::Bool(truth) => found.push((format!("{at} turned round"), (!truth).into())),
        Value::Null => {}
    }
    found
}

/// Exports with one field altered, both with the event's original hash and with a recomputed one.
pub fn edits(lines: &[String]) -> Vec<TamperedExport> {
    let mut found = Vec::new();
    for (at, line) in lines.iter().enumerate().skip(1) {
        let replaced = |what: String, line: &Value| {
            let mut lines = lines.to_vec();
            lines[at] = line.to_string();
            let what = format!("line {}: {what}", at + 1);
            TamperedExport { what, lines }
        };
        for (what, edited) in variants(&parse(line), "") {
            if is_event(line) && !what.starts_with(".hash") {
                found.push(replaced(format!("{what}, hash made anew"), &rehash(edited.clone())));
            }
            found.push(replaced(what, &edited));
        }
    }
    found
}

/// Exports with one line dropped, duplicated, swapped, moved or truncated.
pub fn moves(lines: &[String]) -> Vec<TamperedExport> {
    let mut found = Vec::new();
    for at in 1..lines.len() {
        let number = at + 1;
        let mut altered = |what: String, change: &dyn Fn(&mut Vec<String>)| {
            let mut lines = lines.to_vec();
            change(&mut lines);
            found.push(TamperedExport { what, lines });
        };
        if at + 1 < lines.len() {
            altered(format!("line {number} dropped"), &|lines| {
                lines.remove(at);
            });
            altered(format!("line {number} and the next swapped"), &|lines| {
                lines.swap(at, at + 1);
            });
            altered(format!("line {number} moved before the end"), &|lines| {
                let moved = lines.remove(at);
                lines.insert(lines.len() - 2, moved);
            });
        }
        altered(format!("line {number} doubled"), &|lines| {
            lines.insert(at, lines[at].clone());
        });
        altered(format!("line 1 again before line {number}"), &|lines| {
            lines.insert(at, lines[0].clone());
        });
        altered(format!("line {number} cut in half before the end line"), &|lines| {
            let end = lines[lines.len() - 1].clone();
            let half = lines[at].len() / 2;
            lines[at].truncate(half);
            lines.truncate(at + 1);
            lines.push(end);
        });
    }
    // Moving the last event before the end leaves it where it was.
    found.retain(|altered| altered.lines != lines);
    found
}

//! Spring's profile expressions, such as `prod & !(eu | us)`.

use std::iter::Peekable;

use crate::limits;

const OPERATORS: [char; 5] = ['(', ')', '!', '&', '|'];

/// Whether `expression` holds for the `active` profiles; none if it is malformed.
pub(super) fn matches(expression: &str, active: &[String]) -> Option<bool> {
    let tokens = expression.split_inclusive(OPERATORS).flat_map(|piece| {
        let name = piece.strip_suffix(OPERATORS).unwrap_or(piece);
        [name.trim(), &piece[name.len()..]]
    });
    let mut tokens = tokens.filter(|token| !token.is_empty()).peekable();
    let holds = chain(&mut tokens, active, 0)?;
    tokens.next().is_none().then_some(holds)
}

/// Operands joined by one operator: Spring does not mix `&` and `|` without parentheses.
fn chain<'t>(tokens: &mut Peekable<impl Iterator<Item = &'t str>>, active: &[String], depth: usize) -> Option<bool> {
    let (mut holds, mut first) = (operand(tokens, active, depth)?, None);
    while let Some(operator) = tokens.next_if(|token| matches!(*token, "&" | "|")) {
        if *first.get_or_insert(operator) != operator {
            return None;
        }
        let next = operand(tokens, active, depth)?;
        holds = if operator == "&" { holds && next } else { holds || next };
    }
    Some(holds)
}

fn operand<'t>(tokens: &mut Peekable<impl Iterator<Item = &'t str>>, active: &[String], depth: usize) -> Option<bool> {
    match tokens.next().filter(|_| depth < limits::DEPTH)? {
        "!" => operand(tokens, active, depth + 1).map(|holds| !holds),
        "(" => chain(tokens, active, depth + 1).filter(|_| tokens.next() == Some(")")),
        ")" | "&" | "|" => None,
        name => Some(active.iter().any(|profile| profile == name)),
    }
}

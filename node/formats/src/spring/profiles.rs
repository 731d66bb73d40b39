//! Evaluates Spring's profile expressions, such as `prod & !(eu | us)`.

use std::iter::Peekable;

use crate::limits;

const OPERATORS: [char; 5] = ['(', ')', '!', '&', '|'];

/// Returns whether `expression` matches the `active` profiles, or `None` if it is malformed.
pub(super) fn matches(expression: &str, active: &[String]) -> Option<bool> {
    let tokens = expression.split_inclusive(OPERATORS).flat_map(|piece| {
        let name = piece.strip_suffix(OPERATORS).unwrap_or(piece);
        [name.trim(), &piece[name.len()..]]
    });
    let mut tokens = tokens.filter(|token| !token.is_empty()).peekable();
    let result = eval_expression(&mut tokens, active, 0)?;
    tokens.next().is_none().then_some(result)
}

/// Evaluates operands joined by one kind of operator: Spring does not mix `&` and `|` without parentheses.
fn eval_expression<'t>(
    tokens: &mut Peekable<impl Iterator<Item = &'t str>>,
    active: &[String],
    depth: usize,
) -> Option<bool> {
    let (mut result, mut first_operator) = (eval_operand(tokens, active, depth)?, None);
    while let Some(operator) = tokens.next_if(|token| matches!(*token, "&" | "|")) {
        if *first_operator.get_or_insert(operator) != operator {
            return None;
        }
        let next = eval_operand(tokens, active, depth)?;
        result = if operator == "&" {
            result && next
        } else {
            result || next
        };
    }
    Some(result)
}

fn eval_operand<'t>(
    tokens: &mut Peekable<impl Iterator<Item = &'t str>>,
    active: &[String],
    depth: usize,
) -> Option<bool> {
    match tokens.next().filter(|_| depth < limits::MAX_DEPTH)? {
        "!" => eval_operand(tokens, active, depth + 1).map(|result| !result),
        "(" => eval_expression(tokens, active, depth + 1).filter(|_| tokens.next() == Some(")")),
        ")" | "&" | "|" => None,
        name => Some(active.iter().any(|profile| profile == name)),
    }
}

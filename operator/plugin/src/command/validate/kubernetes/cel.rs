//! Evaluates the CEL rules of the CRDs, so that each is written only once. Rules never come from users.

pub(super) mod syntax;

use std::net::IpAddr;

use confman_translate::quantity::parse_quantity;
use ipnet::IpNet;
use regex::Regex;
use serde_json::Value;

use self::syntax::{Expression, Function};

/// The variables in scope, innermost first.
type Scope<'a> = [(&'a str, &'a Value)];

/// Returns `None` if the rule cannot be evaluated.
pub(super) fn holds(rule: &str, value: &Value, old: Option<&Value>) -> Option<bool> {
    let scope = [("self", value), ("oldSelf", old.unwrap_or(&Value::Null))];
    evaluate(&syntax::parse(rule)?, &scope)?.as_bool()
}

fn evaluate(expression: &Expression<'_>, scope: &Scope<'_>) -> Option<Value> {
    match expression {
        Expression::Literal(value) => Some(value.clone()),
        Expression::Variable(name) => {
            let &(_, value) = scope.iter().find(|(known, _)| known == name)?;
            Some(value.clone())
        }
        Expression::List(items) => items.iter().map(|item| evaluate(item, scope)).collect(),
        Expression::Member(object, name) => evaluate(object, scope)?.get(*name).cloned(),
        Expression::Call(function, arguments) => call(*function, arguments, scope),
    }
}

fn call(function: Function, arguments: &[Expression<'_>], scope: &Scope<'_>) -> Option<Value> {
    let value = |index: usize| evaluate(arguments.get(index)?, scope);
    let boolean = |index: usize| value(index)?.as_bool();
    let integer = |index: usize| value(index)?.as_i64();
    let text = |index: usize| value(index)?.as_str().map(str::to_owned);
    let result: Value = match function {
        Function::Conditional if boolean(0)? => value(1)?,
        Function::Conditional => value(2)?,
        Function::Or => (boolean(0)? || boolean(1)?).into(),
        Function::And => (boolean(0)? && boolean(1)?).into(),
        Function::Not => (!boolean(0)?).into(),
        Function::Equal => (value(0)? == value(1)?).into(),
        Function::NotEqual => (value(0)? != value(1)?).into(),
        Function::AtMost => (integer(0)? <= integer(1)?).into(),
        Function::AtLeast => (integer(0)? >= integer(1)?).into(),
        Function::Less => (integer(0)? < integer(1)?).into(),
        Function::Greater => (integer(0)? > integer(1)?).into(),
        Function::Multiply => integer(0)?.checked_mul(integer(1)?)?.into(),
        Function::In => elements(value(1)?)?.contains(&value(0)?).into(),
        Function::Has => value(0).is_some().into(),
        Function::All => select(arguments, scope, false)?.is_empty().into(),
        Function::Filter => select(arguments, scope, true)?.into(),
        Function::Size => match text(0) {
            Some(text) => text.chars().count().into(),
            None => elements(value(0)?)?.len().into(),
        },
        Function::StartsWith => text(0)?.starts_with(text(1)?.as_str()).into(),
        Function::Matches => Regex::new(&text(1)?).ok()?.is_match(&text(0)?).into(),
        Function::IsCidr => parse_cidr(&text(0)?).is_some().into(),
        Function::Cidr => parse_cidr(&text(0)?)?.to_string().into(),
        Function::Masked => parse_cidr(&text(0)?)?.trunc().to_string().into(),
        Function::Quantity => parse_quantity(&text(0)?)?.into(),
        Function::CompareTo => (value(0)?.as_f64()?.total_cmp(&value(1)?.as_f64()?) as i8).into(),
    };
    Some(result)
}

/// Returns the elements for which the predicate of a macro such as `list.filter(name, predicate)` gives `wanted`.
fn select(arguments: &[Expression<'_>], scope: &Scope<'_>, wanted: bool) -> Option<Vec<Value>> {
    let [collection, Expression::Variable(name), predicate] = arguments else {
        return None;
    };
    let mut selected = Vec::new();
    for element in &elements(evaluate(collection, scope)?)? {
        let mut inner = vec![(*name, element)];
        inner.extend_from_slice(scope);
        if evaluate(predicate, &inner)?.as_bool()? == wanted {
            selected.push(element.clone());
        }
    }
    Some(selected)
}

/// Returns the items of a list, or the keys of a map.
fn elements(collection: Value) -> Option<Vec<Value>> {
    match collection {
        Value::Array(items) => Some(items),
        Value::Object(members) => Some(members.keys().cloned().map(Value::String).collect()),
        Value::Null | Value::Bool(_) | Value::Number(_) | Value::String(_) => None,
    }
}

/// Kubernetes refuses leading zeros and IPv4-mapped addresses.
fn parse_cidr(text: &str) -> Option<IpNet> {
    let (address, length) = text.split_once('/')?;
    let address: IpAddr = address.parse().ok()?;
    let bits: u8 = length.parse().ok()?;
    let canonical_length = bits.to_string();
    if canonical_length != length || address.to_canonical() != address {
        return None;
    }
    IpNet::new(address, bits).ok()
}

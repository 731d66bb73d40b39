//! Parses the part of CEL that the CRDs use.

use serde_json::Value;

/// The binary operators, by rising precedence.
const OPERATORS: [&[&str]; 4] = [&["||"], &["&&"], &["==", "!=", "<=", ">=", "<", ">", "in "], &["*"]];

pub(crate) enum Expression<'r> {
    Literal(Value),
    Variable(&'r str),
    List(Vec<Self>),
    Member(Box<Self>, &'r str),
    /// The receiver of a method is its first argument.
    Call(Function, Vec<Self>),
}

#[derive(Clone, Copy, strum::EnumString)]
#[strum(serialize_all = "camelCase")]
pub(crate) enum Function {
    #[strum(serialize = "?")]
    Conditional,
    #[strum(serialize = "||")]
    Or,
    #[strum(serialize = "&&")]
    And,
    #[strum(serialize = "!")]
    Not,
    #[strum(serialize = "==")]
    Equal,
    #[strum(serialize = "!=")]
    NotEqual,
    #[strum(serialize = "<=")]
    AtMost,
    #[strum(serialize = ">=")]
    AtLeast,
    #[strum(serialize = "<")]
    Less,
    #[strum(serialize = ">")]
    Greater,
    #[strum(serialize = "*")]
    Multiply,
    In,
    Has,
    All,
    Filter,
    Size,
    StartsWith,
    Matches,
    #[strum(serialize = "isCIDR")]
    IsCidr,
    Cidr,
    Masked,
    Quantity,
    CompareTo,
}

/// Returns `None` if `rule` has unsupported syntax or functions.
pub(crate) fn parse(rule: &str) -> Option<Expression<'_>> {
    let mut parser = Parser { rest: rule };
    let expression = parser.conditional()?;
    parser.rest.trim().is_empty().then_some(expression)
}

struct Parser<'r> {
    rest: &'r str,
}

impl<'r> Parser<'r> {
    fn conditional(&mut self) -> Option<Expression<'r>> {
        let condition = self.binary(0)?;
        if !self.accept("?") {
            return Some(condition);
        }
        let if_true = self.binary(0)?;
        self.require(":")?;
        Some(Expression::Call(
            Function::Conditional,
            vec![condition, if_true, self.conditional()?],
        ))
    }

    fn binary(&mut self, precedence: usize) -> Option<Expression<'r>> {
        let Some(operators) = OPERATORS.get(precedence).copied() else {
            return self.unary();
        };
        let mut left = self.binary(precedence + 1)?;
        while let Some(operator) = operators.iter().find(|operator| self.accept(operator)) {
            let right = self.binary(precedence + 1)?;
            left = Expression::Call(operator.trim().parse().ok()?, vec![left, right]);
        }
        Some(left)
    }

    fn unary(&mut self) -> Option<Expression<'r>> {
        if self.accept("!") {
            return Some(Expression::Call(Function::Not, vec![self.unary()?]));
        }
        let mut receiver = self.primary()?;
        while self.accept(".") {
            let name = self.word()?;
            receiver = if self.accept("(") {
                let mut arguments = self.list(")")?;
                arguments.insert(0, receiver);
                Expression::Call(name.parse().ok()?, arguments)
            } else {
                Expression::Member(Box::new(receiver), name)
            };
        }
        Some(receiver)
    }

    fn primary(&mut self) -> Option<Expression<'r>> {
        if self.accept("(") {
            let inner = self.conditional()?;
            self.require(")")?;
            return Some(inner);
        }
        if self.accept("[") {
            return self.list("]").map(Expression::List);
        }
        if self.accept("'") {
            let (text, rest) = self.rest.split_once('\'').filter(|(text, _)| !text.contains('\\'))?;
            self.rest = rest;
            return Some(Expression::Literal(text.into()));
        }
        let word = self.word()?;
        if self.accept("(") {
            return Some(Expression::Call(word.parse().ok()?, self.list(")")?));
        }
        Some(serde_json::from_str(word).map_or(Expression::Variable(word), Expression::Literal))
    }

    fn list(&mut self, end: &str) -> Option<Vec<Expression<'r>>> {
        let mut items = Vec::new();
        while !self.accept(end) {
            if !items.is_empty() {
                self.require(",")?;
            }
            items.push(self.conditional()?);
        }
        Some(items)
    }

    fn word(&mut self) -> Option<&'r str> {
        let text = self.rest.trim_start();
        let (word, rest) = text.split_at(text.bytes().take_while(u8::is_ascii_alphanumeric).count());
        self.rest = rest;
        (!word.is_empty()).then_some(word)
    }

    fn accept(&mut self, token: &str) -> bool {
        self.require(token).is_some()
    }

    fn require(&mut self, token: &str) -> Option<()> {
        self.rest = self.rest.trim_start().strip_prefix(token)?;
        Some(())
    }
}

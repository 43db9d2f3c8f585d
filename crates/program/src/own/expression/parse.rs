//! Parses an expression by recursive descent, and resolves its names.

use super::functions::Function;
use super::{Clause, HISTORY, Kind, Term, is_name_of};
use quorate_engine::collections::ChunkSet;
use serde_json::Value as Json;

/// These limit the depth of recursion, both here and in the evaluation.
const TOKENS_MAX: usize = 400;
const BRACKETS_MAX: i32 = 12;

/// A symbol precedes its prefixes.
const SYMBOLS: [&str; 18] = ["<=", ">=", "==", "!=", "//", "<", ">", "+", "-", "*", "/", "%", "(", ")", "[", "]", ",", "."];
const KEYWORDS: [&str; 6] = ["and", "or", "not", "in", "for", "if"];
const COMPARISONS: [&str; 7] = ["<=", ">=", "==", "!=", "<", ">", "in"];

#[derive(Clone, Copy)]
struct Token<'t> {
    /// Empty at the end.
    text: &'t str,
    start: usize,
}

fn is_word(text: &str) -> bool {
    text.starts_with(|letter: char| letter.is_alphabetic() || letter == '_')
}

fn tokenize(text: &str) -> Result<Vec<Token<'_>>, String> {
    let (mut tokens, mut rest) = (Vec::new(), text.trim_start());
    while let Some(first) = rest.chars().next() {
        let span_of = |is_part: fn(char) -> bool| rest.find(|letter| !is_part(letter)).unwrap_or(rest.len());
        let length = match first {
            '0'..='9' => span_of(|letter| letter.is_alphanumeric() || letter == '.'),
            '"' | '\'' => rest[1..].find(first).ok_or_else(|| format!("the string {rest} has no end; add {first}"))? + 2,
            _ if is_word(rest) => span_of(|letter| letter.is_alphanumeric() || letter == '_'),
            _ => SYMBOLS.iter().find(|symbol| rest.starts_with(**symbol)).map(|symbol| symbol.len()).ok_or_else(
                || match first {
                    '=' => "write == to compare two values".to_string(),
                    '&' | '|' | '!' => format!("unexpected {first}; write and, or, not"),
                    _ => format!("unexpected {first:?}"),
                },
            )?,
        };
        tokens.push(Token { text: &rest[..length], start: text.len() - rest.len() });
        rest = rest[length..].trim_start();
    }
    let mut depth = 0;
    let is_too_deep = tokens.iter().any(|token| {
        depth += i32::from(["(", "["].contains(&token.text)) - i32::from([")", "]"].contains(&token.text));
        depth > BRACKETS_MAX
    });
    if tokens.len() > TOKENS_MAX || is_too_deep {
        return Err(
            "the expression is too long or too deeply nested; split it into several checks, or write a command".to_string()
        );
    }
    tokens.push(Token { text: "", start: text.len() });
    Ok(tokens)
}

pub(super) fn parse(text: &str, kinds: Option<&ChunkSet<&str>>) -> Result<Term, String> {
    let mut parser = Parser { tokens: tokenize(text)?, position: 0 };
    let root = parser.disjunction()?;
    parser.expect("")?;
    kinds.map_or(Ok(()), |kinds| resolve(&root, kinds, &mut Vec::new()))?;
    Ok(root)
}

struct Parser<'t> {
    tokens: Vec<Token<'t>>,
    position: usize,
}

impl<'t> Parser<'t> {
    fn peek(&self) -> Token<'t> {
        self.tokens[self.position.min(self.tokens.len() - 1)]
    }

    fn take_any(&mut self, wanted: &[&'static str]) -> Option<&'static str> {
        let found = wanted.iter().copied().find(|text| *text == self.peek().text)?;
        self.position += 1;
        Some(found)
    }

    fn unexpected(&self, wanted: &str) -> String {
        let found = Some(self.peek().text).filter(|text| !text.is_empty()).unwrap_or("the end");
        let place = self.position.checked_sub(1).map(|before| format!(" after {}", self.tokens[before].text));
        format!("expected {wanted}{}, found {found}", place.unwrap_or_default())
    }

    fn expect(&mut self, text: &'static str) -> Result<(), String> {
        self.take_any(&[text]).map(drop).ok_or_else(|| self.unexpected(if text.is_empty() { "an operator" } else { text }))
    }

    fn word(&mut self) -> Result<String, String> {
        let text = Some(self.peek().text).filter(|text| is_word(text)).ok_or_else(|| self.unexpected("a name"))?;
        self.position += 1;
        Ok(text.to_string())
    }

    /// A term that ends with the last token taken.
    fn term(&self, start: usize, kind: Kind) -> Term {
        let last = self.tokens[self.position - 1];
        Term { kind, span: start..last.start + last.text.len() }
    }

    fn binary(&self, operator: &'static str, left: Term, right: Term) -> Term {
        Term { span: left.span.start..right.span.end, kind: Kind::Binary(operator, left.into(), right.into()) }
    }

    fn chain(&mut self, operators: &[&'static str], operand: fn(&mut Self) -> Result<Term, String>) -> Result<Term, String> {
        let mut left = operand(self)?;
        while let Some(operator) = self.take_any(operators) {
            let right = operand(self)?;
            left = self.binary(operator, left, right);
        }
        Ok(left)
    }

    fn disjunction(&mut self) -> Result<Term, String> {
        self.chain(&["or"], |parser| parser.chain(&["and"], Parser::negation))
    }

    fn negation(&mut self) -> Result<Term, String> {
        let start = self.peek().start;
        if self.take_any(&["not"]).is_none() {
            return self.comparison();
        }
        let operand = self.negation()?;
        Ok(self.term(start, Kind::Not(operand.into())))
    }

    /// `a <= b < c` means `a <= b and b < c`.
    fn comparison(&mut self) -> Result<Term, String> {
        let (mut left, mut whole) = (self.sum()?, None);
        loop {
            let operator = match self.take_any(&["not"]) {
                Some(_) => self.expect("in").map(|()| Some("not in"))?,
                None => self.take_any(&COMPARISONS),
            };
            let Some(operator) = operator else { return Ok(whole.unwrap_or(left)) };
            let right = self.sum()?;
            let link = self.binary(operator, std::mem::replace(&mut left, right.clone()), right);
            whole = Some(match whole {
                Some(earlier) => self.binary("and", earlier, link),
                None => link,
            });
        }
    }

    fn sum(&mut self) -> Result<Term, String> {
        self.chain(&["+", "-"], |parser| parser.chain(&["*", "//", "/", "%"], Parser::factor))
    }

    fn factor(&mut self) -> Result<Term, String> {
        let start = self.peek().start;
        if self.take_any(&["-"]).is_some() {
            let (zero, operand) = (self.term(start, Kind::Literal(0.into())), self.factor()?);
            return Ok(self.binary("-", zero, operand));
        }
        let mut term = self.atom()?;
        while let Some(symbol) = self.take_any(&[".", "["]) {
            let kind = if symbol == "." {
                Kind::Field(term.into(), self.word()?)
            } else {
                let index = self.disjunction()?;
                self.expect("]")?;
                Kind::Index(term.into(), index.into())
            };
            term = self.term(start, kind);
        }
        Ok(term)
    }

    fn atom(&mut self) -> Result<Term, String> {
        let Token { text, start } = self.peek();
        let is_value =
            is_word(text) && !KEYWORDS.contains(&text) || text.starts_with(|c: char| c.is_ascii_digit() || "\"'([".contains(c));
        if !is_value {
            return Err(self.unexpected("a value"));
        }
        self.position += 1;
        let kind = match text {
            "(" => self.items(")")?.kind,
            "[" => self.items("]")?.kind,
            "true" | "True" => Kind::Literal(true.into()),
            "false" | "False" => Kind::Literal(false.into()),
            "null" | "None" => Kind::Literal(Json::Null),
            _ if text.starts_with(['"', '\'']) => Kind::Literal(text[1..text.len() - 1].into()),
            _ if !is_word(text) => Kind::Literal(
                serde_json::from_str(text)
                    .map_err(|_| format!("{text} is no number; times are numbers of seconds, such as 0.5"))?,
            ),
            _ if self.take_any(&["("]).is_some() => Kind::Call(Function::named(text)?, self.items(")")?.into()),
            _ => Kind::Name(text.to_string()),
        };
        Ok(self.term(start, kind))
    }

    /// What stands between brackets: a comprehension, a list or, between round ones, a single term.
    fn items(&mut self, closing: &'static str) -> Result<Term, String> {
        let start = self.peek().start;
        if closing == "]" && self.take_any(&[closing]).is_some() {
            return Ok(self.term(start, Kind::List(Vec::new())));
        }
        let first = self.disjunction()?;
        let term = if self.peek().text == "for" {
            let clauses = self.clauses()?;
            self.term(start, Kind::Comprehension(first.into(), clauses))
        } else if closing == "]" || self.peek().text == "," {
            let mut items = vec![first];
            while self.take_any(&[","]).is_some() {
                items.push(self.disjunction()?);
            }
            self.term(start, Kind::List(items))
        } else {
            first
        };
        self.expect(closing).map(|()| term)
    }

    fn clauses(&mut self) -> Result<Vec<Clause>, String> {
        let mut clauses = Vec::new();
        while let Some(word) = self.take_any(&["for", "if"]) {
            if word == "if" {
                clauses.push(Clause::If(self.disjunction()?));
                continue;
            }
            let variable = self.word()?;
            self.expect("in")?;
            clauses.push(Clause::For(variable, self.disjunction()?));
        }
        Ok(clauses)
    }
}

/// Fails at the first name that is neither a variable nor a type of request.
fn resolve<'t>(term: &'t Term, kinds: &ChunkSet<&str>, variables: &mut Vec<&'t str>) -> Result<(), String> {
    let mut each = |terms: &[&'t Term]| terms.iter().try_for_each(|term| resolve(term, kinds, variables));
    match &term.kind {
        Kind::Literal(_) => Ok(()),
        Kind::List(items) => each(&items.iter().collect::<Vec<_>>()),
        Kind::Field(inner, _) | Kind::Not(inner) | Kind::Call(_, inner) => each(&[inner]),
        Kind::Index(left, right) | Kind::Binary(_, left, right) => each(&[left, right]),
        Kind::Name(name) if name == HISTORY || variables.contains(&name.as_str()) => Ok(()),
        Kind::Name(name) if kinds.iter().any(|kind| is_name_of(name, kind)) => Ok(()),
        Kind::Name(name) => {
            let names: Vec<String> =
                kinds.iter().map(|kind| kind.replace(|letter: char| !letter.is_alphanumeric(), "_")).collect();
            Err(format!("{name} is no type of request; write {}, or {HISTORY} for all operations", names.join(", ")))
        }
        Kind::Comprehension(item, clauses) => {
            let outer_count = variables.len();
            for clause in clauses {
                let (Clause::For(_, inner) | Clause::If(inner)) = clause;
                resolve(inner, kinds, variables)?;
                variables.extend(if let Clause::For(variable, _) = clause { Some(variable.as_str()) } else { None });
            }
            resolve(item, kinds, variables)?;
            variables.truncate(outer_count);
            Ok(())
        }
    }
}

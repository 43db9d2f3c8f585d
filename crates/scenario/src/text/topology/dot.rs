//! Extracts the edges from a graph in Graphviz's DOT format, ignoring attributes, ports and directions. We have our own parser
//! because existing ones, such as the parser that `petgraph` uses, are under the GPL.

use super::graph::{Edge, Graph};
use super::names::Names;
use crate::text::cells::numbers::parse_duration_in;
use crate::text::cells::{Cell, Diagnostic, Repeated};
use crate::units::quoted;
use std::ops::Range;

/// Maximum nesting of subgraphs.
const DEPTH_MAX: usize = 100;
/// Maximum number of edges. An edge between two subgraphs expands to all pairs of their nodes, so a short file could exhaust
/// memory.
const EDGES_MAX: usize = 1 << 24;

/// Whether the text is a graph in DOT format rather than an edge list.
pub(super) fn is_dot(text: &str) -> bool {
    let first_token = DotParser::new(text).map(|parser| parser.next_token);
    first_token.is_ok_and(|token| ["strict", "graph", "digraph"].iter().any(|word| token.is_keyword(word))) && text.contains('{')
}

/// Returns the edges in file order.
pub(super) fn parse_graph(text: &str, warnings: &mut Vec<Diagnostic>) -> Result<Graph, Diagnostic> {
    let mut parser = DotParser::new(text)?;
    parser.parse_graph()?;
    warnings.extend(parser.skipped_values.into_warning());
    let mut graph = Graph { edges: parser.edges, ..Graph::default() };
    parser.names.refuse_strays()?;
    parser.names.number(&mut graph);
    Ok(graph)
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum TokenKind {
    /// A name or a keyword.
    Word,
    /// A name in quotes, which cannot be a keyword.
    Quoted,
    /// Punctuation, such as `{` or `--`.
    Symbol,
    End,
}

/// A token and its byte range. Whitespace and comments produce no tokens.
#[derive(Clone, Debug)]
struct Token<'a> {
    kind: TokenKind,
    /// The text without quotes.
    text: &'a str,
    span: Range<usize>,
}

impl Token<'_> {
    fn is_keyword(&self, word: &str) -> bool {
        self.kind == TokenKind::Word && self.text.eq_ignore_ascii_case(word)
    }

    fn is_symbol(&self, symbol: &str) -> bool {
        self.kind == TokenKind::Symbol && self.text == symbol
    }

    fn error(&self, message: impl Into<String>) -> Diagnostic {
        Diagnostic::new(self.span.clone(), message)
    }
}

/// A recursive-descent parser that collects nodes and edges.
struct DotParser<'a> {
    text: &'a str,
    next_token: Token<'a>,
    /// Byte offset at which the previous token ends.
    previous_end: usize,
    names: Names<'a>,
    /// The edges so far. Their ends are indices into `names`.
    edges: Vec<Edge>,
    depth: usize,
    /// Attributes that seem to describe a link.
    skipped_values: Repeated,
}

impl<'a> DotParser<'a> {
    fn new(text: &'a str) -> Result<DotParser<'a>, Diagnostic> {
        Ok(DotParser {
            text,
            next_token: read_token(text, 0)?,
            previous_end: 0,
            names: Names::default(),
            edges: Vec::new(),
            depth: 0,
            skipped_values: Repeated::default(),
        })
    }

    /// Consumes and returns the lookahead token, and reads the next one.
    fn advance(&mut self) -> Result<Token<'a>, Diagnostic> {
        self.previous_end = self.next_token.span.end;
        let next = read_token(self.text, self.previous_end)?;
        Ok(std::mem::replace(&mut self.next_token, next))
    }

    /// Consumes `symbol` if it is the next token, and returns whether it was.
    fn skip_symbol(&mut self, symbol: &str) -> Result<bool, Diagnostic> {
        self.skip_if(self.next_token.is_symbol(symbol))
    }

    fn skip_keyword(&mut self, word: &str) -> Result<bool, Diagnostic> {
        self.skip_if(self.next_token.is_keyword(word))
    }

    fn skip_if(&mut self, is_expected: bool) -> Result<bool, Diagnostic> {
        if is_expected {
            self.advance()?;
        }
        Ok(is_expected)
    }

    fn unexpected_token_error(&self, expected: &str) -> Diagnostic {
        match self.next_token.kind {
            TokenKind::End => self.next_token.error(format!("expected {expected}, but the file ends")),
            _ => self.next_token.error(format!("expected {expected}, found {}", quoted(self.next_token.text))),
        }
    }

    /// Parses a name. `expected` describes it for the error message.
    fn parse_name(&mut self, expected: &str) -> Result<Token<'a>, Diagnostic> {
        match self.next_token.kind {
            TokenKind::Word | TokenKind::Quoted => self.advance(),
            TokenKind::Symbol | TokenKind::End => Err(self.unexpected_token_error(expected)),
        }
    }

    /// Parses the whole text, which must have exactly one graph.
    fn parse_graph(&mut self) -> Result<(), Diagnostic> {
        self.skip_keyword("strict")?;
        if !self.skip_keyword("graph")? && !self.skip_keyword("digraph")? {
            return Err(self.unexpected_token_error("graph or digraph"));
        }
        if !self.next_token.is_symbol("{") {
            self.parse_name("{")?;
        }
        self.parse_block()?;
        match self.next_token.kind {
            TokenKind::End => Ok(()),
            _ => Err(self.next_token.error("unexpected text after the graph; a file can have only one graph")),
        }
    }

    /// Parses the statements between braces. Returns the indices of the nodes that they mention.
    fn parse_block(&mut self) -> Result<Vec<u32>, Diagnostic> {
        if self.depth == DEPTH_MAX {
            return Err(self.next_token.error(format!("more than {DEPTH_MAX} nested subgraphs")));
        }
        if !self.skip_symbol("{")? {
            return Err(self.unexpected_token_error("{"));
        }
        self.depth += 1;
        let mut nodes = Vec::new();
        while !self.skip_symbol("}")? {
            self.parse_statement(&mut nodes)?;
        }
        self.depth -= 1;
        nodes.sort_unstable();
        nodes.dedup();
        Ok(nodes)
    }

    /// Parses a statement: attributes, an assignment, or a chain of edges such as `a -- b -- c`. Adds its nodes to `nodes`.
    fn parse_statement(&mut self, nodes: &mut Vec<u32>) -> Result<(), Diagnostic> {
        if self.skip_symbol(";")? || self.skip_symbol(",")? {
            return Ok(());
        }
        if self.skip_keyword("graph")? || self.skip_keyword("node")? || self.skip_keyword("edge")? {
            return self.skip_attributes();
        }
        let start = self.next_token.span.start;
        let mut from = self.parse_endpoint()?;
        nodes.extend(&from);
        while self.skip_symbol("--")? || self.skip_symbol("->")? {
            let to = self.parse_endpoint()?;
            if from.len().saturating_mul(to.len()) > EDGES_MAX - self.edges.len() {
                return Err(self.next_token.error(format!("too many edges; write at most {EDGES_MAX}")));
            }
            let span = start..self.previous_end;
            self.edges.extend(from.iter().flat_map(|a| to.iter().map(|b| Edge { ends: (*a, *b), span: span.clone() })));
            nodes.extend(&to);
            from = to;
        }
        self.skip_attributes()
    }

    /// Parses an edge endpoint and returns its nodes: a single node, or all nodes of a subgraph. Returns no nodes for an
    /// assignment such as `rankdir = LR`.
    fn parse_endpoint(&mut self) -> Result<Vec<u32>, Diagnostic> {
        if self.next_token.is_symbol("{") {
            return self.parse_block();
        }
        if self.skip_keyword("subgraph")? {
            if !self.next_token.is_symbol("{") {
                self.parse_name("{")?;
            }
            return self.parse_block();
        }
        let name = self.parse_name("a node or }")?;
        if self.skip_symbol("=")? {
            self.parse_name("a value")?;
            return Ok(Vec::new());
        }
        while self.skip_symbol(":")? {
            self.parse_name("a port")?;
        }
        Ok(vec![self.names.add(&Cell { text: name.text, span: name.span })])
    }

    fn skip_attributes(&mut self) -> Result<(), Diagnostic> {
        while self.skip_symbol("[")? {
            while !self.skip_symbol("]")? {
                if self.next_token.kind == TokenKind::End {
                    return Err(self.unexpected_token_error("]"));
                }
                let token = self.advance()?;
                let is_link_key = self.next_token.is_symbol("=") && LINK_KEYS.iter().any(|key| token.text.contains(key));
                if is_link_key || token.text.ends_with('s') && parse_duration_in(token.text, None).is_some() {
                    let advice = "write latencies and losses under [[network.links]], or in a file of GraphML or GML";
                    self.skipped_values.add(|| token.error(format!("{} is ignored; {advice}", quoted(token.text))));
                }
            }
        }
        Ok(())
    }
}

/// Parts of the names of attributes that describe a link rather than its drawing.
const LINK_KEYS: [&str; 6] = ["latency", "delay", "rtt", "loss", "bandwidth", "weight"];

/// Reads the first token at or after `position`, skipping whitespace and comments.
fn read_token(text: &str, mut position: usize) -> Result<Token<'_>, Diagnostic> {
    let token_at = |kind, span: Range<usize>| Token { kind, text: &text[span.clone()], span };
    let unclosed_error = |start: usize, opening: &str, closing: &str| {
        let opening = token_at(TokenKind::Symbol, start..start + opening.len());
        opening.error(format!("this is never closed; add {closing}"))
    };
    loop {
        let rest = &text[position..];
        let Some(first_char) = rest.chars().next() else { return Ok(token_at(TokenKind::End, position..position)) };
        let line_length = || rest.find('\n').unwrap_or(rest.len());
        match first_char {
            whitespace if whitespace.is_whitespace() => position += whitespace.len_utf8(),
            // Preprocessor lines count as comments.
            '#' => position += line_length(),
            '/' if rest.starts_with("//") => position += line_length(),
            '/' if rest.starts_with("/*") => {
                position += rest.find("*/").ok_or_else(|| unclosed_error(position, "/*", "*/"))? + 2;
            }
            '"' => {
                let length = quoted_length(&rest[1..]).ok_or_else(|| unclosed_error(position, "\"", "\""))?;
                let (start, end) = (position + 1, position + 1 + length);
                return Ok(Token { kind: TokenKind::Quoted, text: &text[start..end], span: position..end + 1 });
            }
            '<' => {
                let length = html_length(rest).ok_or_else(|| unclosed_error(position, "<", ">"))?;
                return Ok(token_at(TokenKind::Quoted, position..position + length));
            }
            '-' if rest.starts_with("--") || rest.starts_with("->") => {
                return Ok(token_at(TokenKind::Symbol, position..position + 2));
            }
            _ => {
                let is_word_char = |c: char| c.is_alphanumeric() || c == '_' || c == '.';
                let after_first = &rest[first_char.len_utf8()..];
                let (kind, length) = if is_word_char(first_char) || first_char == '-' {
                    (TokenKind::Word, after_first.find(|c| !is_word_char(c)).unwrap_or(after_first.len()))
                } else {
                    (TokenKind::Symbol, 0)
                };
                return Ok(token_at(kind, position..position + first_char.len_utf8() + length));
            }
        }
    }
}

/// Returns the offset of the closing quote in `text`, skipping escaped quotes.
fn quoted_length(text: &str) -> Option<usize> {
    let mut is_escaped = false;
    text.find(|c: char| {
        let is_closing_quote = c == '"' && !is_escaped;
        is_escaped = c == '\\' && !is_escaped;
        is_closing_quote
    })
}

/// Returns the length of the HTML string at the start of `text`, up to and including the matching `>`.
fn html_length(text: &str) -> Option<usize> {
    let mut depth = 0usize;
    let end = text.find(|c: char| {
        depth = if c == '<' { depth + 1 } else { depth - usize::from(c == '>') };
        depth == 0
    });
    end.map(|end| end + 1)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::text::line_column;
    use crate::text::topology::graph::parse_edges;

    #[test]
    fn edges_are_found_in_all_kinds_of_graphs() {
        let path = vec![(0, 1), (1, 2)];
        for text in [
            "graph { 0 -- 1 -- 1 -- 2 }",
            "digraph G {\n  rankdir=LR;\n  node [shape=box, label=\"a ] b\"];\n  0 -> 1 [weight=2.5];\n  1 -> 0;\n  1 -> 2;\n}\n",
            "// made by a tool\n/* graph */\nstrict graph \"a b\" { n0; n1; n2; n0 -- n1; n1:e -- n2:port:w; n0 -- n1 }",
            "Graph{zurich--\"new york\";\"new york\"--\"a \\\"c\\\"\"[label=<<b>x</b>>]}",
            "graph { a; b; c; subgraph cluster_x { label=\"x\"; a -- b }; { b } -- { c } }",
        ] {
            assert!(is_dot(text), "{text}");
            assert_eq!(parse_edges(text), Ok(path.clone()), "{text}");
        }
        assert_eq!(parse_edges("graph { 3 -- {1 2} }"), Ok(vec![(3, 1), (3, 2)]));
        assert!(!is_dot("graph,node\n0,1") && !is_dot("0 1") && !is_dot(""));
    }

    #[test]
    fn errors_have_positions() {
        let deep = format!("graph {}", "{".repeat(200));
        for (text, line, column, expected) in [
            ("graph {\n  0 -- hub\n}", 2, 8, "invalid node \"hub\"; write a whole number from 0, or give all nodes names"),
            ("graph {\n  0 -- 1\n", 3, 1, "expected a node or }, but the file ends"),
            ("graph {\n  0 -- ;\n}", 2, 8, "expected a node or }, found \";\""),
            ("graph { 0 -- 1 [label=\"x] }", 1, 23, "this is never closed; add \""),
            ("graph { 0 -- 1 [x }", 1, 20, "expected ], but the file ends"),
            ("graph { 0 -- 1 }\ngraph { }", 2, 1, "a file can have only one graph"),
            ("graph { 0; 1 }", 1, 1, "the file has no edges"),
            (&deep, 1, 107, "more than 100 nested subgraphs"),
        ] {
            let error = parse_edges(text).unwrap_err();
            assert!(error.message.contains(expected), "{text:?}: {error:?}");
            assert_eq!(line_column(text.as_bytes(), error.span.start), (line, column), "{text:?}: {error:?}");
        }
    }
}

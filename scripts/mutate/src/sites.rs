//! Where code can be mutated, and how: a condition negated, a comparison turned, a bound off by one, a statement dropped. Left as they
//! are: tests, assertions, constants, what a protocol only states to judges and reports, and its planted variants.

use std::collections::BTreeSet;
use std::ops::Range;
use syn::spanned::Spanned;
use syn::visit::{self, Visit};
use syn::{Attribute, BinOp, Block, Expr, ExprIf, Pat, ReturnType, Signature, Stmt, Type};

/// A place that can be mutated.
pub(crate) struct Site {
    /// Bytes of the file.
    pub(crate) range: Range<usize>,
    pub(crate) function: String,
    pub(crate) form: Form,
    pub(crate) mutants: Vec<Mutant>,
}

/// What stands at the place.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Form {
    /// A truth value, which its one mutant negates.
    Condition,
    /// Any expression; a mutant puts another in its place.
    Expression,
    /// A statement or another expression of no value, which its one mutant leaves out.
    Statement,
}

/// One change.
pub(crate) struct Mutant {
    pub(crate) number: u32,
    pub(crate) kind: &'static str,
    /// What stands there then.
    pub(crate) after: String,
}

/// Functions that only describe a state, or encode it.
const DESCRIBE: &[&str] = &["summary", "describe", "fmt", "encode", "report"];

/// Whether an actor calls this method only to inform judges and reports, so that no behaviour of the protocol depends on it.
fn is_reporting_method(name: &str) -> bool {
    let subjects = ["digest", "accepted", "applied", "applied_range", "superseded", "applied_updates", "superseded_updates"];
    let is_report = |subject| subjects.contains(&subject);
    name.strip_prefix("report_").is_some_and(is_report) || ["fact", "exclude_from_convergence", "attribute_to"].contains(&name)
}

/// Methods whose closure returns a truth value.
const PREDICATES: &[&str] = &[
    "all",
    "any",
    "extract_if",
    "filter",
    "find",
    "is_none_or",
    "is_some_and",
    "partition",
    "partition_point",
    "pop_if",
    "position",
    "retain",
    "skip_while",
    "take_while",
];

pub(crate) fn find(text: &str, file: &syn::File) -> Vec<Site> {
    let mut finder = Finder { text, functions: Vec::new(), sites: Vec::new(), seen: BTreeSet::new() };
    finder.visit_file(file);
    finder.sites
}

/// On one line.
pub(crate) fn flat(text: &str) -> String {
    text.split_whitespace().collect::<Vec<_>>().join(" ")
}

struct Finder<'t> {
    text: &'t str,
    functions: Vec<String>,
    sites: Vec<Site>,
    /// Where sites of one form begin and end already: a condition is met as what it is and as an expression.
    seen: BTreeSet<(usize, usize, bool)>,
}

impl Finder<'_> {
    fn text_of(&self, node: &impl Spanned) -> &str {
        &self.text[node.span().byte_range()]
    }

    fn is_planted(&self, node: &impl Spanned) -> bool {
        self.text_of(node).contains("Mistake::")
    }

    fn add(&mut self, node: &impl Spanned, form: Form, mutants: Vec<(&'static str, String)>) {
        let range = node.span().byte_range();
        let has_comment = self.text[range.clone()].contains("//");
        if (has_comment && form != Form::Statement) || !self.seen.insert((range.start, range.end, form == Form::Statement)) {
            return;
        }
        let mutants = mutants.into_iter().map(|(kind, after)| Mutant { number: 0, kind, after }).collect();
        self.sites.push(Site { range, function: self.functions.join("::"), form, mutants });
    }

    /// The terms of a condition that are no comparisons; those are mutated wherever they stand.
    fn condition(&mut self, expression: &Expr) {
        match expression {
            Expr::Binary(binary) if matches!(binary.op, BinOp::And(_) | BinOp::Or(_)) => {
                self.condition(&binary.left);
                self.condition(&binary.right);
            }
            Expr::Paren(inner) => self.condition(&inner.expr),
            Expr::Unary(unary) if matches!(&*unary.expr, Expr::Paren(_)) => self.condition(&unary.expr),
            term if self.is_planted(term) => {}
            term @ (Expr::Call(_)
            | Expr::Field(_)
            | Expr::Index(_)
            | Expr::Macro(_)
            | Expr::MethodCall(_)
            | Expr::Path(_)
            | Expr::Unary(_)) => {
                let after = format!("!({})", flat(self.text_of(term)));
                self.add(term, Form::Condition, vec![("condition negated", after)]);
            }
            _ => {}
        }
    }

    /// The value of a function or closure that says yes or no.
    fn truth(&mut self, expression: &Expr) {
        match expression {
            Expr::Block(block) => self.truth_of(&block.block),
            other => self.condition(other),
        }
    }

    fn truth_of(&mut self, block: &Block) {
        if let Some(Stmt::Expr(last, None)) = block.stmts.last() {
            self.truth(last);
        }
    }

    /// A statement that can be left out, or the branches of one that cannot.
    fn statement(&mut self, whole: &impl Spanned, expression: &Expr) {
        match expression {
            Expr::If(branches) => {
                if !self.takes_planted(&branches.cond) {
                    self.unit(&branches.then_branch);
                }
                if let Some((_, other)) = &branches.else_branch {
                    self.statement(other, other);
                }
            }
            Expr::Match(choice) => {
                for arm in &choice.arms {
                    // The pattern includes its guard.
                    if !self.is_planted(&arm.pat) {
                        self.statement(&arm.body, &arm.body);
                    }
                }
            }
            Expr::Block(block) => self.unit(&block.block),
            Expr::MethodCall(call) if is_reporting_method(&call.method.to_string()) => {}
            Expr::Binary(binary) if !is_assignment(&binary.op) => {}
            Expr::Call(_)
            | Expr::MethodCall(_)
            | Expr::Assign(_)
            | Expr::Binary(_)
            | Expr::Return(_)
            | Expr::Break(_)
            | Expr::Continue(_) => {
                self.add(whole, Form::Statement, vec![("statement dropped", String::new())]);
            }
            _ => {}
        }
    }

    /// The last expression of a block of no value.
    fn unit(&mut self, block: &Block) {
        if let Some(Stmt::Expr(last, None)) = block.stmts.last() {
            self.statement(last, last);
        }
    }

    /// Whether the branch behind a condition is a planted variant's.
    fn takes_planted(&self, condition: &Expr) -> bool {
        match condition {
            Expr::Binary(binary) if matches!(binary.op, BinOp::And(_)) => {
                self.takes_planted(&binary.left) || self.takes_planted(&binary.right)
            }
            term => self.is_planted(term) && !self.text_of(term).starts_with('!') && !self.text_of(term).contains("!="),
        }
    }

    fn function(&mut self, attributes: &[Attribute], signature: &Signature, block: &Block) {
        let name = signature.ident.to_string();
        if signature.constness.is_some() || is_test(attributes) || DESCRIBE.contains(&name.as_str()) {
            return;
        }
        self.functions.push(name);
        match &signature.output {
            ReturnType::Default => self.unit(block),
            ReturnType::Type(_, kind) if matches!(&**kind, Type::Path(path) if path.path.is_ident("bool")) => {
                self.truth_of(block)
            }
            ReturnType::Type(..) => {}
        }
        self.visit_block(block);
        self.functions.pop();
    }
}

fn is_assignment(operator: &BinOp) -> bool {
    use BinOp::*;
    matches!(
        operator,
        AddAssign(_)
            | SubAssign(_)
            | MulAssign(_)
            | DivAssign(_)
            | RemAssign(_)
            | BitXorAssign(_)
            | BitAndAssign(_)
            | BitOrAssign(_)
            | ShlAssign(_)
            | ShrAssign(_)
    )
}

fn is_test(attributes: &[Attribute]) -> bool {
    attributes.iter().any(|attribute| {
        attribute.path().is_ident("test")
            || (attribute.path().is_ident("cfg")
                && attribute.parse_args::<syn::Ident>().is_ok_and(|condition| condition == "test"))
    })
}

impl<'ast> Visit<'ast> for Finder<'_> {
    fn visit_item_mod(&mut self, module: &'ast syn::ItemMod) {
        if !is_test(&module.attrs) {
            visit::visit_item_mod(self, module);
        }
    }

    fn visit_item_fn(&mut self, function: &'ast syn::ItemFn) {
        self.function(&function.attrs, &function.sig, &function.block);
    }

    fn visit_impl_item_fn(&mut self, function: &'ast syn::ImplItemFn) {
        self.function(&function.attrs, &function.sig, &function.block);
    }

    fn visit_trait_item_fn(&mut self, function: &'ast syn::TraitItemFn) {
        if let Some(block) = &function.default {
            self.function(&function.attrs, &function.sig, block);
        }
    }

    fn visit_item_const(&mut self, _: &'ast syn::ItemConst) {}

    fn visit_impl_item_const(&mut self, _: &'ast syn::ImplItemConst) {}

    fn visit_item_static(&mut self, _: &'ast syn::ItemStatic) {}

    fn visit_type(&mut self, _: &'ast Type) {}

    fn visit_pat(&mut self, _: &'ast Pat) {}

    fn visit_block(&mut self, block: &'ast Block) {
        for (place, statement) in block.stmts.iter().enumerate() {
            match statement {
                // The branches of these may have a value, which is thrown away.
                Stmt::Expr(Expr::If(_) | Expr::Match(_) | Expr::Block(_), Some(_)) => {}
                Stmt::Expr(expression, Some(_)) => self.statement(statement, expression),
                Stmt::Expr(expression, None) if place + 1 < block.stmts.len() => self.statement(expression, expression),
                _ => {}
            }
        }
        visit::visit_block(self, block);
    }

    fn visit_local(&mut self, local: &'ast syn::Local) {
        // The block behind `else` must not go on.
        if let Some(init) = &local.init {
            self.visit_expr(&init.expr);
        }
    }

    fn visit_expr_if(&mut self, branches: &'ast ExprIf) {
        if self.takes_planted(&branches.cond) {
            if let Some((_, other)) = &branches.else_branch {
                self.visit_expr(other);
            }
            return;
        }
        self.condition(&branches.cond);
        visit::visit_expr_if(self, branches);
    }

    fn visit_expr_while(&mut self, repeated: &'ast syn::ExprWhile) {
        self.condition(&repeated.cond);
        self.unit(&repeated.body);
        visit::visit_expr_while(self, repeated);
    }

    fn visit_expr_for_loop(&mut self, repeated: &'ast syn::ExprForLoop) {
        self.unit(&repeated.body);
        visit::visit_expr_for_loop(self, repeated);
    }

    fn visit_expr_loop(&mut self, repeated: &'ast syn::ExprLoop) {
        self.unit(&repeated.body);
        visit::visit_expr_loop(self, repeated);
    }

    fn visit_arm(&mut self, arm: &'ast syn::Arm) {
        if let Pat::Guard(guarded) = &arm.pat {
            if self.is_planted(&guarded.pat) || self.takes_planted(&guarded.guard) {
                return;
            }
            self.condition(&guarded.guard);
            // `visit_pat` skips the whole pattern, and with it the guard.
            self.visit_expr(&guarded.guard);
        } else if self.is_planted(&arm.pat) {
            return;
        }
        visit::visit_arm(self, arm);
    }

    fn visit_expr_method_call(&mut self, call: &'ast syn::ExprMethodCall) {
        let method = call.method.to_string();
        if is_reporting_method(&method) {
            return;
        }
        if PREDICATES.contains(&method.as_str())
            && let Some(Expr::Closure(closure)) = call.args.last()
        {
            self.truth(&closure.body);
        }
        let other = match method.as_str() {
            "min" => "max",
            "max" => "min",
            "min_by_key" => "max_by_key",
            "max_by_key" => "min_by_key",
            _ => "",
        };
        if !other.is_empty() && !call.args.is_empty() && !self.is_planted(call) {
            let (whole, name) = (call.span().byte_range(), call.method.span().byte_range());
            let after = format!("{}{other}{}", &self.text[whole.start..name.start], &self.text[name.end..whole.end]);
            self.add(call, Form::Expression, vec![("comparison turned", flat(&after))]);
        }
        visit::visit_expr_method_call(self, call);
    }

    fn visit_expr_binary(&mut self, binary: &'ast syn::ExprBinary) {
        if matches!(binary.op, BinOp::And(_) | BinOp::Or(_)) {
            self.condition(&binary.left);
            self.condition(&binary.right);
        }
        let one = matches!(&*binary.right, Expr::Lit(literal) if matches!(&literal.lit, syn::Lit::Int(number) if number.base10_digits() == "1"));
        let changes: &[(&'static str, &str)] = match binary.op {
            BinOp::Eq(_) => &[("comparison turned", "!=")],
            BinOp::Ne(_) => &[("comparison turned", "==")],
            BinOp::Lt(_) => &[("comparison turned", ">="), ("bound off by one", "<=")],
            BinOp::Le(_) => &[("comparison turned", ">"), ("bound off by one", "<")],
            BinOp::Gt(_) => &[("comparison turned", "<="), ("bound off by one", ">=")],
            BinOp::Ge(_) => &[("comparison turned", "<"), ("bound off by one", ">")],
            BinOp::Add(_) | BinOp::Sub(_) if one => &[("bound off by one", "")],
            _ => &[],
        };
        if !changes.is_empty() && !self.is_planted(binary) {
            let (left, right) = (self.text_of(&binary.left).to_string(), self.text_of(&binary.right).to_string());
            let after = |operator: &str| match operator {
                "" => flat(&format!("{left} {} 0", self.text_of(&binary.op))),
                _ => flat(&format!("{left} {operator} {right}")),
            };
            let mutants = changes.iter().map(|(kind, operator)| (*kind, after(operator))).collect();
            self.add(binary, Form::Expression, mutants);
        }
        visit::visit_expr_binary(self, binary);
    }
}

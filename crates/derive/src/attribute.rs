//! Helpers shared by the derive macros: parsing of attributes and doc comments, name checks, and `impl` generation.

use proc_macro2::{Span, TokenStream, TokenTree};
use quote::{ToTokens, format_ident, quote};
use std::collections::BTreeSet;
use syn::{Attribute, Data, DeriveInput, Error, Expr, ExprLit, Field, Fields, Ident, Lit, Meta, Result, Variant};

/// One comma-separated argument of an attribute, such as `retry`, `"name"`, `default = 3` or `is_retry: true`.
pub(crate) struct Argument {
    pub(crate) span: Span,
    /// The first token of the argument, which is the key if `=` or `:` follows.
    pub(crate) name: String,
    /// `=` or `:`, if the argument has one.
    pub(crate) separator: Option<char>,
    pub(crate) value: TokenStream,
}

impl Argument {
    /// If the argument is a bare string literal, returns its value.
    pub(crate) fn text(&self) -> Option<String> {
        if self.separator.is_some() { None } else { literal_text(&self.name) }
    }

    pub(crate) fn error(&self, message: impl std::fmt::Display) -> Error {
        Error::new(self.span, message)
    }
}

/// Returns the value of `token` if it is a string literal.
pub(crate) fn literal_text(token: &str) -> Option<String> {
    syn::parse_str::<syn::LitStr>(token).ok().map(|literal| literal.value())
}

/// Parses every `#[name(…)]` attribute, and returns one list of arguments per attribute.
pub(crate) fn arguments(attributes: &[Attribute], name: &str) -> Result<Vec<Vec<Argument>>> {
    let named = attributes.iter().filter(|attribute| attribute.path().is_ident(name));
    named.map(|attribute| split_arguments(attribute.meta.require_list()?.tokens.clone())).collect()
}

fn split_arguments(tokens: TokenStream) -> Result<Vec<Argument>> {
    let mut arguments = Vec::new();
    let mut tokens = tokens.into_iter().peekable();
    while let Some(first) = tokens.next() {
        let mut argument = Argument { span: first.span(), name: first.to_string(), separator: None, value: TokenStream::new() };
        for token in tokens.by_ref() {
            match &token {
                TokenTree::Punct(punct) if punct.as_char() == ',' => break,
                TokenTree::Punct(punct)
                    if argument.separator.is_none() && argument.name != "if" && matches!(punct.as_char(), '=' | ':') =>
                {
                    argument.separator = Some(punct.as_char());
                }
                _ => argument.value.extend([token]),
            }
        }
        if argument.separator.is_some() && argument.value.is_empty() {
            return Err(argument.error(format!("`{}` needs a value", argument.name)));
        }
        arguments.push(argument);
    }
    Ok(arguments)
}

/// Returns the doc comment of an item, joined into one line.
pub(crate) fn doc_comment(attributes: &[Attribute]) -> String {
    let lines = attributes.iter().filter_map(|attribute| match &attribute.meta {
        Meta::NameValue(pair) if pair.path.is_ident("doc") => match &pair.value {
            Expr::Lit(ExprLit { lit: Lit::Str(line), .. }) => Some(line.value().trim().to_string()),
            _ => None,
        },
        _ => None,
    });
    lines.collect::<Vec<_>>().join(" ").trim().to_string()
}

/// Returns the doc comment of an item for use as help text. A missing comment is an error.
pub(crate) fn required_doc_comment(attributes: &[Attribute], item: &impl ToTokens) -> Result<String> {
    let text = doc_comment(attributes);
    if text.is_empty() {
        return Err(Error::new_spanned(item, "missing doc comment; add one with `///`, which becomes the help text"));
    }
    Ok(text)
}

/// Converts an identifier to the spelling used in scenarios: `RequestVote` and `request_vote` become `request-vote`.
pub(crate) fn kebab_case(name: &Ident) -> String {
    let mut text = String::new();
    for character in name.to_string().trim_start_matches("r#").chars() {
        if character.is_uppercase() && !text.is_empty() {
            text.push('-');
        }
        text.extend(if character == '_' { vec!['-'] } else { character.to_lowercase().collect::<Vec<_>>() });
    }
    text
}

/// Detects duplicate names within a declaration, which scenarios and reports could not tell apart.
pub(crate) struct UniqueNames {
    /// The plural noun for error messages, such as `options`.
    items: &'static str,
    names: BTreeSet<String>,
}

impl UniqueNames {
    pub(crate) fn of(items: &'static str) -> UniqueNames {
        UniqueNames { items, names: BTreeSet::new() }
    }

    /// Registers a name. If it is a duplicate, the error points at `item`.
    pub(crate) fn add(&mut self, name: &str, item: &impl ToTokens) -> Result<()> {
        match self.names.insert(name.to_string()) {
            true => Ok(()),
            false => Err(Error::new_spanned(item, format!("two {} have the name `{name}`", self.items))),
        }
    }
}

/// Whether a field has `#[name(flag)]`.
pub(crate) fn has_flag(field: &Field, name: &str, flag: &str) -> Result<bool> {
    Ok(arguments(&field.attrs, name)?.iter().flatten().any(|argument| argument.name == flag))
}

/// Turns a sentence into a clause by dropping the full stop and lowercasing the first letter, unless it starts an acronym.
pub(crate) fn as_clause(sentence: &str) -> String {
    let text = sentence.strip_suffix('.').unwrap_or(sentence);
    let (first, rest) = text.split_at(text.chars().next().map_or(0, char::len_utf8));
    if rest.starts_with(char::is_uppercase) { text.to_string() } else { first.to_lowercase() + rest }
}

/// Returns the variants of an enum, or an error for any other type. `plural_noun` names the variants in that error.
pub(crate) fn variants<'i>(input: &'i DeriveInput, plural_noun: &str) -> Result<impl Iterator<Item = &'i Variant> + Clone> {
    match &input.data {
        Data::Enum(data) => Ok(data.variants.iter()),
        _ => Err(Error::new_spanned(&input.ident, format!("{plural_noun} must be declared as the variants of an enum"))),
    }
}

/// Rejects a variant with fields.
pub(crate) fn require_unit(variant: &Variant, noun: &str) -> Result<()> {
    match variant.fields {
        Fields::Unit => Ok(()),
        _ => Err(Error::new_spanned(variant, format!("{noun} cannot have fields"))),
    }
}

/// Generates `impl quorate::derived::<trait_name> for <input> { <items> }`.
pub(crate) fn implement(input: &DeriveInput, trait_name: &str, items: TokenStream) -> TokenStream {
    let (trait_ident, name) = (format_ident!("{trait_name}"), &input.ident);
    let (impl_generics, type_generics, where_clause) = input.generics.split_for_impl();
    quote! { impl #impl_generics ::quorate::derived::#trait_ident for #name #type_generics #where_clause { #items } }
}

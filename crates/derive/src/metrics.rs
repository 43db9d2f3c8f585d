//! Implements `#[metrics]`: collects the metrics that a function measures into a constant list.

use crate::attribute::doc_comment;
use proc_macro2::{Delimiter, Group, TokenStream, TokenTree};
use quote::{format_ident, quote};
use syn::parse::Parser;
use syn::{Attribute, Error, LitStr, Result};

/// Each statement that declares a metric, its constructor of `MetricInfo`, and its variant of `Nature`.
const NATURES: [(&str, &str, &str); 6] = [
    ("count", "count", "Count"),
    ("number", "number", "Number"),
    ("share", "ratio", "Share"),
    ("bytes", "bytes", "Size"),
    ("seconds", "seconds", "Duration"),
    ("latency", "latency", "Latency"),
];

/// `list` is the name of the constant, with its visibility.
pub(crate) fn expand(list: TokenStream, function: TokenStream) -> Result<TokenStream> {
    let mut visibility: Vec<TokenTree> = list.into_iter().collect();
    let mut signature: Vec<TokenTree> = function.clone().into_iter().collect();
    let (Some(TokenTree::Ident(name)), Some(TokenTree::Group(body))) = (visibility.pop(), signature.pop()) else {
        return Err(Error::new_spanned(function, "write `#[metrics(NAME)]` before a function"));
    };
    let mut lists = Vec::new();
    let body = rewrite(body.stream(), &mut lists)?;
    Ok(quote! {
        #(#visibility)* const #name: &[::quorate::derived::MetricInfo] = {
            const LISTS: &[&[::quorate::derived::MetricInfo]] = &[#(#lists),*];
            &::quorate::derived::join_metrics::<{ ::quorate::derived::count_metrics(LISTS) }>(LISTS)
        };

        #(#signature)* {
            let mut __measured = ::core::default::Default::default();
            { #body }
            __measured
        }
    })
}

/// Replaces each declaration by code that adds its value, and appends its entries to `lists`.
fn rewrite(tokens: TokenStream, lists: &mut Vec<TokenStream>) -> Result<TokenStream> {
    let tokens: Vec<TokenTree> = tokens.into_iter().collect();
    let (mut output, mut rest) = (Vec::new(), &tokens[..]);
    while let Some((token, after)) = rest.split_first() {
        rest = after;
        match (token, after) {
            (TokenTree::Ident(name), [TokenTree::Punct(mark), TokenTree::Group(arguments), after @ ..])
                if mark.as_char() == '!' && is_statement(&name.to_string()) =>
            {
                let attributes = take_attributes(&mut output)?;
                output.extend(declare(&name.to_string(), &attributes, arguments, lists)?);
                rest = after;
            }
            (TokenTree::Group(group), _) => {
                let mut rewritten = Group::new(group.delimiter(), rewrite(group.stream(), lists)?);
                rewritten.set_span(group.span());
                output.push(rewritten.into());
            }
            _ => output.push(token.clone()),
        }
    }
    Ok(output.into_iter().collect())
}

fn is_statement(name: &str) -> bool {
    ["shared", "group", "fact_count"].contains(&name) || NATURES.iter().any(|(statement, ..)| *statement == name)
}

/// Removes the doc comment and other attributes at the end of `tokens`.
fn take_attributes(tokens: &mut Vec<TokenTree>) -> Result<Vec<Attribute>> {
    let mut start = tokens.len();
    while let [.., TokenTree::Punct(hash), TokenTree::Group(group)] = &tokens[..start]
        && hash.as_char() == '#'
        && group.delimiter() == Delimiter::Bracket
    {
        start -= 2;
    }
    Attribute::parse_outer.parse2(tokens.drain(start..).collect())
}

fn declare(statement: &str, attributes: &[Attribute], arguments: &Group, lists: &mut Vec<TokenStream>) -> Result<TokenStream> {
    let (doc, is_harm) = (doc_comment(attributes), attributes.iter().any(|attribute| attribute.path().is_ident("harm")));
    let flags = attributes.iter().filter_map(|attribute| attribute.path().get_ident());
    let flags = Vec::from_iter(flags.filter(|flag| *flag == "total" || *flag == "signed"));
    let is_comma = |token: &TokenTree| matches!(token, TokenTree::Punct(punct) if punct.as_char() == ',');
    let mut tokens = arguments.stream().into_iter();
    let name: TokenStream = tokens.by_ref().take_while(|token| !is_comma(token)).collect();
    let mut value: Vec<TokenTree> = tokens.collect();
    value.pop_if(|token| is_comma(token));
    if value.is_empty() {
        return Err(Error::new(arguments.span(), "expected the metric and its value"));
    }
    let add = |name: TokenStream| quote! { ::quorate::derived::TakesValue::take_value(&mut __measured, #name, #(#value)*) };
    let (list, code) = match NATURES.iter().find(|(nature, ..)| *nature == statement) {
        Some(_) if doc.is_empty() => return Err(Error::new(arguments.span(), "a metric needs a doc comment as its description")),
        Some((.., nature)) if is_harm => {
            let nature = format_ident!("{nature}");
            (
                quote! { &[::quorate::derived::MetricInfo::harm(::quorate::derived::Nature::#nature, #name, #doc)#(.#flags())*] },
                add(name),
            )
        }
        None if statement == "fact_count" => declare_fact_count(name, &doc, is_harm, &value, arguments)?,
        None if is_harm => return Err(Error::new(arguments.span(), "write #[harm] where the metric is declared")),
        Some((_, constructor, _)) => {
            let constructor = format_ident!("{constructor}");
            (quote! { &[::quorate::derived::MetricInfo::#constructor(#name, #doc)#(.#flags())*] }, add(name))
        }
        None if statement == "shared" => (quote! { &[#name] }, add(quote! { #name.name })),
        None => (name, quote! { ::quorate::derived::TakesGroup::take_group(&mut __measured, #(#value)*) }),
    };
    lists.push(list);
    Ok(code)
}

/// `value` is the outcome, a comma and the kind of fact. Returns the entry of the list, and the code.
fn declare_fact_count(
    name: TokenStream,
    doc: &str,
    is_harm: bool,
    value: &[TokenTree],
    arguments: &Group,
) -> Result<(TokenStream, TokenStream)> {
    let usage = || Error::new(arguments.span(), "write `fact_count!(\"name\", outcome, \"kind\")` after a doc comment");
    let [outcome @ .., _, kind] = value else { return Err(usage()) };
    let kind: LitStr = syn::parse2(kind.clone().into()).ok().filter(|_| !doc.is_empty()).ok_or_else(usage)?;
    let doc = format!("{doc}; the same as facts(kind = {})", kind.value());
    let info = match is_harm {
        true => quote! { ::quorate::derived::MetricInfo::harm(::quorate::derived::Nature::Count, #name, #doc) },
        false => quote! { ::quorate::derived::MetricInfo::count(#name, #doc) },
    };
    let count = quote! { ::quorate::derived::count_facts(#(#outcome)*, #kind) };
    Ok((quote! { &[#info] }, quote! { ::quorate::derived::TakesValue::take_value(&mut __measured, #name, #count) }))
}

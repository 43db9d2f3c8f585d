//! Implements `#[derive(Checks)]`: the name, the judge and the cases of each check of a protocol.

use crate::attribute::{Argument, UniqueNames, arguments, as_clause, kebab_case, require_unit, required_doc_comment, variants};
use proc_macro2::TokenStream;
use quote::{quote, quote_spanned};
use syn::parse::Parser;
use syn::punctuated::Punctuated;
use syn::spanned::Spanned;
use syn::{DeriveInput, Error, LitStr, Path, Result, Token, Type, TypeParam, Variant};

pub(crate) const JUDGES: &str =
    "`monitor`, `at_end = function`, `invariant = Type`, `durable_state = Type`, `leader_actions = Type` or `report`";

enum Judge {
    Monitor,
    Report,
    AtEnd(TokenStream),
    Invariant(TokenStream),
    /// An expression of the type `ActionCheck`, which has a fixed name and summary, and an expression for that name.
    Standard(TokenStream, TokenStream),
}

/// A variant. The name and the summary are constant expressions.
struct Check {
    name: TokenStream,
    summary: TokenStream,
    judge: Judge,
    cases: Vec<TokenStream>,
    is_timed: bool,
    /// Whether the name is a constant, by which other code may refer to the check.
    has_shared_name: bool,
    /// That of a shared check.
    kind: Option<TokenStream>,
}

pub(crate) fn derive(input: &DeriveInput) -> Result<TokenStream> {
    let (actor, parameter) = parse_actor(input)?;
    let enum_name = &input.ident;
    let mut names = UniqueNames::of("checks");
    let [mut name_arms, mut infos, mut monitored, mut actions, mut timed, mut cases, mut at_end] =
        std::array::from_fn(|_| TokenStream::new());
    for variant in variants(input, "checks")? {
        let check = parse_check(variant, &actor)?;
        let (ident, name, summary) = (&variant.ident, &check.name, &check.summary);
        names.add(name.to_string().trim_matches('"'), variant)?;
        name_arms.extend(quote! { Self::#ident => #name, });
        // The compiler warns of a variant that nothing constructs. That should happen only if the monitor never names its check.
        let is_left_to_monitor = matches!(check.judge, Judge::Monitor) && !check.has_shared_name;
        let name = if is_left_to_monitor {
            name.clone()
        } else {
            quote! { Self::#ident.name() }
        };
        if matches!(check.judge, Judge::Monitor | Judge::Report | Judge::AtEnd(_)) {
            let kind = check.kind.iter();
            infos.extend(quote! { ::quorate::derived::CheckInfo::new(#name, #summary)#(.of_kind(#kind))*, });
        }
        match &check.judge {
            Judge::Monitor => monitored.extend(quote! { #name, }),
            Judge::Report => {}
            Judge::AtEnd(function) => at_end.extend(quote! {
                let finding = #function(run, &*report);
                report.judge(#name, finding);
            }),
            Judge::Invariant(invariant) => {
                actions.extend(quote! { ::quorate::derived::ActionCheck::invariant::<#invariant>(#name, #summary), });
            }
            Judge::Standard(action, _) => actions.extend(quote! { { let _ = #name; #action }, }),
        }
        timed.extend(check.is_timed.then(|| quote! { #name, }));
        cases.extend(check.cases.iter().map(|kind| quote! { (#kind, &[#name]), }));
    }
    let source = enum_name.to_string();
    // Without `RULES`, no run would judge these checks.
    let use_assertion = parameter.is_none().then(|| {
        let message = format!("write `const RULES: Rules<Self> = {source}::ALL;` in the `impl Actor` that `of` names");
        quote_spanned! {enum_name.span()=>
            const _: () = assert!(::quorate::derived::const_str_eq(<#actor as ::quorate::derived::Actor>::RULES.source, #source), #message);
        }
    });
    Ok(quote! {
        impl #enum_name {
            /// The name of this check in scenarios and reports.
            pub const fn name(self) -> &'static str {
                match self { #name_arms }
            }

            /// The error with which a monitor reports that this check is violated.
            pub fn violated(self, evidence: impl ::core::convert::Into<::std::string::String>) -> ::quorate::derived::PropertyViolation {
                ::quorate::derived::PropertyViolation { property: self.name(), evidence: evidence.into() }
            }
        }

        impl ::quorate::derived::CheckName for #enum_name {
            fn check_name(self) -> &'static str {
                self.name()
            }
        }

        impl<#parameter> ::quorate::derived::Checks<#actor> for #enum_name {
            const ALL: ::quorate::derived::Rules<#actor> = ::quorate::derived::Rules {
                source: #source,
                checks: &[#infos],
                monitored: &[#monitored],
                actions: &[#actions],
                timed: &[#timed],
                judging: &::quorate::derived::Judging::<#actor> {
                    cases: &[#cases],
                    at_end: |run, report| {
                        let _ = (run, &report);
                        #at_end
                    },
                },
            };
        }

        #use_assertion
    })
}

/// Parses `#[checks(of = Node)]` or `#[checks(of = A: Trait)]` into the actor's type, and the parameter if it is one.
fn parse_actor(input: &DeriveInput) -> Result<(TokenStream, Option<TypeParam>)> {
    let given = arguments(&input.attrs, "checks")?.into_iter().flatten().collect::<Vec<_>>();
    let [Argument { name, separator: Some('='), value, .. }] = &given[..] else { return Err(missing_actor(input)) };
    if name != "of" {
        return Err(missing_actor(input));
    }
    if syn::parse2::<Type>(value.clone()).is_ok() {
        return Ok((value.clone(), None));
    }
    let parameter: TypeParam = syn::parse2(value.clone())?;
    let ident = &parameter.ident;
    Ok((quote! { #ident }, Some(parameter)))
}

fn missing_actor(input: &DeriveInput) -> Error {
    Error::new_spanned(&input.ident, "name the actor whose checks these are: `#[checks(of = Node)]`")
}

fn parse_check(variant: &Variant, actor: &TokenStream) -> Result<Check> {
    require_unit(variant, "a check")?;
    let (mut judge, mut name, mut summary, mut kind) = (None, None, None, None);
    let (mut cases, mut is_timed, mut has_shared_name) = (Vec::new(), false, false);
    for argument in arguments(&variant.attrs, "check")?.into_iter().flatten() {
        if let Some(next) = parse_judge(&argument) {
            if judge.replace(next).is_some() {
                return Err(argument.error("a check has one judge; declare a second check for this one"));
            }
            continue;
        }
        let value = &argument.value;
        match (argument.text(), argument.name.as_str(), argument.separator) {
            (Some(text), ..) => name = Some(quote! { #text }),
            (_, "name", Some('=')) => {
                name = Some(value.clone());
                has_shared_name = true;
            }
            (_, "shared", Some('=')) => {
                name = Some(quote! { #value.name });
                summary = Some(quote! { #value.summary });
                kind = Some(quote! { #value.kind });
                has_shared_name = true;
            }
            (_, "timed", None) => is_timed = true,
            (_, "facts", Some('=')) => cases.push(parse_kinds(&argument, actor, quote!(Fact), quote!(Facts))?),
            (_, "messages", Some('=')) => cases.push(parse_kinds(&argument, actor, quote!(Message), quote!(Messages))?),
            (_, "cases", Some('=')) => cases.push(quote! { ::quorate::derived::Cases::#value }),
            _ => {
                let others = "`facts = […]`, `messages = […]`, `cases = …`, `timed` or a name in quotes";
                return Err(argument.error(format!("expected a judge ({JUDGES}), {others}")));
            }
        }
    }
    let Some(judge) = judge else {
        return Err(Error::new_spanned(&variant.ident, format!("nothing judges this check; add `#[check(…)]` with {JUDGES}")));
    };
    if let Judge::Standard(_, fixed_name) = &judge {
        if name.replace(fixed_name.clone()).is_some() {
            return Err(Error::new_spanned(&variant.ident, "this judge gives the check a fixed name; remove the other name"));
        }
        summary = Some(quote! { "" });
    }
    let summary = match summary {
        Some(summary) => summary,
        None => {
            let clause = as_clause(&required_doc_comment(&variant.attrs, variant)?);
            quote! { #clause }
        }
    };
    let default_name = kebab_case(&variant.ident);
    Ok(Check { name: name.unwrap_or_else(|| quote! { #default_name }), summary, kind, judge, cases, is_timed, has_shared_name })
}

fn parse_judge(argument: &Argument) -> Option<Judge> {
    let value = &argument.value;
    let standard = |constructor: TokenStream, name: TokenStream| {
        Judge::Standard(
            quote! { ::quorate::derived::ActionCheck::#constructor::<#value>() },
            quote! { ::quorate::derived::#name },
        )
    };
    Some(match (argument.name.as_str(), argument.separator) {
        ("monitor", None) => Judge::Monitor,
        ("report", None) => Judge::Report,
        ("at_end", Some('=')) => Judge::AtEnd(value.clone()),
        ("invariant", Some('=')) => Judge::Invariant(value.clone()),
        ("durable_state", Some('=')) => standard(quote!(durable_promises), quote!(DURABLE_PROMISES)),
        ("leader_actions", Some('=')) => standard(quote!(leader_actions), quote!(LEADER_ACTIONS)),
        _ => return None,
    })
}

/// Parses a list of variants, or of kinds in quotes, into a `Cases`. `item` is both the actor's associated type and its trait.
fn parse_kinds(argument: &Argument, actor: &TokenStream, item: TokenStream, cases: TokenStream) -> Result<TokenStream> {
    let invalid = || argument.error(format!("expected a list of variants, such as `{} = [{item}::Variant]`", argument.name));
    let list = syn::parse2::<proc_macro2::Group>(argument.value.clone()).map_err(|_| invalid())?.stream();
    if list.is_empty() {
        return Err(invalid());
    }
    if let Ok(kinds) = Punctuated::<LitStr, Token![,]>::parse_terminated.parse2(list.clone()) {
        return Ok(quote! { ::quorate::derived::Cases::#cases(&[#kinds]) });
    }
    let paths = Punctuated::<Path, Token![,]>::parse_terminated.parse2(list).map_err(|_| invalid())?;
    let variants = paths.iter().filter_map(|path| Some(path.segments.last()?.ident.to_string()));
    let patterns = paths.iter();
    let item_type = quote! { <#actor as ::quorate::derived::Actor>::#item };
    Ok(quote_spanned! {paths.span()=>
        ::quorate::derived::Cases::#cases({
            // The compiler rejects a variant that the actor's type does not have.
            let _ = |value: &#item_type| matches!(value, #(#patterns { .. })|*);
            const { &::quorate::derived::kinds_of(<#item_type as ::quorate::derived::#item>::KINDS_BY_VARIANT, &[#(#variants),*]) }
                .as_slice()
        })
    })
}

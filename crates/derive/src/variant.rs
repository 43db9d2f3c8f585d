//! Implements `#[derive(Variant)]` for an enum of planted mistakes: deliberate bugs that a check must catch.

use crate::attribute::{UniqueNames, arguments, as_clause, implement, kebab_case, require_unit, required_doc_comment, variants};
use proc_macro2::TokenStream;
use quote::quote;
use syn::{DeriveInput, Error, Result, Variant};

pub(crate) fn derive(input: &DeriveInput) -> Result<TokenStream> {
    let (mut mistakes, mut names, mut from_name_arms) = (Vec::new(), UniqueNames::of("planted mistakes"), TokenStream::new());
    let mut exemptions = Vec::new();
    for variant in variants(input, "planted mistakes")? {
        let ident = &variant.ident;
        require_unit(variant, "a planted mistake")?;
        let (mut name, mut caught_by) = (kebab_case(ident), None);
        for argument in arguments(&variant.attrs, "variant")?.into_iter().flatten() {
            match argument.text() {
                Some(text) => name = text,
                None if argument.name == "caught_by" => caught_by = Some(check_name(argument.value)),
                None => return Err(argument.error("expected a name in quotes, or `caught_by = check`")),
            }
        }
        if name == "right" {
            return Err(Error::new_spanned(variant, "the name `right` is reserved for the correct protocol"));
        }
        names.add(&name, variant)?;
        let caught_by = caught_by.ok_or_else(|| {
            Error::new_spanned(variant, "name the check that must catch this mistake: `#[variant(caught_by = \"…\")]`")
        })?;
        let summary = as_clause(&required_doc_comment(&variant.attrs, variant)?);
        let mistake = quote! { ::quorate::derived::Variant { name: #name, summary: #summary, caught_by: #caught_by } };
        exemptions.extend(declared_exemptions(variant, &mistake)?);
        mistakes.push(mistake);
        from_name_arms.extend(quote! { #name => Some(Self::#ident), });
    }
    let items = quote! {
        const VARIANTS: &'static [::quorate::derived::Variant] = &[#(#mistakes),*];
        const EXEMPTIONS: &'static [::quorate::derived::Exemption] = &[#(#exemptions),*];

        fn from_name(name: &str) -> Option<Self> {
            match name { #from_name_arms _ => None }
        }
    };
    Ok(implement(input, "Variants", items))
}

/// The name of a check that is given as a variant, such as `Rule::OneLeader`. Any other expression is a name already.
fn check_name(check: TokenStream) -> TokenStream {
    let path = syn::parse2::<syn::Path>(check.clone()).ok();
    let last_segment = path.and_then(|path| Some(path.segments.last()?.ident.to_string()));
    let is_variant = last_segment.is_some_and(|name| name.starts_with(char::is_uppercase) && name.contains(char::is_lowercase));
    if is_variant {
        quote! { #check.name() }
    } else {
        check
    }
}

/// Reads the `#[exempt]` attributes of a mistake.
fn declared_exemptions(variant: &Variant, mistake: &TokenStream) -> Result<Vec<TokenStream>> {
    let mut exemptions = Vec::new();
    for attribute in arguments(&variant.attrs, "exempt")? {
        let (mut tests, mut only) = (Vec::new(), quote! { [] });
        for argument in attribute {
            match (argument.name.as_str(), argument.separator) {
                ("worlds", Some('=')) => tests.push((quote! { Worlds }, argument.value)),
                ("search", Some('=')) => tests.push((quote! { Search }, argument.value)),
                ("only", Some('=')) => only = argument.value,
                _ => {
                    return Err(
                        argument.error("expected `worlds = \"reason\"`, `search = \"reason\"` or `only = [\"protocol\"]`")
                    );
                }
            }
        }
        exemptions.extend(tests.into_iter().map(|(test, reason)| {
            quote! { ::quorate::derived::Exemption::new(#mistake, ::quorate::derived::SharedTest::#test, #reason, &#only) }
        }));
    }
    Ok(exemptions)
}

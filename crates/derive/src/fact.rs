//! Implements `#[derive(Fact)]`. A fact is an event that an actor reports about itself, such as "elected". The derive generates
//! each fact's name and help text, and marks the facts that begin or end a leadership.

use crate::attribute::{UniqueNames, arguments, doc_comment, implement, kebab_case, required_doc_comment, variants};
use proc_macro2::TokenStream;
use quote::quote;
use syn::{DeriveInput, Result};

pub(crate) fn derive(input: &DeriveInput) -> Result<TokenStream> {
    let (mut kinds, mut names, mut kind_arms) = (Vec::new(), UniqueNames::of("facts"), TokenStream::new());
    let (mut monitor_only_variants, mut leadership_arms, mut summary_arms) = (Vec::new(), TokenStream::new(), TokenStream::new());
    for variant in variants(input, "facts")? {
        let ident = &variant.ident;
        let (mut name, mut is_named, mut leads) = (kebab_case(ident), true, false);
        for argument in arguments(&variant.attrs, "fact")?.into_iter().flatten() {
            if let Some(text) = argument.text() {
                name = text;
                continue;
            }
            match argument.name.as_str() {
                "unnamed" => is_named = false,
                "unkept" => monitor_only_variants.push(ident),
                "leads" => {
                    leads = true;
                    let field = &argument.value;
                    let (pattern, term) = if field.is_empty() {
                        (quote! { .. }, quote! { 0 })
                    } else {
                        (quote! { #field: term, .. }, quote! { ::core::convert::Into::into(*term) })
                    };
                    leadership_arms.extend(quote! {
                        Self::#ident { #pattern } => Some(::quorate::derived::Leadership::Begins { term: #term }),
                    });
                }
                "steps_down" => {
                    leadership_arms.extend(quote! { Self::#ident { .. } => Some(::quorate::derived::Leadership::Ends), })
                }
                _ => return Err(argument.error("expected a name in quotes, `leads`, `steps_down`, `unnamed` or `unkept`")),
            }
        }
        let summary = doc_comment(&variant.attrs);
        summary_arms.extend(quote! { Self::#ident { .. } => #summary, });
        if is_named {
            names.add(&name, variant)?;
            let (index, summary) = (kinds.len(), required_doc_comment(&variant.attrs, variant)?);
            kinds.push(quote! { ::quorate::derived::FactKind { name: #name, summary: #summary, leads: #leads } });
            kind_arms.extend(quote! { Self::#ident { .. } => Some(#index), });
        } else {
            kind_arms.extend(quote! { Self::#ident { .. } => None, });
        }
    }
    let is_kept = (!monitor_only_variants.is_empty()).then(|| {
        quote! { fn is_kept(&self) -> bool { !matches!(self, #(Self::#monitor_only_variants { .. })|*) } }
    });
    let leadership = (!leadership_arms.is_empty()).then(|| {
        quote! {
            fn leadership(&self) -> Option<::quorate::derived::Leadership> {
                match self { #leadership_arms _ => None }
            }
        }
    });
    let items = quote! {
        const KINDS: &'static [::quorate::derived::FactKind] = &[#(#kinds),*];

        fn kind(&self) -> Option<usize> {
            match self { #kind_arms }
        }

        fn summary(&self) -> &'static str {
            match self { #summary_arms }
        }

        #is_kept
        #leadership
    };
    Ok(implement(input, "Fact", items))
}

//! Implements `#[derive(Fact)]`. A fact is an event that an actor reports about itself, such as "elected". The derive generates
//! each fact's name and help text, and marks the facts that begin or end a leadership.

use crate::attribute::{UniqueNames, arguments, doc_comment, implement, kebab_case, required_doc_comment, variants};
use crate::fields::field_names;
use proc_macro2::TokenStream;
use quote::{format_ident, quote};
use syn::ext::IdentExt;
use syn::{DeriveInput, Result, Variant};

const EXPECTED_ARGUMENTS: &str = "expected a name in quotes, `becomes_leader` (optionally followed by `term_field = …`), \
    `steps_down`, `no_trigger`, `not_stored` or `monitor_only`";

pub(crate) fn derive(input: &DeriveInput) -> Result<TokenStream> {
    let (mut kinds, mut names, mut kind_arms) = (Vec::new(), UniqueNames::of("facts"), TokenStream::new());
    let (mut unstored_variants, mut leadership_arms, mut summary_arms) = (Vec::new(), TokenStream::new(), TokenStream::new());
    let mut kinds_by_variant = TokenStream::new();
    for variant in variants(input, "facts")? {
        let ident = &variant.ident;
        let (mut name, mut is_named, mut leads, mut term_field) = (kebab_case(ident), true, false, None);
        for argument in arguments(&variant.attrs, "fact")?.into_iter().flatten() {
            if let Some(text) = argument.text() {
                name = text;
                continue;
            }
            match argument.name.as_str() {
                "no_trigger" => is_named = false,
                "not_stored" => unstored_variants.push(ident),
                "monitor_only" => {
                    is_named = false;
                    unstored_variants.push(ident);
                }
                "becomes_leader" if argument.value.is_empty() => leads = true,
                "term_field" if leads && !argument.value.is_empty() => term_field = Some(argument.value),
                "steps_down" => {
                    leadership_arms.extend(quote! { Self::#ident { .. } => Some(::quorate::derived::Leadership::Ends), })
                }
                _ => return Err(argument.error(EXPECTED_ARGUMENTS)),
            }
        }
        if leads {
            let (pattern, term) = match term_field {
                Some(field) => (quote! { #field: term, .. }, quote! { ::core::convert::Into::into(*term) }),
                None => (quote! { .. }, quote! { 0 }),
            };
            leadership_arms.extend(quote! {
                Self::#ident { #pattern } => Some(::quorate::derived::Leadership::Begins { term: #term }),
            });
        }
        let summary = doc_comment(&variant.attrs);
        summary_arms.extend(quote! { Self::#ident { .. } => #summary, });
        if is_named {
            names.add(&name, variant)?;
            let (index, summary) = (kinds.len(), required_doc_comment(&variant.attrs, variant)?);
            kinds.push(quote! { ::quorate::derived::FactKind { name: #name, summary: #summary, leads: #leads } });
            kinds_by_variant.extend(quote! { (stringify!(#ident), #name), });
            kind_arms.extend(quote! { Self::#ident { .. } => Some(#index), });
        } else {
            kind_arms.extend(quote! { Self::#ident { .. } => None, });
        }
    }
    let is_kept = (!unstored_variants.is_empty()).then(|| {
        quote! { fn is_kept(&self) -> bool { !matches!(self, #(Self::#unstored_variants { .. })|*) } }
    });
    let leadership = (!leadership_arms.is_empty()).then(|| {
        quote! {
            fn leadership(&self) -> Option<::quorate::derived::Leadership> {
                match self { #leadership_arms _ => None }
            }
        }
    });
    let story_arms = variants(input, "facts")?.map(story_arm).collect::<Result<Vec<_>>>()?;
    let fields_arms = variants(input, "facts")?.map(fields_arm);
    let items = quote! {
        const KINDS: &'static [::quorate::derived::FactKind] = &[#(#kinds),*];
        const KINDS_BY_VARIANT: &'static [(&'static str, &'static str)] = &[#kinds_by_variant];

        fn kind(&self) -> Option<usize> {
            match self { #kind_arms }
        }

        fn summary(&self) -> &'static str {
            match self { #summary_arms }
        }

        fn story(&self) -> Option<&'static str> {
            match self { #(#story_arms)* }
        }

        #[inline]
        fn logged_fields(&self) -> ::quorate::derived::Datum {
            use ::quorate::derived::ReadFactField as _;
            match self { #(#fields_arms)* }
        }

        #is_kept
        #leadership
    };
    Ok(implement(input, "Fact", items))
}

/// Generates a variant's arm of `Fact::story`.
fn story_arm(variant: &Variant) -> Result<TokenStream> {
    let ident = &variant.ident;
    let Some(argument) = arguments(&variant.attrs, "story")?.into_iter().flatten().next() else {
        return Ok(quote! { Self::#ident { .. } => None, });
    };
    match (argument.text(), argument.name.as_str()) {
        (Some(text), _) => Ok(quote! { Self::#ident { .. } => Some(#text), }),
        (None, "skip") => Ok(quote! { Self::#ident { .. } => Some(""), }),
        (None, "embedded") => Ok(quote! { Self::#ident(inner) => ::quorate::derived::Fact::story(inner), }),
        _ => Err(argument.error("expected a text in quotes, `skip` or `embedded`")),
    }
}

/// Generates a variant's arm of `Fact::logged_fields`.
fn fields_arm(variant: &Variant) -> TokenStream {
    let (ident, name) = (&variant.ident, variant.ident.unraw().to_string());
    let members: Vec<_> = variant.fields.members().collect();
    let names = field_names(&members);
    let bindings: Vec<_> = (0..members.len()).map(|index| format_ident!("field_{index}")).collect();
    quote! {
        Self::#ident { #(#members: #bindings),* } => ::quorate::derived::Datum::variant(
            #name,
            ::std::vec![#((#names, (&&&&&::quorate::derived::FactField(#bindings)).read_field())),*],
        ),
    }
}

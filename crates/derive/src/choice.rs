//! Implements `#[derive(Choice)]` for enums that serve as the type of an option.

use crate::attribute::{UniqueNames, arguments, as_clause, implement, kebab_case, require_unit, required_doc_comment, variants};
use proc_macro2::TokenStream;
use quote::quote;
use syn::{DeriveInput, Result};

pub(crate) fn derive(input: &DeriveInput) -> Result<TokenStream> {
    let (mut choices, mut names) = (Vec::new(), UniqueNames::of("choices"));
    let (mut from_name_arms, mut name_arms) = (TokenStream::new(), TokenStream::new());
    for variant in variants(input, "choices")? {
        let ident = &variant.ident;
        require_unit(variant, "a choice")?;
        let attribute = arguments(&variant.attrs, "choice")?.into_iter().flatten().next();
        let name = match attribute {
            None => kebab_case(ident),
            Some(argument) => argument.text().ok_or_else(|| argument.error("expected a name in quotes"))?,
        };
        names.add(&name, variant)?;
        let doc = as_clause(&required_doc_comment(&variant.attrs, variant)?);
        choices.push(quote! { ::quorate::derived::Choice { name: #name, doc: #doc } });
        from_name_arms.extend(quote! { #name => Some(Self::#ident), });
        name_arms.extend(quote! { Self::#ident => #name, });
    }
    let items = quote! {
        const CHOICES: &'static [::quorate::derived::Choice] = &[#(#choices),*];

        fn from_name(name: &str) -> Option<Self> {
            match name { #from_name_arms _ => None }
        }
    };
    let (name, implementation) = (&input.ident, implement(input, "Choices", items));
    Ok(quote! {
        impl #name {
            /// The name of this choice in scenario files.
            pub const fn name(&self) -> &'static str {
                match self { #name_arms }
            }
        }

        #implementation
    })
}

//! Implements `#[derive(NodeState)]`: declares the marked fields of a node as its variables.

use crate::attribute::{UniqueNames, arguments, implement, kebab_case, required_doc_comment};
use proc_macro2::TokenStream;
use quote::quote;
use syn::{Data, DeriveInput, Error, Meta, Result};

pub(crate) fn derive(input: &DeriveInput) -> Result<TokenStream> {
    let Data::Struct(data) = &input.data else {
        return Err(Error::new_spanned(&input.ident, "state must be declared as the fields of a struct"));
    };
    let (mut variables, mut values, mut names) = (Vec::new(), TokenStream::new(), UniqueNames::of("variables"));
    for field in data.fields.iter().filter(|field| field.attrs.iter().any(|attribute| attribute.path().is_ident("state"))) {
        let ident = field.ident.as_ref().ok_or_else(|| Error::new_spanned(field, "a field with `#[state]` must have a name"))?;
        let mut name = kebab_case(ident);
        let mut flags = TokenStream::new();
        let mut value = quote! {
            (&&::quorate::derived::StateField(&self.#ident))
                .convert_field()
                .unwrap_or_else(|| (&&&&&::quorate::derived::FactField(&self.#ident)).read_field())
        };
        let with_arguments: Vec<_> =
            field.attrs.iter().filter(|attribute| !matches!(attribute.meta, Meta::Path(_))).cloned().collect();
        for argument in arguments(&with_arguments, "state")?.into_iter().flatten() {
            let function = &argument.value;
            match (argument.text(), argument.name.as_str(), argument.separator) {
                (Some(text), ..) => name = text,
                (_, "initial", None) => flags.extend(quote! { .initial() }),
                (_, "decision", None) => flags.extend(quote! { .decision() }),
                (_, "with", Some('=')) => value = quote! { (#function)(&self.#ident) },
                _ => return Err(argument.error("expected a name in quotes, `initial`, `decision` or `with = function`")),
            }
        }
        names.add(&name, ident)?;
        let doc = required_doc_comment(&field.attrs, field)?;
        variables.push(quote! { ::quorate::derived::StateVariable::new(#name, #doc) #flags });
        values.extend(quote! { .with(#name, #value) });
    }
    let items = quote! {
        const VARIABLES: &'static [::quorate::derived::StateVariable] = &[#(#variables),*];

        fn state_variables(&self) -> ::quorate::derived::State {
            #[allow(unused_imports)]
            use ::quorate::derived::{ConvertStateField as _, ReadFactField as _};
            ::quorate::derived::State::default() #values
        }
    };
    Ok(implement(input, "NodeState", items))
}

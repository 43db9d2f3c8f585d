//! Implements `#[derive(Wire)]`: generates the byte encoding used for message sizes and digests.

use crate::attribute::{arguments, has_flag};
use proc_macro2::TokenStream;
use quote::{ToTokens, format_ident, quote};
use syn::{Data, DeriveInput, Error, Fields, Result, Variant};

pub(crate) fn derive(input: &DeriveInput) -> Result<TokenStream> {
    let body = match &input.data {
        Data::Struct(data) => {
            let (pattern, encode) = encode_fields(&data.fields)?;
            quote! { let Self #pattern = self; #encode }
        }
        Data::Enum(data) => {
            let is_untagged = arguments(&input.attrs, "wire")?.iter().flatten().any(|argument| argument.name == "untagged");
            let arms = data.variants.iter().enumerate().map(|(index, variant)| {
                let mut arguments = arguments(&variant.attrs, "wire")?.into_iter().flatten();
                let explicit_tag = arguments.find(|argument| argument.name == "tag").map(|tag| tag.value);
                let tag = explicit_tag.unwrap_or_else(|| (index as u8).to_token_stream());
                encode_variant(variant, (!is_untagged).then(|| quote! { sink.u8(#tag); }))
            });
            let arms = arms.collect::<Result<TokenStream>>()?;
            quote! { match self { #arms } }
        }
        Data::Union(_) => return Err(Error::new_spanned(input, "`Wire` cannot be derived for a union")),
    };
    implementation(input, &body)
}

/// Generates `impl Wire` with `body` as the body of `encode`. Type parameters without inline bounds get a `Wire` bound.
pub(crate) fn implementation(input: &DeriveInput, body: &TokenStream) -> Result<TokenStream> {
    let name = &input.ident;
    let (impl_generics, type_generics, where_clause) = input.generics.split_for_impl();
    let bounds = input.generics.type_params().filter(|parameter| parameter.bounds.is_empty()).map(|parameter| {
        let parameter = &parameter.ident;
        quote! { #parameter: ::quorate::derived::Wire, }
    });
    let existing_predicates = where_clause.map(|clause| clause.predicates.to_token_stream());
    let existing_predicates =
        existing_predicates.filter(|predicates| !predicates.is_empty()).map(|predicates| quote! { #predicates, });
    let field_methods = crate::fields::methods(input)?;
    Ok(quote! {
        impl #impl_generics ::quorate::derived::Wire for #name #type_generics where #(#bounds)* #existing_predicates {
            fn encode(&self, sink: &mut impl ::quorate::derived::Sink) {
                #body
            }

            #field_methods
        }
    })
}

/// Generates the `match self` arm for a variant: it runs the `tag` statement, if any, and then encodes the fields.
pub(crate) fn encode_variant(variant: &Variant, tag: Option<TokenStream>) -> Result<TokenStream> {
    let name = &variant.ident;
    let (pattern, encode) = encode_fields(&variant.fields)?;
    Ok(quote! { Self::#name #pattern => { #tag #encode } })
}

/// Returns a pattern that binds the fields to encode, and the code that encodes them in order.
fn encode_fields(fields: &Fields) -> Result<(TokenStream, TokenStream)> {
    let mut bindings = TokenStream::new();
    let mut encode = TokenStream::new();
    for (index, field) in fields.iter().enumerate() {
        if has_flag(field, "wire", "skip")? {
            continue;
        }
        let binding = format_ident!("field_{index}");
        let member = field.ident.as_ref().map_or_else(|| syn::Index::from(index).to_token_stream(), |name| quote! { #name });
        bindings.extend(quote! { #member: #binding, });
        encode.extend(quote! { ::quorate::derived::Wire::encode(#binding, sink); });
        if has_flag(field, "wire", "value")? {
            encode.extend(
                quote! { ::quorate::derived::Sink::count_values(sink, ::quorate::derived::ValueField::count(#binding)); },
            );
        }
    }
    Ok((quote! { { #bindings .. } }, encode))
}

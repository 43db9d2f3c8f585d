//! Generates `Wire::wire_fields` and `Wire::wire_copy`, through which traces read fields and byzantine nodes falsify them. Both
//! are `#[inline]`, so that they are compiled only for the parts of messages.

use crate::attribute::has_flag;
use proc_macro2::TokenStream;
use quote::{ToTokens, format_ident, quote};
use syn::ext::IdentExt;
use syn::{Data, DataEnum, DeriveInput, Fields, Member, Result, Type};

pub(crate) fn methods(input: &DeriveInput) -> Result<TokenStream> {
    let body = match &input.data {
        Data::Struct(data) if !may_be_unsized(input, &data.fields) => {
            let arm = visit_fields(quote! { Self }, &data.fields)?;
            let name = input.ident.unraw().to_string();
            quote! { visitor.name(#name); match self { #arm } }
        }
        Data::Enum(data) if !data.variants.is_empty() => {
            let variants = data.variants.iter().map(|variant| &variant.ident);
            let (names, visit) = (variants.clone().map(|variant| variant.unraw().to_string()), visit_variants(data)?);
            quote! { visitor.variant_name(match self { #(Self::#variants { .. } => #names,)* }); #visit }
        }
        _ => return Ok(TokenStream::new()),
    };
    Ok(quote! {
        #[inline]
        fn wire_fields(&mut self, visitor: &mut dyn ::quorate::derived::FieldVisitor) where Self: 'static {
            #body
        }

        #[inline]
        fn wire_copy(&self) -> ::core::option::Option<::std::boxed::Box<Self>> {
            ::quorate::derived::Copier(self).copy()
        }
    })
}

/// An unsized field cannot become a trait object.
fn may_be_unsized(input: &DeriveInput, fields: &Fields) -> bool {
    let (generics, where_clause) = (&input.generics, &input.generics.where_clause);
    let is_unsized = |ty: &Type| matches!(ty, Type::Slice(_)) || ty.to_token_stream().to_string() == "str";
    quote! { #generics #where_clause }.to_string().contains('?') || fields.iter().any(|field| is_unsized(&field.ty))
}

fn visit_variants(data: &DataEnum) -> Result<TokenStream> {
    let (mut units, mut arms) = (Vec::new(), TokenStream::new());
    for variant in &data.variants {
        let name = &variant.ident;
        match variant.fields.is_empty() {
            true => units.push(quote! { Self::#name {} }),
            false => arms.extend(visit_fields(quote! { Self::#name }, &variant.fields)?),
        }
    }
    if units.is_empty() {
        return Ok(quote! { match self { #arms } });
    }
    let (count, indices) = (units.len(), (0..units.len()).collect::<Vec<_>>());
    let with_data = (!arms.is_empty()).then(|| quote! { _ => #count, });
    Ok(quote! {
        match visitor.unit_variant(match self { #(#units => #indices,)* #with_data }, #count) {
            #(::core::option::Option::Some(#indices) => *self = #units,)*
            _ => match self { #arms _ => {} },
        }
    })
}

/// Generates the match arm that hands the encoded fields of a struct or a variant to the visitor.
fn visit_fields(path: TokenStream, fields: &Fields) -> Result<TokenStream> {
    let mut members = Vec::new();
    for (field, member) in fields.iter().zip(fields.members()) {
        members.extend((!has_flag(field, "wire", "skip")?).then_some(member));
    }
    let names = field_names(&members);
    let bindings: Vec<_> = (0..members.len()).map(|index| format_ident!("field_{index}")).collect();
    Ok(quote! { #path { #(#members: #bindings,)* .. } => visitor.fields(&[#(#names),*], &mut [#(#bindings),*]), })
}

/// The only field of a wrapper has an empty name.
pub(crate) fn field_names(members: &[Member]) -> impl Iterator<Item = String> {
    members.iter().map(|member| match member {
        Member::Named(name) => name.unraw().to_string(),
        Member::Unnamed(_) if members.len() == 1 => String::new(),
        Member::Unnamed(position) => position.index.to_string(),
    })
}

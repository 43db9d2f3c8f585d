//! Implements `#[derive(Message)]`: assigns each message a kind for reports, and generates the wire encoding.

use crate::attribute::{Argument, UniqueNames, arguments, implement, kebab_case, variants};
use crate::wire;
use proc_macro2::TokenStream;
use quote::{format_ident, quote};
use syn::{DeriveInput, Error, Fields, Result, Type, Variant};

/// Maps each purpose keyword to its `MessagePurpose` variant.
const PURPOSES: [(&str, &str); 4] =
    [("protocol", "Protocol"), ("heartbeat", "Heartbeat"), ("retry", "Retry"), ("recovery", "Recovery")];

/// One kind of message.
struct Kind {
    name: String,
    purpose: &'static str,
    /// The field patterns that select this kind.
    fields: TokenStream,
    /// An `if` guard for the match arm, or empty.
    guard: TokenStream,
}

pub(crate) fn derive(input: &DeriveInput) -> Result<TokenStream> {
    let variants = variants(input, "messages")?;
    let mut embedded_types = variants.clone().filter_map(|variant| embedded_type(variant).transpose());
    let embedded = embedded_types.next().transpose()?;
    if let Some(second) = embedded_types.next() {
        return Err(Error::new_spanned(second?, "only one variant may have `#[kind(embedded)]`; wrap both in one message type"));
    }
    // The kinds of an embedded actor come first, so this enum's own kinds are numbered after them.
    let first_own_index = match embedded {
        Some(inner) => quote! { <#inner as ::quorate::derived::Message>::KINDS.len() },
        None => quote! { 0 },
    };
    let (mut kinds, mut names) = (Vec::new(), UniqueNames::of("message kinds"));
    let (mut kind_arms, mut wire_arms) = (Vec::new(), TokenStream::new());
    let mut kinds_by_variant = TokenStream::new();
    for variant in variants {
        let name = &variant.ident;
        if embedded_type(variant)?.is_some() {
            kind_arms.push(quote! { Self::#name(inner) => ::quorate::derived::Message::kind(inner), });
            wire_arms.extend(quote! { Self::#name(inner) => ::quorate::derived::Wire::encode(inner, sink), });
            continue;
        }
        // The unconditional arm must come after the variant's conditional arms.
        let mut fallback = None;
        for kind in variant_kinds(variant)? {
            names.add(&kind.name, variant)?;
            let (index, fields, guard) = (kinds.len(), &kind.fields, &kind.guard);
            let arm = quote! { Self::#name { #fields .. } #guard => #first_own_index + #index, };
            if fields.is_empty() && guard.is_empty() && fallback.is_none() {
                fallback = Some(arm)
            } else {
                kind_arms.push(arm)
            }
            let kind_name = &kind.name;
            kinds_by_variant.extend(quote! { (stringify!(#name), #kind_name), });
            kinds.push(kind);
        }
        kind_arms.extend(fallback);
        let tag = quote! { sink.u8(::quorate::derived::Message::kind(self) as u8); };
        wire_arms.extend(wire::encode_variant(variant, Some(tag))?);
    }
    let own_kinds = kinds.iter().map(|Kind { name, purpose, .. }| {
        let purpose = format_ident!("{purpose}");
        quote! { ::quorate::derived::MessageKind { name: #name, role: ::quorate::derived::MessagePurpose::#purpose } }
    });
    let count = kinds.len();
    let all_kinds = match embedded {
        None => quote! { &[#(#own_kinds),*] },
        Some(inner) => quote! {
            &::quorate::derived::MessageKind::concat::<{ #first_own_index + #count }>(
                <#inner as ::quorate::derived::Message>::KINDS,
                &[#(#own_kinds),*],
            )
        },
    };
    let (forge_methods, has_own_wire) = parse_enum_attributes(input)?;
    let encoding = (!has_own_wire).then(|| wire::implementation(input, &quote! { match self { #wire_arms } })).transpose()?;
    let items = quote! {
        const KINDS: &'static [::quorate::derived::MessageKind] = #all_kinds;
        const KINDS_BY_VARIANT: &'static [(&'static str, &'static str)] = &[#kinds_by_variant];

        #[inline]
        fn kind(&self) -> usize {
            match self { #(#kind_arms)* }
        }

        #forge_methods
    };
    let implementation = implement(input, "Message", items);
    Ok(quote! { #implementation #encoding })
}

/// If the variant has `#[kind(embedded)]`, returns the message type that it wraps.
fn embedded_type(variant: &Variant) -> Result<Option<&Type>> {
    if !arguments(&variant.attrs, "kind")?.iter().flatten().any(|argument| argument.name == "embedded") {
        return Ok(None);
    }
    match &variant.fields {
        Fields::Unnamed(fields) if fields.unnamed.len() == 1 => Ok(Some(&fields.unnamed[0].ty)),
        _ => Err(Error::new_spanned(variant, "a `#[kind(embedded)]` variant must have exactly one unnamed field")),
    }
}

/// Returns one kind per `#[kind]` attribute. A variant without the attribute has a single kind, named after the variant.
fn variant_kinds(variant: &Variant) -> Result<Vec<Kind>> {
    let attributes = arguments(&variant.attrs, "kind")?;
    if attributes.is_empty() {
        return Ok(vec![parse_kind(variant, Vec::new())?]);
    }
    attributes.into_iter().map(|arguments| parse_kind(variant, arguments)).collect()
}

fn parse_kind(variant: &Variant, arguments: Vec<Argument>) -> Result<Kind> {
    let mut kind =
        Kind { name: kebab_case(&variant.ident), purpose: "Protocol", fields: TokenStream::new(), guard: TokenStream::new() };
    for argument in arguments {
        let purpose = PURPOSES.iter().find(|(name, _)| *name == argument.name);
        if let Some(name) = argument.text() {
            kind.name = name;
        } else if argument.separator == Some(':') {
            let (member, pattern) = (argument.name.parse::<TokenStream>()?, argument.value);
            kind.fields.extend(quote! { #member: #pattern, });
        } else if argument.name == "if" {
            let condition = argument.value;
            kind.guard = quote! { if #condition };
        } else if let (Some((_, purpose)), None) = (purpose, argument.separator) {
            kind.purpose = purpose;
        } else {
            return Err(argument.error("expected a name in quotes, a purpose (protocol, heartbeat, retry or recovery), `field: pattern`, or `if` with a condition"));
        }
    }
    Ok(kind)
}

/// Parses `#[message(…)]` on the enum. Returns the generated forge methods, and whether the user implements `Wire`.
fn parse_enum_attributes(input: &DeriveInput) -> Result<(TokenStream, bool)> {
    let (mut forge, mut has_own_wire) = (TokenStream::new(), false);
    for argument in arguments(&input.attrs, "message")?.into_iter().flatten() {
        let path = &argument.value;
        match argument.name.as_str() {
            "forge" => forge.extend(quote! {
                fn forge(&self, choice: u64) -> ::core::option::Option<Self> { #path(self, choice) }
            }),
            "forge_signed" => forge.extend(quote! {
                fn forge_signed(&self, choice: u64, forger: &::quorate::prelude::Forger<'_>) -> ::core::option::Option<Self> {
                    #path(self, choice, forger)
                }
            }),
            "own_wire" => has_own_wire = true,
            _ => return Err(argument.error("expected `forge = path`, `forge_signed = path` or `own_wire`")),
        }
    }
    Ok((forge, has_own_wire))
}

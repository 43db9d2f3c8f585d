//! Implements `#[derive(Timer)]`: maps each timer to a slot index and back.

use crate::attribute::{arguments, implement};
use proc_macro2::TokenStream;
use quote::quote;
use syn::{Data, DeriveInput, Error, Fields, Result};

pub(crate) fn derive(input: &DeriveInput) -> Result<TokenStream> {
    let name = &input.ident;
    let (mut embedded, mut index_arms, mut own_timers) = (None, TokenStream::new(), Vec::new());
    match &input.data {
        Data::Struct(data) if data.fields.is_empty() => {
            index_arms.extend(quote! { Self => 0, });
            own_timers.push(quote! { Self });
        }
        Data::Enum(data) => {
            for variant in &data.variants {
                let timer = &variant.ident;
                let is_embedded =
                    arguments(&variant.attrs, "timer")?.iter().flatten().any(|argument| argument.name == "embedded");
                match &variant.fields {
                    Fields::Unnamed(fields) if is_embedded && fields.unnamed.len() == 1 => {
                        embedded = Some((timer, &fields.unnamed[0].ty));
                        index_arms.extend(quote! { Self::#timer(inner) => ::quorate::derived::Timer::index(inner), });
                    }
                    Fields::Unit if !is_embedded => {
                        let index = own_timers.len();
                        index_arms.extend(quote! { Self::#timer => first_own + #index, });
                        own_timers.push(quote! { Self::#timer });
                    }
                    _ => {
                        return Err(Error::new_spanned(
                            variant,
                            "a timer cannot have fields; only a `#[timer(embedded)]` variant has one, which wraps another actor's timer",
                        ));
                    }
                }
            }
        }
        _ => return Err(Error::new_spanned(name, "timers must be declared as a unit struct, or as the variants of an enum")),
    }
    // The timers of an embedded actor come first, so this type's own timers start at the index `first_own`.
    let (first_own, embedded_arm) = match embedded {
        None => (quote! { 0usize }, None),
        Some((variant, inner)) => (
            quote! { ::quorate::derived::timer_count::<#inner>() },
            Some(
                quote! { index if index < first_own => Self::#variant(<#inner as ::quorate::derived::Timer>::from_index(index)), },
            ),
        ),
    };
    let count = own_timers.len();
    let own_indices = 0..count;
    let items = quote! {
        type Slots = [::quorate::derived::TimerSlot; #first_own + #count];

        #[inline]
        fn index(self) -> usize {
            let first_own = #first_own;
            let _ = first_own;
            match self { #index_arms }
        }

        #[inline]
        fn from_index(index: usize) -> Self {
            let first_own = #first_own;
            match index {
                #embedded_arm
                #(index if index == first_own + #own_indices => #own_timers,)*
                _ => panic!("there is no timer {index}"),
            }
        }
    };
    Ok(implement(input, "Timer", items))
}

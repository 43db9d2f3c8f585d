//! Implements `#[derive(Metric)]` for the quantities that a protocol observes.

use crate::attribute::{UniqueNames, arguments, as_clause, implement, kebab_case, require_unit, required_doc_comment, variants};
use proc_macro2::TokenStream;
use quote::{format_ident, quote};
use syn::{DeriveInput, Error, Result, Variant};

/// The suffix and the description of each statistic, in the order of `ObservedMetrics`.
const STATISTICS: [(&str, &str); 8] = [
    ("", "mean"),
    ("_p50", "median"),
    ("_p90", "90th percentile"),
    ("_p99", "99th percentile"),
    ("_p999", "99.9th percentile"),
    ("_max", "maximum"),
    ("_count", "number of observations"),
    ("_sum", "sum"),
];

pub(crate) fn derive(input: &DeriveInput) -> Result<TokenStream> {
    let (mut metrics, mut names) = (Vec::new(), UniqueNames::of("metrics"));
    let (mut name_arms, mut limit_arms) = (TokenStream::new(), TokenStream::new());
    for variant in variants(input, "metrics")? {
        require_unit(variant, "a metric")?;
        let (ident, (name, unit)) = (&variant.ident, name_and_unit(variant)?);
        names.add(&name, variant)?;
        let doc = as_clause(&required_doc_comment(&variant.attrs, variant)?);
        let statistics = STATISTICS.map(|(suffix, statistic)| {
            let constructor = match (suffix, unit) {
                ("_count", _) | ("_sum", "ratio" | "number") => format_ident!("count"),
                ("_sum", "latency") => format_ident!("seconds"),
                _ => format_ident!("{unit}"),
            };
            let (name, summary) = (format!("{name}{suffix}"), format!("{doc} ({statistic})"));
            quote! { ::quorate::derived::MetricInfo::#constructor(#name, #summary).observed() }
        });
        metrics.push(quote! { [#(#statistics),*] });
        name_arms.extend(quote! { Self::#ident => #name, });
        let limit = if unit == "ratio" { quote!(1.0) } else { quote!(f64::MAX) };
        limit_arms.extend(quote! { Self::#ident => #limit, });
    }
    let items = quote! {
        fn name(self) -> &'static str {
            match self { #name_arms }
        }

        fn limit(self) -> f64 {
            match self { #limit_arms }
        }
    };
    let (name, implementation) = (&input.ident, implement(input, "Metric", items));
    Ok(quote! {
        impl #name {
            /// The statistics of these quantities, for `Declaration::OBSERVED`.
            pub const METRICS: &'static [::quorate::derived::ObservedMetrics] = &[#(#metrics),*];
        }

        #implementation
    })
}

/// Parses `#[metric(…)]`. The unit is the name of a constructor of `MetricInfo`.
fn name_and_unit(variant: &Variant) -> Result<(String, &'static str)> {
    let (mut name, mut unit) = (kebab_case(&variant.ident).replace('-', "_"), "number");
    for argument in arguments(&variant.attrs, "metric")?.into_iter().flatten() {
        match (argument.text(), argument.name.as_str()) {
            (Some(text), _) => name = text,
            (None, "duration") => unit = "seconds",
            (None, "latency") => unit = "latency",
            (None, "bytes") => unit = "bytes",
            (None, "ratio") => unit = "ratio",
            _ => return Err(argument.error("expected a name in quotes, `duration`, `latency`, `bytes` or `ratio`")),
        }
    }
    let is_word = |word: &str| {
        word.starts_with(|first: char| first.is_ascii_lowercase())
            && word.chars().all(|character| matches!(character, 'a'..='z' | '0'..='9' | '_'))
    };
    if !name.split('.').all(is_word) {
        let message = format!("expectations cannot refer to `{name}`; use a-z, 0-9, _ and dots, such as \"job.wait\"");
        return Err(Error::new_spanned(&variant.ident, message));
    }
    Ok((name, unit))
}

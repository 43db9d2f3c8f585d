//! Implements `#[derive(Options)]`: generates the table of option fields and the code that reads their values from a job.

use crate::attribute::{Argument, UniqueNames, arguments, implement, kebab_case, literal_text, required_doc_comment};
use proc_macro2::{TokenStream, TokenTree};
use quote::{ToTokens, quote};
use syn::{Data, DeriveInput, Error, Field, Fields, Result, Type};

/// The parsed `#[option(…)]` attribute of a field.
#[derive(Default)]
struct OptionAttribute {
    name: Option<String>,
    default: Option<Argument>,
    /// A constant that declares an option which several protocols share.
    shared: Option<TokenStream>,
    /// Only for built-in protocols; see CONTRIBUTING.md.
    range: Option<Argument>,
    condition: Option<TokenStream>,
    preset: Option<TokenStream>,
    tuning: Option<TokenStream>,
    /// Set to `mistake`, `group`, `roles` or `computed` if the field is not itself an option.
    role: Option<String>,
}

pub(crate) fn derive(input: &DeriveInput) -> Result<TokenStream> {
    let Data::Struct(data) = &input.data else {
        return Err(Error::new_spanned(&input.ident, "options must be declared as the fields of a struct"));
    };
    let Fields::Named(fields) = &data.fields else {
        return Err(Error::new_spanned(&input.ident, "the fields of an options struct must be named"));
    };
    let (finalize, table) = parse_struct_attribute(input)?;
    // `field_lists` alternates between runs of this struct's own fields and the fields of groups. The generated code concatenates
    // them at compile time.
    let (mut own_fields, mut field_lists, mut values) = (Vec::new(), Vec::new(), TokenStream::new());
    let (mut variants, mut names) = (quote! { &[] }, UniqueNames::of("options"));
    let (mut rules, mut with_presets) = (TokenStream::new(), TokenStream::new());
    for field in &fields.named {
        let (ident, field_type) = (field.ident.as_ref().expect("named fields have identifiers"), &field.ty);
        let attribute = parse_option_attribute(field)?;
        let value = match attribute.role.as_deref() {
            Some("mistake") => {
                let mistake = quote! { <#field_type as ::quorate::derived::OptionalMistake>::Mistake };
                variants = quote! { <#mistake as ::quorate::derived::Variants>::VARIANTS };
                quote! { ::quorate::derived::planted_mistake(job.variant)? }
            }
            Some("group") => {
                field_lists.push(quote! { &[#(#own_fields),*] });
                own_fields.clear();
                field_lists.push(quote! { <#field_type as ::quorate::derived::Options>::FIELDS });
                rules.extend(quote! { rules.include::<#field_type>(); });
                rules.extend(attribute.condition.iter().map(|condition| {
                    quote! { rules.require_all(<#field_type as ::quorate::derived::Options>::FIELDS, &#condition); }
                }));
                quote! { <#field_type as ::quorate::derived::Options>::from_job(job)? }
            }
            Some("roles") => quote! { job.setup.settings.roles.clone() },
            Some("computed") => match &attribute.default {
                Some(default) => default.value.clone(),
                None => quote! { ::core::default::Default::default() },
            },
            _ if attribute.shared.is_some() => {
                let shared = &attribute.shared;
                own_fields.push(quote! { #shared });
                read_shared(field_type, &quote! { #shared.name })
            }
            _ => {
                let name = attribute.name.clone().unwrap_or_else(|| kebab_case(ident));
                names.add(&name, ident)?;
                let option = ScenarioOption::new(&name, field, &attribute, attribute.default.as_ref())?;
                let (declared, path) = (option.field, table.as_ref().map(|table| format!("{table}.{name}")));
                let full_name = path.as_ref().unwrap_or(&name);
                rules.extend(attribute.condition.iter().map(|condition| quote! { rules.require(#full_name, #condition); }));
                if let Some(tuning) = &attribute.tuning {
                    rules.extend(quote! { rules.tunes(#full_name, ::quorate::derived::Tuning::#tuning); });
                }
                if let Some(preset) = &attribute.preset {
                    if table.is_none() {
                        return Err(Error::new_spanned(preset, "only the options of a named table can have a preset"));
                    }
                    rules.extend(quote! { rules.add_preset(#full_name, #preset); });
                    with_presets.extend(
                        quote! { let job = &::quorate::derived::Job { options: &job.options.with_preset(#preset), ..*job }; },
                    );
                }
                own_fields.push(match path {
                    Some(path) => quote! { ::quorate::derived::Field { name: #path, ..#declared } },
                    None => declared,
                });
                option.read
            }
        };
        values.extend(quote! { #ident: #value, });
    }
    field_lists.push(quote! { &[#(#own_fields),*] });
    let mutable = finalize.as_ref().map(|_| quote! { mut });
    let items = quote! {
        const FIELDS: &'static [::quorate::derived::Field] = {
            const LISTS: &[&[::quorate::derived::Field]] = &[#(#field_lists),*];
            const COUNT: usize = ::quorate::derived::count_fields(LISTS);
            const JOINED: [::quorate::derived::Field; COUNT] = ::quorate::derived::join_fields(LISTS);
            &JOINED
        };
        const VARIANTS: &'static [::quorate::derived::Variant] = #variants;

        fn from_job(job: &::quorate::derived::Job<'_>) -> ::core::result::Result<Self, ::quorate::derived::OptionError> {
            #with_presets
            let values = job.options;
            let _ = values;
            let #mutable options = Self { #values };
            #finalize
            Ok(options)
        }

        #[allow(unused_imports, unused_variables, clippy::wildcard_imports)]
        fn declare_rules(rules: &mut ::quorate::derived::OptionRules) {
            use ::quorate::derived::conditions::*;
            #rules
        }
    };
    Ok(implement(input, "Options", items))
}

/// The expression that reads a flag, a duration or an integer.
fn read_shared(field_type: &Type, name: &TokenStream) -> TokenStream {
    match field_type.to_token_stream().to_string().as_str() {
        "bool" => quote! { values.flag(#name) },
        "Nanos" => quote! { values.duration(#name) },
        _ => quote! { values.integer(#name) as #field_type },
    }
}

/// Parses `#[options(…)]` into the statement that finalizes the options, and the pattern of their named tables.
fn parse_struct_attribute(input: &DeriveInput) -> Result<(Option<TokenStream>, Option<String>)> {
    let (mut finalize, mut table) = (None, None);
    for argument in arguments(&input.attrs, "options")?.into_iter().flatten() {
        let value = &argument.value;
        match (argument.name.as_str(), literal_text(&value.to_string())) {
            ("finalize", _) => finalize = Some(quote! { #value(&mut options, job)?; }),
            ("table", Some(pattern)) if pattern.ends_with(".NAME") => table = Some(pattern),
            _ => return Err(argument.error("expected `finalize = path` or `table = \"KEY.NAME\"`")),
        }
    }
    Ok((finalize, table))
}

fn parse_option_attribute(field: &Field) -> Result<OptionAttribute> {
    let mut attribute = OptionAttribute::default();
    for argument in arguments(&field.attrs, "option")?.into_iter().flatten() {
        match argument.name.as_str() {
            "name" => attribute.name = literal_text(&argument.value.to_string()),
            "default" => attribute.default = Some(argument),
            "field" => attribute.shared = Some(argument.value),
            "range" => attribute.range = Some(argument),
            "when" => attribute.condition = Some(argument.value),
            "tunes" => attribute.tuning = Some(argument.value),
            "preset" => attribute.preset = Some(argument.value),
            "mistake" | "group" | "roles" | "computed" => attribute.role = Some(argument.name),
            _ => {
                return Err(argument.error(
                    "expected `default`, `range`, `name`, `when`, `tunes`, `preset`, `mistake`, `group`, `roles` or `computed`",
                ));
            }
        }
    }
    if attribute.role.is_some() && attribute.tuning.is_some() {
        return Err(Error::new_spanned(field, "write `tunes` at each single option"));
    }
    if attribute.shared.is_some() && arguments(&field.attrs, "option")?.into_iter().flatten().count() > 1 {
        return Err(Error::new_spanned(field, "`field` takes no other argument; state the option's rules in `declare_rules`"));
    }
    Ok(attribute)
}

/// The generated code for one option of scenarios.
struct ScenarioOption {
    /// An expression of the type `derived::Field`.
    field: TokenStream,
    /// The expression that reads the option's value.
    read: TokenStream,
}

#[derive(Clone, Copy, PartialEq)]
enum ValueType {
    Flag,
    Integer,
    Float,
    /// In nanoseconds.
    Duration,
    Distribution,
    Choice,
}

impl ScenarioOption {
    fn new(name: &str, field: &Field, attribute: &OptionAttribute, default: Option<&Argument>) -> Result<ScenarioOption> {
        let Some(default) = default else {
            return Err(Error::new_spanned(field, "an option needs a default: `#[option(default = …)]`"));
        };
        let (field_type, value, doc) = (&field.ty, &default.value, required_doc_comment(&field.attrs, field)?);
        let text = literal_text(&value.to_string());
        let value_type = match field_type.to_token_stream().to_string().as_str() {
            "bool" => ValueType::Flag,
            "f64" => ValueType::Float,
            "f32" => return Err(Error::new_spanned(field_type, "a float option has the type `f64`")),
            path if path.rsplit(' ').next() == Some("RandomDuration") => ValueType::Distribution,
            "Nanos" | "u64" if text.is_some() => ValueType::Duration,
            _ if text.as_ref().is_some_and(|text| text.starts_with(|first: char| first.is_ascii_digit())) => ValueType::Duration,
            "u8" | "u16" | "u32" | "u64" | "usize" => ValueType::Integer,
            _ => ValueType::Choice,
        };
        let range = attribute.range.as_ref().map(|range| parse_range(range, value_type)).transpose()?;
        let field_of = |kind: TokenStream| quote! { ::quorate::derived::Field { name: #name, kind: ::quorate::derived::OptionType::#kind, doc: #doc } };
        let (field, read) = match value_type {
            ValueType::Flag => (field_of(quote! { Flag { default: #value } }), quote! { values.flag(#name) }),
            ValueType::Integer => {
                let (low, high) =
                    range.ok_or_else(|| default.error("an integer option needs a range, such as `range = 1..=100`"))?;
                require_in_range(default, value, &low, &high)?;
                require_range_fits_type(default, &high, field_type)?;
                let field = field_of(quote! { Integer { low: #low as u64, high: #high as u64, default: #value as u64 } });
                (field, quote! { values.integer(#name) as #field_type })
            }
            ValueType::Float => {
                let (low, high) =
                    range.ok_or_else(|| default.error("a float option needs a range, such as `range = 0.0..=1.0`"))?;
                let field =
                    quote! { ::quorate::derived::Field::float(#name, (#low) as f64, (#high) as f64, (#value) as f64, #doc) };
                (field, quote! { values.float(#name) })
            }
            ValueType::Duration => {
                // The default range is 100 µs to 1 hour.
                let (low, high) = range.unwrap_or((quote! { 100_000 }, quote! { 3_600_000_000_000 }));
                let nanos = parse_duration(default, &text.unwrap_or_default())?;
                require_in_range(default, &nanos.to_token_stream(), &low, &high)?;
                (field_of(quote! { Duration { low: #low, high: #high, default: #nanos } }), quote! { values.duration(#name) })
            }
            ValueType::Distribution => {
                if let Some(range) = &attribute.range {
                    return Err(range.error("a distribution has no range; check it in `#[options(finalize = path)]`"));
                }
                let distribution = parse_distribution(default)?;
                (
                    field_of(quote! { Distribution { default: &::quorate::derived::Distribution::#distribution } }),
                    quote! { values.distribution(#name) },
                )
            }
            ValueType::Choice => {
                let choices = quote! { <#field_type as ::quorate::derived::Choices>::CHOICES };
                let default = match text {
                    Some(_) => quote! { ::quorate::derived::choice_named(#choices, #value) },
                    None => quote! { <#field_type>::name(&#value) },
                };
                let field = field_of(quote! { Choice { choices: #choices, default: #default } });
                (field, quote! { ::quorate::derived::read_choice(values, #name) })
            }
        };
        Ok(ScenarioOption { field, read })
    }
}

/// Validates a default such as `uniform("1ms", "5ms")`, and returns it as a variant of `Distribution`.
fn parse_distribution(default: &Argument) -> Result<TokenStream> {
    let invalid = || {
        default.error(
            "expected a duration such as \"5ms\", `exponential(mean)`, `uniform(low, high)`, `lognormal(median, p99)`, \
             `normal(mean, stddev)` or `pareto(scale, shape)`",
        )
    };
    let mut tokens = default.value.clone().into_iter();
    let (name, parameters) = match (tokens.next(), tokens.next(), tokens.next()) {
        (Some(TokenTree::Literal(literal)), None, _) => ("constant".to_string(), literal.to_string()),
        (Some(TokenTree::Ident(name)), Some(TokenTree::Group(group)), None) => (name.to_string(), group.stream().to_string()),
        _ => return Err(invalid()),
    };
    let ns = |text: &str| parse_duration(default, &literal_text(text).ok_or_else(invalid)?);
    let (distribution, is_valid) = match (name.as_str(), &parameters.split(',').map(str::trim).collect::<Vec<_>>()[..]) {
        ("constant", [value]) => {
            let value = ns(value)?;
            (quote! { Constant { ns: #value } }, true)
        }
        ("exponential", [mean]) => {
            let mean = ns(mean)?;
            (quote! { Exponential { mean_ns: #mean } }, mean > 0)
        }
        ("uniform", [low, high]) => {
            let (low, high) = (ns(low)?, ns(high)?);
            (quote! { Uniform { low_ns: #low, high_ns: #high } }, low <= high)
        }
        ("lognormal", [median, p99]) => {
            let (median, p99) = (ns(median)?, ns(p99)?);
            (quote! { Lognormal { median_ns: #median, p99_ns: #p99 } }, (1..=p99).contains(&median))
        }
        ("normal", [mean, stddev]) => {
            let (mean, stddev) = (ns(mean)?, ns(stddev)?);
            (quote! { Normal { mean_ns: #mean, stddev_ns: #stddev } }, true)
        }
        ("pareto", [scale, shape]) => {
            let shape = shape.parse::<f64>().ok().filter(|shape| shape.is_finite()).ok_or_else(invalid)?;
            let scale = ns(scale)?;
            (quote! { Pareto { scale_ns: #scale, shape: #shape } }, scale > 0 && shape > 0.0)
        }
        _ => return Err(invalid()),
    };
    if !is_valid {
        return Err(default.error(format!("the parameters of `{name}` must be above 0, and two bounds in ascending order")));
    }
    Ok(distribution)
}

/// Rejects a default outside the range. Only literals are checked, because a macro cannot evaluate constants.
fn require_in_range(default: &Argument, value: &TokenStream, low: &TokenStream, high: &TokenStream) -> Result<()> {
    match (literal_integer(value), literal_integer(low), literal_integer(high)) {
        (Some(value), Some(low), Some(high)) if !(low..=high).contains(&value) => {
            Err(default.error(format!("the default `{}` is not in the option's range", default.value)))
        }
        _ => Ok(()),
    }
}

/// Rejects a range whose upper bound does not fit the field's type.
fn require_range_fits_type(default: &Argument, high: &TokenStream, field_type: &Type) -> Result<()> {
    let field_type = field_type.to_token_stream().to_string();
    let max = match field_type.as_str() {
        "u8" => u8::MAX.into(),
        "u16" => u16::MAX.into(),
        "u32" => u32::MAX.into(),
        _ => u64::MAX,
    };
    match literal_integer(high) {
        Some(high) if high > max => {
            Err(default.error(format!("the range ends at {high}, but `{field_type}` holds at most {max}")))
        }
        _ => Ok(()),
    }
}

/// Returns the value of `tokens` if they are an integer literal, such as `100_000`.
fn literal_integer(tokens: &TokenStream) -> Option<u64> {
    syn::parse2::<syn::LitInt>(tokens.clone()).ok()?.base10_parse().ok()
}

/// Parses an inclusive range, such as `1..=100` or `"1ms"..="1h"`, into its bounds.
fn parse_range(range: &Argument, value_type: ValueType) -> Result<(TokenStream, TokenStream)> {
    let text = range.value.to_string();
    let (low, high) =
        text.split_once("..=").ok_or_else(|| range.error("expected an inclusive range, such as `range = 1..=100`"))?;
    let parse_bound = |bound: &str| -> Result<TokenStream> {
        match literal_text(bound.trim()) {
            Some(duration) if value_type == ValueType::Duration => Ok(parse_duration(range, &duration)?.to_token_stream()),
            _ => Ok(bound.parse()?),
        }
    };
    Ok((parse_bound(low)?, parse_bound(high)?))
}

/// Parses a duration such as `100ms` into nanoseconds.
fn parse_duration(argument: &Argument, text: &str) -> Result<u64> {
    const UNITS: [(&str, u64); 6] =
        [("ns", 1), ("us", 1_000), ("ms", 1_000_000), ("s", 1_000_000_000), ("min", 60_000_000_000), ("h", 3_600_000_000_000)];
    let unit_start = text.find(|character: char| !character.is_ascii_digit()).unwrap_or(text.len());
    let unit = UNITS.iter().find(|(name, _)| *name == text[unit_start..].trim());
    match (text[..unit_start].parse::<u64>(), unit) {
        (Ok(number), Some((_, nanos))) if number.checked_mul(*nanos).is_some() => Ok(number * nanos),
        _ => Err(argument.error(format!("`{text}` is not a duration; write one such as \"100ms\""))),
    }
}

//! Derive macros for protocols. A single declaration yields the wire encoding, the names used in reports and scenarios, and the
//! help text. The documentation of the package `quorate` has examples on its first page.
//!
//! Generated code refers to the crate `quorate`. A crate that does not depend on it can alias another crate that exports the same
//! items: `extern crate quorate_harness as quorate;`.

#![warn(missing_docs)]

mod attribute;
mod checks;
mod choice;
mod fact;
mod fields;
mod message;
mod metric;
mod metrics;
mod node_state;
mod options;
#[cfg(test)]
mod tests;
mod timer;
mod variant;
mod wire;

use proc_macro::TokenStream;
use syn::{DeriveInput, parse_macro_input};

/// Implements `Wire`. The encoding is a tag byte (for enums only), followed by the fields in declaration order.
///
/// The tag is the index of the variant, unless `#[wire(tag = 3)]` overrides it. `#[wire(skip)]` omits a field, and
/// `#[wire(untagged)]` on an enum omits the tag. Use either only if the omitted value can be inferred from the remaining bytes.
///
/// `#[wire(value)]` marks a field that holds clients' values: a `u64`, or an `Option` or `Vec` of it. Each counts with the
/// scenario's `workload.value-size`.
///
/// Byzantine nodes with the behaviour `falsifying` can change each encoded field.
#[proc_macro_derive(Wire, attributes(wire))]
pub fn derive_wire(input: TokenStream) -> TokenStream {
    expand(parse_macro_input!(input as DeriveInput), wire::derive)
}

/// Implements `Message` and `Wire` for the messages between replicas.
///
/// Each variant is a message kind, which reports count separately. By default, a kind is named after its variant and has the
/// purpose `protocol`. `#[kind(…)]` overrides both:
///
/// ```text
/// #[kind("append")]
/// #[kind("append-again", retry, is_retry: true)]
/// Append { entries: Entries, #[wire(skip)] is_retry: bool },
/// #[kind(heartbeat)]
/// Heartbeat { term: u64 },
/// #[kind(embedded)]
/// Raft(raft::Message),
/// ```
///
/// - A purpose is one of `protocol`, `heartbeat`, `retry` and `recovery`.
/// - A variant can have several kinds. Field patterns such as `is_retry: true` or `0: Reason::New`, and an optional `if` guard,
///   select among them. The first kind with neither is the fallback.
/// - `embedded` marks a variant that wraps another actor's messages. Their kinds are included, before this enum's own.
/// - On the enum, `#[message(forge = path)]` and `#[message(forge_signed = path)]` name the functions that implement
///   `Message::forge` and `Message::forge_signed`. `#[message(own_wire)]` lets you implement `Wire` yourself.
///
/// The encoding begins with the index of the kind, so a field that only selects the kind can be marked `#[wire(skip)]`.
#[proc_macro_derive(Message, attributes(kind, message, wire))]
pub fn derive_message(input: TokenStream) -> TokenStream {
    expand(parse_macro_input!(input as DeriveInput), message::derive)
}

/// Implements `Timer` for a unit struct, or for an enum with one variant per timer. `#[timer(embedded)]` marks a variant that
/// wraps another actor's timers, which are numbered before this enum's own.
#[proc_macro_derive(Timer, attributes(timer))]
pub fn derive_timer(input: TokenStream) -> TokenStream {
    expand(parse_macro_input!(input as DeriveInput), timer::derive)
}

/// Implements `Fact` for the events that an actor reports about itself to monitors, reports and fault triggers.
///
/// Scenarios refer to a fact by its variant's name, and its doc comment becomes the help text. `#[fact(…)]` accepts:
///
/// - `"name"`: overrides the name.
/// - `becomes_leader`: the node is the leader from now on. A following `term_field = view` or `term_field = 0` names the field
///   that holds the term.
/// - `steps_down`: the node is no longer the leader.
/// - `no_trigger`: scenarios cannot refer to the fact, for example to trigger a fault.
/// - `not_stored`: the run does not store the fact for the report. Use this for frequent facts.
/// - `monitor_only`: both `no_trigger` and `not_stored`.
///
/// `#[story("voted for {candidate} in term {term}")]` words the fact for stories and diagrams; see `Fact::story`. `#[story(skip)]`
/// leaves it out of them, and `#[story(embedded)]` takes the story of the variant's only field, which is a fact too.
#[proc_macro_derive(Fact, attributes(fact, story))]
pub fn derive_fact(input: TokenStream) -> TokenStream {
    expand(parse_macro_input!(input as DeriveInput), fact::derive)
}

/// Declares the checks of a protocol, each as a variant of an enum that is `Copy`. `#[checks(of = Node)]` names the actor, which must
/// have `const RULES: Rules<Self> = Rule::ALL;`. For several actors, write `#[checks(of = A: Trait)]`.
///
/// A check is named after its variant, and its doc comment states the property. `#[check(…)]` must name one judge:
///
/// - `monitor`: the actor's `Monitor`, which returns `Err(Rule::Variant.violated(evidence))`.
/// - `at_end = path`: a function `fn(&RunView<'_, Node>, &Report) -> impl IntoFinding`, which sees the finished run.
/// - `invariant = Type`: an `Invariant`, which sees each message and reply.
/// - `durable_state = Type`, `leader_actions = Type`: the checks `durable-promises` and `leader-actions`. They need no doc comment.
/// - `report`: `Declaration::report` calls `report.judge(Rule::Variant, …)`. In a run in which it does not, the check is undecided.
///
/// It also accepts:
///
/// - `facts = [Event::Elected]`, `messages = [Message::Vote]`, or `cases = Requests` (or another variant of `Cases`): what the
///   check judges. In a run without any of these, the check does not count as held. A list may instead have kinds in quotes.
/// - `timed`: the result depends on when things happen, so an exhaustive search does not cover the check.
/// - `"name"` or `name = CONSTANT`: overrides the name. `shared = INFO` takes the name and the property from a `CheckInfo`.
///
/// The enum gets the methods `name` and `violated`, and can stand wherever a `Report` takes a check.
#[proc_macro_derive(Checks, attributes(checks, check))]
pub fn derive_checks(input: TokenStream) -> TokenStream {
    expand(parse_macro_input!(input as DeriveInput), checks::derive)
}

/// Declares the fields with `#[state]` as a node's variables, which the viewer shows and measures read. Write `show_state!();` in
/// `impl Actor`.
///
/// A variable is named after its field, and its doc comment becomes the help text. Numbers, texts, ids, options, tuples, vectors,
/// sets, maps and a `Machine` keep their structure, as does a type that derives `Wire`. Any other type is shown as its `Debug`
/// text. `#[state(…)]` accepts:
///
/// - `"name"`: overrides the name.
/// - `with = path`: a function that converts a reference to the field, such as `Vec::len`.
/// - `decision`: the first value at any node is that of all nodes for ever.
/// - `initial`: a scenario's `[initial]` may give the variable. Implement `Actor::initial_disks` too.
#[proc_macro_derive(NodeState, attributes(state))]
pub fn derive_node_state(input: TokenStream) -> TokenStream {
    expand(parse_macro_input!(input as DeriveInput), node_state::derive)
}

/// Implements `Variants` for an enum of planted mistakes: deliberate bugs that a check must catch.
///
/// Scenarios select a mistake by its variant's name, and its doc comment becomes the help text.
/// `#[variant("name", caught_by = Rule::Check)]` overrides the name (optional) and names the check that must catch the mistake. A
/// check that the protocol does not declare itself is named in quotes: `caught_by = "linearizable"`.
///
/// `#[exempt(worlds = "reason", search = "reason", only = ["protocol"])]` says which of a family's shared tests cannot expose the
/// mistake, and why; see `Exemption`. Each argument is optional.
#[proc_macro_derive(Variant, attributes(variant, exempt))]
pub fn derive_variant(input: TokenStream) -> TokenStream {
    expand(parse_macro_input!(input as DeriveInput), variant::derive)
}

/// Implements `Choices` for an enum that is the type of an option. Each choice is named after its variant, unless
/// `#[choice("name")]` overrides the name. Doc comments become help texts.
#[proc_macro_derive(Choice, attributes(choice))]
pub fn derive_choice(input: TokenStream) -> TokenStream {
    expand(parse_macro_input!(input as DeriveInput), choice::derive)
}

/// Implements `Metric` for an enum of the quantities that a protocol passes to `Context::observe`. List the enum's `METRICS` in
/// `Declaration::OBSERVED`. Doc comments become help texts.
///
/// `#[metric("job.wait", duration)]` gives the name and the nature: `duration` (observed in ns), `latency` (the duration of
/// operations, of which some may never end), `bytes`, `ratio` (0 to 1), or none for a plain number. The default name is that of the
/// variant in snake case. The metric with this name is the mean of the observed values; further metrics have the suffixes `_p50`,
/// `_p90`, `_p99`, `_p999`, `_max`, `_count` and `_sum`.
#[proc_macro_derive(Metric, attributes(metric))]
pub fn derive_metric(input: TokenStream) -> TokenStream {
    expand(parse_macro_input!(input as DeriveInput), metric::derive)
}

/// Implements `Options` for the parameters of a protocol.
///
/// Each field declares an option of the same name, and its doc comment becomes the help text. `#[option(…)]` accepts:
///
/// - `default = …`: required. The type of the field determines the kind of option: `bool`, an unsigned integer, `f64`, a
///   duration in nanoseconds (an integer with a default such as `"100ms"`), `RandomDuration`, or an enum that derives `Choice`.
///   The default of a choice is a variant, or its name in quotes.
///   The default of a `RandomDuration` is `"5ms"`, `exponential(mean)`, `uniform(low, high)`, `lognormal(median, p99)`,
///   `normal(mean, stddev)` or `pareto(scale, shape)`, such as `uniform("1ms", "9ms")`. Scenarios can set any latency distribution.
/// - `range = 1..=100`: the inclusive range of valid integers, floats or durations. Required for integers and floats.
/// - `name = "…"`: overrides the name used in scenarios.
/// - `when = …`: the condition under which the option, or each option of a group, has an effect, such as
///   `is("queue", "codel")` or `is_on("breaker").and(above("attempts", 1))`; see `quorate::options::conditions`. A scenario that sets
///   the option without it gets a warning.
/// - `tunes = ResendInterval`: a variant of `Tuning`, so that a report names the option if it makes a run slow or costly.
///   The default of a `ResendInterval` also rises with the round trip.
/// - `preset = path`: in a named table, the option selects defaults for the others: `fn(&Values) -> Vec<(&str, OptionValue)>`.
/// - `mistake`: the field receives the selected planted mistake. Its type is `Option<M>`, where `M` derives `Variant`.
/// - `field = CONSTANT`: a `Field` declares the option, so that protocols can share it. The type is `bool`, `Nanos` or an integer.
/// - `group`: the field is a struct that derives `Options`, whose options are inlined here.
/// - `roles`: the field, of type `Roles`, receives the roles of the nodes, for the hooks that have no `Context`.
/// - `computed`: the field is not an option. It is initialised to its default.
///
/// `#[options(finalize = path)]` on the struct names a function that fills in computed fields and validates combinations:
/// `fn(&mut Options, &Job) -> Result<(), OptionError>`. `#[options(table = "KEY.NAME")]` declares the options of tables that the
/// scenario names; see `quorate::options::Tables`.
#[proc_macro_derive(Options, attributes(option, options))]
pub fn derive_options(input: TokenStream) -> TokenStream {
    expand(parse_macro_input!(input as DeriveInput), options::derive)
}

/// Declares the metrics that a function measures, each once: with its nature, its name, its description and its value.
///
/// `#[metrics(METRICS)]` defines the constant `METRICS` for `Declaration::METRICS`, and makes the function return its
/// `Measurements`, or a `MetricSet`, which also takes the values of `Waits` and `Units`. A visibility may precede the name.
/// The body must not `return`, and has these statements:
///
/// - `count!("name", value)`, and likewise `number!`, `share!`, `bytes!`, `seconds!` and `latency!`; see
///   `quorate::registry::Nature`. A doc comment gives the description. The value is a number or a flag, or `None` if the run has none.
///   With `#[harm]` after the doc comment, the short report shows the metric whenever it is not 0. `#[total]` declares a time
///   that is no wait, and so ends with the duration. `#[signed]` declares a value that can be negative.
/// - `fact_count!("name", &report.outcome, "kind")`: another name for the measure `facts(kind = …)`.
/// - `shared!(INFO, value)`: a metric that a constant of the type `MetricInfo` declares.
/// - `group!(LIST, measurements)`: the metrics of another such function.
#[proc_macro_attribute]
pub fn metrics(list: TokenStream, function: TokenStream) -> TokenStream {
    metrics::expand(list.into(), function.into()).unwrap_or_else(|error| error.to_compile_error()).into()
}

/// Runs a derive, and turns its error into a compile error at the offending tokens.
fn expand(input: DeriveInput, derive: fn(&DeriveInput) -> syn::Result<proc_macro2::TokenStream>) -> TokenStream {
    derive(&input).unwrap_or_else(|error| error.to_compile_error()).into()
}

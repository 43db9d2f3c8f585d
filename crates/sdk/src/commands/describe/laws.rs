//! `quorate describe NAME --laws`: tests the algebraic laws of a data type, and shows on which kinds of network it converges
//! without coordination.

use super::subject::unknown_name;
use crate::terminal::{CliError, Format, Status, append_lines, append_rows, append_wrapped, print_as, sentence};
use quorate_harness::laws::{Law, Laws, Way};
use quorate_harness::mistakes::Variant;
use quorate_harness::registry::{Protocol, Registry};
use quorate_run::describe::find;
use serde_json::{Value, json};

/// Tests the laws of the data type that a protocol replicates. `variant` selects a planted mistake (a deliberate bug), or "right"
/// for the correct data type.
pub(crate) fn print_laws(registry: &Registry, name: &str, variant: Option<&str>, format: Format) -> Result<Status, CliError> {
    let (protocol, test_laws) = find_law_test(registry, name)?;
    let planted = variant.filter(|variant| *variant != "right").map(|variant| find_variant(protocol, variant)).transpose()?;
    let laws = test_laws(planted.map_or("right", |planted| planted.name));
    print_as(format, || page(protocol, planted, &laws), || to_json(protocol, planted, &laws))
}

/// Tests the laws of a data type, given the name of a variant.
type LawTest = fn(&str) -> Laws;

/// Finds a protocol that replicates a data type, and the function that tests its laws.
fn find_law_test(registry: &Registry, name: &str) -> Result<(&'static Protocol, LawTest), CliError> {
    let named_protocol = registry.find(name);
    if let Some((protocol, laws)) = named_protocol.and_then(|protocol| Some((protocol, protocol.laws?))) {
        return Ok((protocol, laws));
    }
    if named_protocol.is_none() && find(registry, name).is_empty() {
        return Err(unknown_name(registry, name));
    }
    let names: Vec<&str> = registry.iter().filter(|protocol| protocol.laws.is_some()).map(|protocol| protocol.name).collect();
    let mut text = String::new();
    append_wrapped(&mut text, "", &format!("protocols with laws: {}", names.join(", ")));
    Err(CliError::Input(format!("{name} has no laws, because it is not a replicated data type\n{}", text.trim_end())))
}

fn find_variant(protocol: &'static Protocol, name: &str) -> Result<&'static Variant, CliError> {
    let names: Vec<&str> = protocol.variants.iter().map(|variant| variant.name).collect();
    protocol.variants.iter().find(|variant| variant.name == name).ok_or_else(|| {
        CliError::Input(format!("{} has no variant {name:?}; choose from: right, {}", protocol.name, names.join(", ")))
    })
}

/// Formats the results: each law with its counterexample, if any, and the network that each replication method requires.
fn page(protocol: &Protocol, planted: Option<&Variant>, laws: &Laws) -> String {
    let mut text = String::new();
    let variant_text = planted.map_or(String::new(), |planted| format!(", variant {}", planted.name));
    append_wrapped(&mut text, "", &format!("{}{variant_text}: algebraic laws of the data type", protocol.name));
    if let Some(planted) = planted {
        append_wrapped(&mut text, "  ", &format!("{} (caught by {})", sentence(planted.summary), planted.caught_by));
    }
    append_wrapped(&mut text, "  ", &format!("Tested on {}.", laws.tried));
    let width = laws.laws.iter().map(|law| law.name.len()).max().unwrap_or(0);
    append_lines(&mut text, 0, &format!("\n  {:width$}  {:5}  histories", "law", "holds"));
    for law in &laws.laws {
        let line = format!("  {:width$}  {:5}  {:>9}", law.name, holds_label(law), law.histories);
        append_lines(&mut text, 0, &line);
        append_wrapped(&mut text, "    ", law.summary);
        if let Some(counterexample) = &law.counterexample {
            append_wrapped(&mut text, "    counterexample: ", counterexample);
        }
    }
    if laws.laws.iter().any(|law| !law.required && !law.holds) {
        append_wrapped(&mut text, "  ", "(no): the data type need not satisfy this law; the network must provide it instead.");
    }
    text.push_str("\nReplication methods that work without coordination, and the network they need\n");
    let way = |way: &Way| (way.sends, format!("{}: {}", if way.works { "yes" } else { "no" }, way.network));
    append_rows(&mut text, 2, &laws.ways.iter().map(way).collect::<Vec<_>>());
    text.push_str("\nCoordination (CALM)\n");
    append_wrapped(&mut text, "  ", &sentence(&laws.meaning));
    if let Some(explanation) = explain_unbroken_laws(planted, laws) {
        append_wrapped(&mut text, "  ", &explanation);
    }
    text
}

fn holds_label(law: &Law) -> &'static str {
    match (law.holds, law.required) {
        (true, _) => "yes",
        (false, true) => "no",
        (false, false) => "(no)",
    }
}

/// Explains why a planted mistake breaks no law.
fn explain_unbroken_laws(planted: Option<&Variant>, laws: &Laws) -> Option<String> {
    let planted = planted.filter(|_| laws.coordination_free)?;
    Some(format!(
        "{} breaks no law: its mistake is in replication or in reads. The check {} detects it in a run.",
        planted.name, planted.caught_by
    ))
}

fn to_json(protocol: &Protocol, planted: Option<&Variant>, laws: &Laws) -> Value {
    let law = |law: &Law| {
        json!({
            "name": law.name,
            "summary": law.summary,
            "required": law.required,
            "holds": law.holds,
            "tried": law.tried,
            "histories": law.histories,
            "counterexample": law.counterexample,
        })
    };
    let way = |way: &Way| json!({ "sends": way.sends, "works": way.works, "network": way.network });
    json!({
        "name": protocol.name,
        "variant": planted.map_or("right", |planted| planted.name),
        "tried": laws.tried,
        "laws": laws.laws.iter().map(law).collect::<Vec<_>>(),
        "ways": laws.ways.iter().map(way).collect::<Vec<_>>(),
        "coordination_free": laws.coordination_free,
        "meaning": laws.meaning,
    })
}

//! Builds the link that opens a run in the playground, the web page that runs scenarios. `docs/playground.md` describes the
//! fields of the link, and `web/address.js` parses them.

use crate::built_in::library;
use crate::flags::RunFlags;
use crate::loading::{ScenarioInput, scenario_file};
use crate::terminal::SourceTexts;
use base64::Engine;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use flate2::Compression;
use flate2::write::DeflateEncoder;
use quorate_engine::outcome::Digest;
use quorate_run::describe::plan_to_toml;
use quorate_scenario::plan::Plan;
use quorate_scenario::text::required_files;
use std::io::Write;
use std::path::Path;

/// A link contains this many hex digits of the run's digest, so that the page can detect that its own run differs.
const DIGEST_DIGITS: usize = 8;

/// Formats the line of the report that shows the link. Empty unless `--playground` or `QUORATE_PLAYGROUND` gives a URL.
pub(crate) fn link_line(scenario: ScenarioInput<'_>, flags: &RunFlags, plan: &Plan, seed: u64, digest: Digest) -> String {
    let base_url = flags.playground.clone().or_else(|| std::env::var("QUORATE_PLAYGROUND").ok());
    let Some(base_url) = base_url.filter(|base_url| !base_url.is_empty()) else { return String::new() };
    if plan.protocol.has_outside_code {
        return "  Playground   no link, because a browser cannot run your code\n".to_string();
    }
    let overrides = scenario.sets.iter().map(|set| ("set", set.clone()));
    let mut fields = Vec::new();
    if library::is_built_in(scenario.path) {
        fields.push(("scenario", library::display_name(scenario.path)));
        fields.extend(overrides);
    } else if let Some(texts) = self_contained_source(scenario) {
        fields.push(("text", compress_for_url(texts.source().bytes)));
        fields.extend(overrides);
    } else {
        // The resolved scenario includes the overrides and the contents of the referenced files.
        fields.push(("text", compress_for_url(plan_to_toml(plan).as_bytes())));
    }
    fields.push(("seed", seed.to_string()));
    if let Some(count) = flags.seeds {
        fields.extend([("seeds", count.to_string()), ("view", "seeds".to_string())]);
    }
    fields.push(("digest", digest.to_string()[..DIGEST_DIGITS].to_string()));
    let base_url = base_url.split_once('#').map_or(&*base_url, |(base_url, _)| base_url);
    format!("  Playground   {base_url}#{}\n", fragment(&fields))
}

pub(crate) fn fragment(fields: &[(&str, String)]) -> String {
    Vec::from_iter(fields.iter().map(|(name, value)| format!("{name}={}", percent_encode(value)))).join("&")
}

/// Returns the original scenario with its comments, or `None` if it references other files or came from a pipe.
fn self_contained_source(scenario: ScenarioInput<'_>) -> Option<SourceTexts> {
    if scenario.path == Path::new("-") || !scenario.path.is_file() {
        return None;
    }
    let texts = scenario.read().ok()?;
    let files = required_files(&texts.source(), &scenario_file::overrides(scenario.sets).ok()?).ok()?;
    files.is_empty().then_some(texts)
}

/// Compresses with DEFLATE (RFC 1951) and encodes as base64url (RFC 4648).
fn compress_for_url(bytes: &[u8]) -> String {
    let mut encoder = DeflateEncoder::new(Vec::new(), Compression::best());
    let compressed = encoder.write_all(bytes).and_then(|()| encoder.finish());
    URL_SAFE_NO_PAD.encode(compressed.expect("writing to a vector cannot fail"))
}

/// Percent-encodes a value, but keeps `/` and `=`, so that `set=network.loss=0.1` stays readable.
fn percent_encode(text: &str) -> String {
    let encode = |byte: u8| match byte.is_ascii_alphanumeric() || b"-_./=".contains(&byte) {
        true => char::from(byte).to_string(),
        false => format!("%{byte:02X}"),
    };
    text.bytes().map(encode).collect()
}

//! Builds the link that opens a run in the playground. `docs/playground.md` describes its fields, and `web/address.js` reads them.

use crate::flags::RunFlags;
use crate::library;
use crate::scenario_file::{self, SourceTexts};
use flate2::Compression;
use flate2::write::DeflateEncoder;
use quorate_engine::outcome::Digest;
use quorate_lab::describe::plan_to_toml;
use quorate_lab::plan::Plan;
use quorate_lab::text::required_files;
use std::io::Write;
use std::path::Path;

/// The number of hexadecimal digits of the digest in a link, with which the page notices a different run.
const DIGEST_DIGITS: usize = 8;

/// The report's line with the link. Empty unless `--playground` or `QUORATE_PLAYGROUND` names a page.
pub(crate) fn link_line(flags: &RunFlags, plan: &Plan, seed: u64, digest: Digest) -> String {
    let page = flags.playground.clone().or_else(|| std::env::var("QUORATE_PLAYGROUND").ok());
    let Some(page) = page.filter(|page| !page.is_empty()) else { return String::new() };
    let overrides = flags.set.iter().map(|set| ("set", set.clone()));
    let mut fields = Vec::new();
    if library::is_built_in(&flags.file) {
        fields.push(("scenario", library::display_name(&flags.file)));
        fields.extend(overrides);
    } else if let Some(texts) = self_contained_source(flags) {
        fields.push(("text", pack(texts.source().bytes)));
        fields.extend(overrides);
    } else {
        // The resolved scenario includes the overrides and the contents of the files that it named.
        fields.push(("text", pack(plan_to_toml(plan).as_bytes())));
    }
    fields.push(("seed", seed.to_string()));
    if let Some(count) = flags.seeds {
        fields.extend([("seeds", count.to_string()), ("view", "seeds".to_string())]);
    }
    fields.push(("digest", digest.to_string()[..DIGEST_DIGITS].to_string()));
    let fields: Vec<String> = fields.iter().map(|(name, value)| format!("{name}={}", percent_encode(value))).collect();
    let page = page.split_once('#').map_or(&*page, |(page, _)| page);
    format!("  Playground   {page}#{}\n", fields.join("&"))
}

/// The scenario as written, with its comments. `None` if it names other files, or if it came from a pipe and is gone.
fn self_contained_source(flags: &RunFlags) -> Option<SourceTexts> {
    if flags.file == Path::new("-") || !flags.file.is_file() {
        return None;
    }
    let texts = SourceTexts::read(&flags.file).ok()?;
    let files = required_files(&texts.source(), &scenario_file::overrides(&flags.set).ok()?).ok()?;
    files.is_empty().then_some(texts)
}

/// Compresses with DEFLATE (RFC 1951) and encodes as base64url (RFC 4648).
fn pack(bytes: &[u8]) -> String {
    let mut encoder = DeflateEncoder::new(Vec::new(), Compression::best());
    let compressed = encoder.write_all(bytes).and_then(|()| encoder.finish());
    base64url(&compressed.expect("writing to a vector cannot fail"))
}

/// Encodes without padding.
fn base64url(bytes: &[u8]) -> String {
    const ALPHABET: &[u8; 64] = b"ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_";
    let encode_group = |group: &[u8]| {
        let bits = group.iter().zip([16, 8, 0]).fold(0, |bits, (byte, shift)| bits | usize::from(*byte) << shift);
        [18, 12, 6, 0].into_iter().take(group.len() + 1).map(move |shift| char::from(ALPHABET[bits >> shift & 63]))
    };
    bytes.chunks(3).flat_map(encode_group).collect()
}

/// Leaves `/` and `=` as they are, which keeps `set=network.loss=0.1` readable.
fn percent_encode(text: &str) -> String {
    let encode = |byte: u8| match byte.is_ascii_alphanumeric() || b"-_./=".contains(&byte) {
        true => char::from(byte).to_string(),
        false => format!("%{byte:02X}"),
    };
    text.bytes().map(encode).collect()
}

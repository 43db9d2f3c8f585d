//! The certificate as a JSON document, and the reading of certificates and proofs.

use super::results::Results;
use super::scenario::Scenario;
use crate::built_in::version;
use crate::files::hash::Hash;
use crate::files::protect_input;
use crate::loading::scenario_file::read_up_to;
use crate::terminal::{CliError, PathText, json_text};
use serde::de::{DeserializeOwned, Deserializer, IgnoredAny, MapAccess, Visitor};
use serde::{Deserialize, Serialize};
use std::fmt;
use std::path::Path;

/// The version of the formats of certificates, proofs and leaves.
pub(crate) const FORMAT: u32 = 1;
pub(crate) const DOCUMENT_BYTES_MAX: usize = 256 << 20;

/// Unknown fields are refused, because a reader could take them for verified.
#[derive(Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct Certificate {
    /// The version of the format.
    certificate: u32,
    pub(crate) version: Version,
    pub(crate) scenario: Scenario,
    pub(crate) seed: u64,
    pub(crate) results: Results,
    checksums: Checksums,
}

#[derive(PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct Version {
    pub(crate) quorate: String,
    commit: Option<String>,
}

/// These name the part that was edited, and reveal edits that leave the run as it was, such as that of a comment. A forger can
/// recompute them.
#[derive(Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
struct Checksums {
    version: Hash,
    scenario: Hash,
    seed: Hash,
    results: Hash,
}

impl Certificate {
    pub(crate) fn new(scenario: Scenario, seed: u64, results: Results) -> Certificate {
        let version = Version::current();
        let checksums = Checksums {
            version: Hash::of_json(&version),
            scenario: Hash::of_json(&scenario),
            seed: Hash::of_json(&seed),
            results: Hash::of_json(&results),
        };
        Certificate { certificate: FORMAT, version, scenario, seed, results, checksums }
    }

    /// The names of the parts that do not match their checksums.
    pub(crate) fn edited_parts(&self) -> Vec<&'static str> {
        let Checksums { version, scenario, seed, results } = self.checksums;
        let parts = [
            ("version", version == Hash::of_json(&self.version)),
            ("scenario", scenario == Hash::of_json(&self.scenario)),
            ("seed", seed == Hash::of_json(&self.seed)),
            ("results", results == Hash::of_json(&self.results)),
        ];
        parts.into_iter().filter(|(_, is_intact)| !is_intact).map(|(name, _)| name).collect()
    }
}

impl Version {
    pub(crate) fn current() -> Version {
        let commit = Some(version::commit().to_string()).filter(|commit| !commit.is_empty());
        Version { quorate: env!("CARGO_PKG_VERSION").to_string(), commit }
    }

    /// The version that wrote a report or a manifest.
    pub(crate) fn of_document(document: &serde_json::Value) -> Version {
        let text = |field: &str| document[field].as_str().map(String::from);
        Version { quorate: text("quorate").unwrap_or_default(), commit: text("commit") }
    }

    /// Builds without a commit may differ although their versions are equal.
    pub(crate) fn is_same_source(&self, other: &Version) -> bool {
        self == other && self.commit.is_some()
    }
}

impl fmt::Display for Version {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "quorate {} (commit {})", self.quorate, self.commit.as_deref().unwrap_or("unknown"))
    }
}

pub(crate) fn to_text(document: &impl Serialize) -> String {
    json_text(&serde_json::to_value(document).expect("all keys are strings"))
}

/// Reads a certificate or a proof. `kind` names the document and the field with its format, and `source` the command that writes it.
pub(crate) fn read<T: DeserializeOwned>(path: &Path, kind: &str, source: &str) -> Result<T, CliError> {
    protect_input(path)?;
    let bytes = read_up_to(path, DOCUMENT_BYTES_MAX).map_err(|error| CliError::io("read", path, &error))?;
    let invalid = |reason: String| CliError::Input(format!("{}: {reason}", path.to_text()));
    if bytes.len() > DOCUMENT_BYTES_MAX {
        return Err(invalid(format!("the file is larger than {} MiB, the limit for a {kind}", DOCUMENT_BYTES_MAX >> 20)));
    }
    let other_file = |reason: &dyn fmt::Display| invalid(format!("this is not a {kind} ({reason}); {source} writes one"));
    let bytes = quorate_check::decode::decode(&bytes).into_valid().map_err(|reason| other_file(&reason))?;
    let mut json = serde_json::Deserializer::from_slice(&bytes);
    let format = json.deserialize_map(FormatField(kind)).and_then(|format| json.end().map(|()| format));
    match format.map_err(|error| other_file(&error))? {
        None => Err(other_file(&format_args!("it has no number \"{kind}\""))),
        Some(format) if format != u64::from(FORMAT) => Err(invalid(format!(
            "this {kind} has format {format}, but {} reads only format {FORMAT}; use the version that wrote it",
            Version::current()
        ))),
        Some(_) => serde_json::from_slice(&bytes).map_err(|error| invalid(format!("the {kind} is malformed: {error}"))),
    }
}

/// Finds the number in one field of an object. A tree of the whole document would take twenty times the file's size.
struct FormatField<'k>(&'k str);

impl<'de> Visitor<'de> for FormatField<'_> {
    type Value = Option<u64>;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("an object")
    }

    fn visit_map<M: MapAccess<'de>>(self, mut fields: M) -> Result<Option<u64>, M::Error> {
        let mut format = None;
        while let Some(key) = fields.next_key::<String>()? {
            match key == self.0 {
                true => format = Some(fields.next_value()?),
                false => _ = fields.next_value::<IgnoredAny>()?,
            }
        }
        Ok(format)
    }
}

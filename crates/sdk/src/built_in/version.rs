//! The version of quorate and the commit it was built from.

use serde_json::Value;
use std::sync::LazyLock;

/// The commit of the source: empty if unknown, and with the suffix `-modified` if there were uncommitted changes.
pub(crate) fn commit() -> &'static str {
    Some(crate::built_in::bundle::get().commit).filter(|commit| !commit.is_empty()).unwrap_or(env!("QUORATE_COMMIT"))
}

/// Output of `--version`, after the name.
pub(crate) fn version_text() -> &'static str {
    static TEXT: LazyLock<String> = LazyLock::new(|| match commit() {
        "" => env!("CARGO_PKG_VERSION").to_string(),
        commit => format!("{} (commit {commit})", env!("CARGO_PKG_VERSION")),
    });
    &TEXT
}

/// The abbreviated commit, or the package version if the commit is unknown.
pub(crate) fn short_commit() -> String {
    let (digits, rest) = commit().split_at(commit().len().min(10));
    let modified = if rest.ends_with("-modified") { "-modified" } else { "" };
    if digits.is_empty() { env!("CARGO_PKG_VERSION").to_string() } else { format!("{digits}{modified}") }
}

/// Inserts the commit into a JSON document, after the `quorate` version field. An unknown commit is null.
pub(crate) fn with_commit(mut document: Value) -> Value {
    // Documents keep the order of their keys, so the commit can follow the version.
    if let Some(keys) = document.as_object_mut()
        && let Some(version_index) = keys.keys().position(|key| key == "quorate")
    {
        let commit = Some(commit()).filter(|commit| !commit.is_empty());
        keys.shift_insert(version_index + 1, "commit".to_string(), commit.into());
    }
    document
}

/// A version without its last number. Within a series, only corrections change runs.
pub(crate) fn series(version: &str) -> &str {
    version.rsplit_once('.').map_or(version, |(series, _)| series)
}

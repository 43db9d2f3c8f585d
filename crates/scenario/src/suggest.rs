//! Suggests the intended name for a mistyped one.

/// Returns the candidate with the smallest edit distance from `typed`, if that distance is small enough for a typo.
pub fn nearest<'a>(typed: &str, candidates: impl IntoIterator<Item = &'a str>) -> Option<&'a str> {
    // Edit distance takes quadratic time, and such a long input is not a typo of any name.
    if typed.len() > 64 {
        return None;
    }
    let typed = normalize(typed);
    let typed_length = typed.chars().count();
    let distance_max = |name: &str| (typed_length.max(name.chars().count()) / 3).max(1);
    // The difference in length is a lower bound on the distance, and rules out most candidates cheaply.
    let close_candidates =
        candidates.into_iter().filter(|name| name.chars().count().abs_diff(typed_length) <= distance_max(name));
    let distance = |name: &str| strsim::osa_distance(&typed, &normalize(name));
    let (best_distance, name) = close_candidates.map(|name| (distance(name), name)).min_by_key(|&(distance, _)| distance)?;
    (best_distance <= distance_max(name) && best_distance < typed_length).then_some(name)
}

/// Returns `; did you mean "x"?` for appending to an error message, or an empty string if no candidate is close.
pub fn did_you_mean<'a>(typed: &str, candidates: impl IntoIterator<Item = &'a str>) -> String {
    nearest(typed, candidates).map(|name| format!("; did you mean \"{name}\"?")).unwrap_or_default()
}

/// Lowercases the name and unifies word separators, so that comparisons ignore both.
fn normalize(name: &str) -> String {
    name.to_lowercase().replace(['_', '.', ' '], "-")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn nearest_finds_mistyped_names_only() {
        let names = ["fanout", "interval", "mode", "client-latency"];
        for (typed, expected) in [
            ("fanuot", Some("fanout")),
            ("FanOut", Some("fanout")),
            ("client_latency", Some("client-latency")),
            ("intervall", Some("interval")),
            ("mod", Some("mode")),
            ("x", None),
            ("", None),
            ("temperature", None),
        ] {
            assert_eq!(nearest(typed, names), expected, "{typed}");
        }
    }
}

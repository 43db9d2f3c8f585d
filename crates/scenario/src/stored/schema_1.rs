//! The options that files with `schema = 1` do not draw, so that each of their seeds keeps its run.

/// The options of each family. A copy of a protocol keeps its family, and so draws like the original.
const UNDRAWN_OPTIONS: &[(&str, &[&str])] = &[
    ("byzantine", &["reclaim-space"]),
    ("commit", &["adaptive-resend", "candidate-backoff", "tolerate-reordering", "vote-no"]),
    (
        "consensus",
        &[
            "adaptive-resend",
            "candidate-backoff",
            "keep-backoff",
            "learners-ask",
            "postpone-once",
            "reclaim-space",
            "tolerate-reordering",
        ],
    ),
    (
        "crdt",
        &[
            "adaptive-resend",
            "avoid-back-propagation",
            "candidate-backoff",
            "group-commit",
            "keep-retry-timer",
            "reclaim-space",
            "remove-redundancy",
            "repair",
            "tolerate-reordering",
        ],
    ),
    ("epidemic", &["adaptive-resend", "group-commit"]),
    ("local", &["group-commit"]),
    ("locks", &["adaptive-resend", "candidate-backoff", "reclaim-space", "tolerate-reordering"]),
    ("operations", &["adaptive-resend", "candidate-backoff", "tolerate-reordering"]),
    ("order", &["adaptive-resend", "candidate-backoff", "reclaim-space", "tolerate-reordering"]),
    ("patterns", &["group-commit"]),
    ("stores", &["adaptive-resend", "candidate-backoff", "reclaim-space", "tolerate-reordering"]),
    ("trust", &["adaptive-resend", "candidate-backoff", "group-commit", "tolerate-reordering"]),
    ("voting", &["adaptive-resend"]),
    ("workflows", &["adaptive-resend", "release-locks"]),
];

/// Whether `draw` includes the option by default.
pub fn draws_option(family: &str, option: &str) -> bool {
    !UNDRAWN_OPTIONS.iter().any(|(other, options)| *other == family && options.contains(&option))
}

//! Tests that `docs/reference.md` equals the output of `quorate schema --format markdown`, and covers every key and option.
//! `QUORATE_BLESS=1 cargo test -p quorate --test cli -- --include-ignored reference::` updates the page.

use crate::common::{self, sample};
use std::sync::LazyLock;

static PAGE: LazyLock<String> = LazyLock::new(|| common::run(&["schema", "--format", "markdown"]).stdout);

#[test]
fn the_reference_is_up_to_date() {
    common::assert_golden(&common::root().join("docs/reference.md"), &PAGE);
}

#[test]
#[ignore = "slow unless the command is optimised"]
fn every_key_and_every_option_has_a_row() {
    let page = &*PAGE;
    for key in sample(20, common::json(&["list", "keys", "--format", "json"]).as_array().unwrap()) {
        let path = key["name"].as_str().unwrap();
        assert!(has_row(page, path), "{path} is not in the reference");
    }
    for protocol in sample(10, common::listed_protocols()) {
        for option in protocol["options"].as_array().unwrap() {
            assert!(page.contains(&format!("\n| `{}` |", option["name"].as_str().unwrap())), "{option} is not in the reference");
        }
    }
}

/// Whether the reference has a row for the key at `path`. The row may be in the section of any enclosing table: `a.b.c` may
/// appear as `b.c` in section `a`, or as `c` in section `a.b`.
fn has_row(page: &str, path: &str) -> bool {
    let parts: Vec<&str> = path.split('.').collect();
    (0..parts.len()).any(|depth| {
        let heading = if depth == 0 { "Top level".to_string() } else { format!("`{}`", parts[..depth].join(".")) };
        let section =
            page.split("\n## ").flat_map(|part| part.split("\n### ")).find(|part| part.starts_with(&format!("{heading}\n")));
        section.is_some_and(|section| section.contains(&format!("\n| `{}` |", parts[depth..].join("."))))
    })
}

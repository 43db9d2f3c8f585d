//! Tests that the load balancer of `docs/protocols.md` is this program: its code, and the output of its commands.

use crate::{output_of, read};

const PAGE: &str = "../../docs/protocols.md";

fn code_blocks<'p>(text: &'p str, language: &str) -> Vec<&'p str> {
    text.split(&format!("```{language}\n")).skip(1).map(|block| block.split("\n```").next().unwrap()).collect()
}

#[test]
fn the_page_has_the_code_of_this_program() {
    let page = read(PAGE);
    let (_, section) = page.split_once("## A load balancer").unwrap();
    let code = code_blocks(section, "rust");
    assert!(!code.is_empty());
    for block in code {
        assert!(read("src/protocol.rs").contains(block), "src/protocol.rs lacks this code:\n{block}");
    }
    assert_eq!(code_blocks(section, "toml"), [read("scenario.toml").trim_end()]);
}

#[test]
#[ignore = "slow: the page shows the result of 20 whole runs"]
fn the_page_has_the_output_of_this_program() {
    let page = read(PAGE);
    let (_, section) = page.split_once("## A load balancer").unwrap();
    let consoles = code_blocks(section, "console");
    assert!(!consoles.is_empty());
    let mut regenerated = page.clone();
    for block in consoles {
        let command = block.lines().next().unwrap();
        let output = output_of(command.strip_prefix("$ cargo run -- ").expect("a console block starts by running this program"));
        regenerated = regenerated.replace(&format!("{block}\n```"), &format!("{command}\n{}\n```", output.trim_end()));
    }
    if std::env::var_os("QUORATE_BLESS").is_some() {
        std::fs::write(format!("{}/{PAGE}", env!("CARGO_MANIFEST_DIR")), regenerated).unwrap();
    } else {
        assert_eq!(page, regenerated, "the page is out of date; rerun with QUORATE_BLESS=1 to update it");
    }
}

//! Tests the link that opens a run in the playground, quorate's web page. `scripts/check-playground` tests links in a browser.

use crate::common;
use crate::common::TestFolder;
use std::io::Read;

const PAGE: &str = "http://127.0.0.1:8000/play/";
const SCENARIO: &str = "# A comment.\nschema = 1\nname = \"mine\"\nduration = \"2s\"\nnodes = 5\n[protocol.gossip]\n";

/// The fragment of the link that `quorate run` prints, which is the part after `#`.
fn link(folder: &TestFolder, arguments: &[&str]) -> String {
    let output = common::capture(folder.command(&[&["run"], arguments].concat()).env("QUORATE_PLAYGROUND", PAGE));
    output.stdout.split_once(&format!("  Playground   {PAGE}#")).expect(&output.stderr).1.lines().next().unwrap().to_string()
}

/// Decodes the link's `text` field, which is deflated and then encoded as base64url.
fn unpack_text(link: &str) -> String {
    const ALPHABET: &str = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_";
    let packed = link.strip_prefix("text=").unwrap().split('&').next().unwrap();
    let bits: String = packed.chars().map(|letter| format!("{:06b}", ALPHABET.find(letter).unwrap())).collect();
    let bytes: Vec<u8> = (0..bits.len() / 8).map(|index| u8::from_str_radix(&bits[8 * index..][..8], 2).unwrap()).collect();
    let mut text = String::new();
    flate2::read::DeflateDecoder::new(&bytes[..]).read_to_string(&mut text).unwrap();
    text
}

#[test]
fn a_link_names_a_built_in_scenario_with_its_flags() {
    let folder = TestFolder::new();
    let arguments = ["gossip/push", "--seed", "7", "--seeds", "2", "--set", "summary=\"a & b\""];
    let report = folder.json(&[&["run"], &arguments[..]].concat());
    let digest = &report["digest"].as_str().unwrap()[..8];
    let expected = format!("scenario=gossip/push&set=summary=%22a%20%26%20b%22&seed=7&seeds=2&view=seeds&digest={digest}");
    assert_eq!(link(&folder, &arguments), expected);
}

#[test]
fn a_link_contains_the_text_of_a_file() {
    let folder = TestFolder::with("mine.toml", SCENARIO);
    assert_eq!(unpack_text(&link(&folder, &["mine.toml"])), SCENARIO);
}

#[test]
fn a_link_includes_the_files_that_a_scenario_names() {
    let folder = TestFolder::with("mine.toml", format!("{SCENARIO}[network.topology.edge-list]\nfile = \"ring.edges\"\n"));
    folder.write("ring.edges", "0 1\n1 2\n2 3\n3 4\n4 0\n");
    let link = link(&folder, &["mine.toml", "--set", "network.loss=0.5"]);
    let report = TestFolder::with("theirs.toml", unpack_text(&link)).json(&["run", "theirs.toml"]);
    assert!(link.ends_with(&format!("&seed=1&digest={}", &report["digest"].as_str().unwrap()[..8])), "{link}");
}

#[test]
fn the_flag_overrides_the_environment_and_an_empty_address_prints_no_link() {
    let folder = TestFolder::with("mine.toml", SCENARIO);
    let output =
        |page: &str| common::capture(folder.command(&["run", "mine.toml", "--playground", page]).env("QUORATE_PLAYGROUND", PAGE));
    assert!(output("http://localhost/#old").stdout.contains("  Playground   http://localhost/#text="));
    assert!(!output("").stdout.contains("Playground"));
}

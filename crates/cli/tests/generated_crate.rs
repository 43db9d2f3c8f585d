//! Tests how `quorate new --crate` names the source of quorate. All repositories are local, and no other URL is contacted.

#[path = "../../builtin/working_tree.rs"]
mod working_tree;

use crate::common::{TestFolder, check, with_slashes};
use std::path::Path;
use std::process::Command;
use working_tree::{WorkingTree, cargo_url};

#[test]
fn a_local_source_is_announced_in_the_manifest_and_on_standard_error() {
    let folder = TestFolder::new();
    let output = folder.run(&["new", "mine", "--crate"]);
    check(&output, 0, &[]);
    let text = folder.read("mine/Cargo.toml");
    let manifest: toml::Table = toml::from_str(&text).unwrap();
    let key = |name: &str| manifest["dependencies"]["quorate"].get(name).and_then(toml::Value::as_str);
    assert!(key("path").is_some() || key("git").is_some() && key("rev").is_some_and(|commit| commit.len() >= 40), "{text}");
    let is_local = key("git").is_none_or(|url| url.starts_with("file:"));
    assert_eq!([&text, &output.stderr].map(|text| text.contains("is a local path")), [is_local; 2], "{text}{}", output.stderr);
}

#[test]
fn the_repository_is_a_remote_that_has_the_commit() {
    let folder = TestFolder::with("tree/crates/file", "1");
    let git = |arguments: &[&str]| {
        let settings = ["-c", "user.name=test", "-c", "user.email=test@example.org", "-c", "commit.gpgsign=false"];
        let output = Command::new("git").current_dir(folder.path("tree")).args(settings).args(arguments).output();
        let output = output.expect("this test needs git");
        assert!(output.status.success(), "git {arguments:?}: {}", String::from_utf8_lossy(&output.stderr));
    };
    git(&["init"]);
    git(&["add", "."]);
    git(&["commit", "-m", "first"]);
    for remote in ["origin", "fork"] {
        git(&["init", "--bare", &format!("../{remote}")]);
        git(&["remote", "add", remote, &format!("../{remote}")]);
    }
    let url = |remote: &str| {
        let path = with_slashes(&dunce::canonicalize(folder.path(remote)).unwrap());
        Some(format!("file:///{}", path.trim_start_matches('/').replace(' ', "%20")))
    };
    assert!(WorkingTree::at(&folder.path("tree/crates")).is_none());
    let tree = WorkingTree::at(&folder.path("tree")).unwrap();
    assert_eq!(tree.repository(), None);
    git(&["push", "fork", "HEAD:refs/heads/work"]);
    assert_eq!(tree.repository(), url("fork"));
    git(&["push", "origin", "HEAD:refs/heads/work"]);
    assert_eq!(tree.repository(), url("origin"));
    assert!(tree.watched_paths().iter().any(|path| path.ends_with("refs/remotes")));

    let commit = tree.commit().unwrap();
    folder.write("tree/crates/file", "2");
    assert_eq!(tree.commit(), Some(commit + "-modified"));
    git(&["commit", "-am", "second"]);
    assert_eq!(tree.repository(), None);
}

#[test]
fn urls_lose_their_credentials() {
    for (address, expected) in [
        ("https://example.org/a/b.git", Some("https://example.org/a/b.git")),
        ("https://name:secret@example.org:8443/a/b", Some("https://example.org:8443/a/b")),
        ("https://secret@example.org/a", Some("https://example.org/a")),
        ("https://name:sec@ret@example.org/a?token=secret#x", Some("https://example.org/a")),
        ("https://name:sec/ret@example.org/a", None),
        ("https://example.org?token=sec/ret", None),
        ("git@example.org:a/b.git", Some("ssh://git@example.org/a/b.git")),
        ("name@example.org:/srv/b", Some("ssh://example.org/srv/b")),
        ("ssh://git:secret@example.org/a", Some("ssh://example.org/a")),
        ("helper::secret/a", None),
        ("helper::https://secret@example.org/a", None),
        ("no/such/folder", None),
    ] {
        assert_eq!(cargo_url(address, Path::new("")).as_deref(), expected, "{address}");
    }
    let folder = TestFolder::with("git/db/quorate-0123/HEAD", "");
    assert_eq!(cargo_url("git/db/quorate-0123", &folder.path("")), None);
}

//! Chooses the source of quorate that a generated crate depends on, so that the crate builds on other machines if it can.

/// Where the source of this program came from.
#[derive(Clone, Copy)]
pub(super) struct Origin<'a> {
    pub(super) version: &'a str,
    pub(super) is_from_registry: bool,
    /// Empty if unknown. Ends in `-modified` if the source differed from the commit.
    pub(super) commit: &'a str,
    /// The URL of a repository that has the commit, or empty.
    pub(super) repository: &'a str,
    /// The folder of this crate, unless it is gone or in a cache of cargo.
    pub(super) folder: Option<&'a str>,
}

pub(super) struct Dependency {
    /// The keys of `Cargo.toml` that name the source.
    pub(super) source: String,
    /// Lines that say what is wrong with the source and what to write instead. Empty if any machine gets this program's source.
    pub(super) warning: Vec<String>,
}

impl Origin<'_> {
    pub(super) fn pinned_source(self) -> String {
        let version = format!("version = \"={}\"", self.version);
        let is_release = self.is_from_registry || self.repository.is_empty() && self.folder.is_none();
        if is_release { version } else { format!("{version}, {}", self.dependency().source) }
    }

    pub(super) fn dependency(self) -> Dependency {
        let commit = self.commit.trim_end_matches("-modified");
        let (is_modified, has_repository) = (commit != self.commit, !self.repository.is_empty());
        let version = format!("version = {}", quoted(self.version));
        let git = |url: &str, commit: &str| format!("git = {}, rev = {}", quoted(url), quoted(commit));
        let better_git = git(
            if has_repository { self.repository } else { "URL" },
            if is_modified || commit.is_empty() { "COMMIT" } else { commit },
        );
        let (source, warning): (String, &[&str]) = match self.folder {
            _ if self.is_from_registry => (version, &[]),
            _ if has_repository && !is_modified && self.repository.starts_with("file:") => (
                git(self.repository, commit),
                &[
                    "The repository of quorate is a local path, so the crate builds only on this machine.",
                    "To build it elsewhere, replace the file: URL by that of a repository with the same commit.",
                ],
            ),
            _ if has_repository && !is_modified => (git(self.repository, commit), &[]),
            Some(folder) => (
                format!("path = {}", quoted(folder)),
                &[
                    "The dependency quorate is a local path, so the crate builds only on this machine.",
                    match (is_modified, commit) {
                        (true, _) => "The source of quorate had uncommitted changes. Commit and push them.",
                        (false, "") => "The commit of this source is unknown. Put the source into a git repository.",
                        (false, _) => "No remote repository was known to have the commit of this source. Push it to one.",
                    },
                    "Then replace `path = …` by:",
                    &format!("  {better_git}"),
                ],
            ),
            None if has_repository => (
                git(self.repository, commit),
                &["This revision lacks the uncommitted changes with which quorate was built, and their folder is gone."],
            ),
            None => (
                version,
                &[
                    "The source from which quorate was built is unknown or gone, so the dependency names the release instead.",
                    "To use the same source, replace `version = …` by:",
                    &format!("  {better_git}"),
                ],
            ),
        };
        Dependency { source, warning: warning.iter().map(|line| line.to_string()).collect() }
    }
}

/// Formats a TOML string. JSON's escapes are also valid in TOML.
fn quoted(text: &str) -> String {
    serde_json::Value::from(text).to_string()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_origin_gets_the_most_portable_source() {
        let (url, folder) = ("https://example.org/q", Some("/q/sdk"));
        let pushed = Origin { version: "1.2.3", is_from_registry: false, commit: "abc", repository: url, folder };
        let (git, path, version) =
            (r#"git = "https://example.org/q", rev = "abc""#, r#"path = "/q/sdk""#, r#"version = "1.2.3""#);
        for (origin, source, advice) in [
            (pushed, git, ""),
            (Origin { folder: None, ..pushed }, git, ""),
            (Origin { is_from_registry: true, repository: "", folder: None, ..pushed }, version, ""),
            (Origin { repository: "file:///q", ..pushed }, r#"git = "file:///q", rev = "abc""#, "only on this machine"),
            (Origin { repository: "", ..pushed }, path, r#"git = "URL", rev = "abc""#),
            (Origin { repository: "", commit: "", ..pushed }, path, r#"git = "URL", rev = "COMMIT""#),
            (Origin { commit: "abc-modified", ..pushed }, path, r#"git = "https://example.org/q", rev = "COMMIT""#),
            (Origin { commit: "abc-modified", folder: None, ..pushed }, git, "lacks the uncommitted changes"),
            (Origin { repository: "", folder: None, ..pushed }, version, r#"git = "URL", rev = "abc""#),
        ] {
            let dependency = origin.dependency();
            let warning = dependency.warning.join("\n");
            assert_eq!(dependency.source, source);
            assert!(warning.contains(advice) && warning.is_empty() == advice.is_empty(), "{source}: {warning}");
        }
    }
}

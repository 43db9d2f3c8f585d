//! Asks git about the working tree that is being built. This is a module of the build script.

use std::path::{Path, PathBuf};
use std::process::Command;

pub(crate) struct WorkingTree {
    top: PathBuf,
}

impl WorkingTree {
    /// Returns `None` unless `top` is the top of a working tree. If the source was copied into another repository, the commit of
    /// that repository says nothing about it.
    pub(crate) fn at(top: &Path) -> Option<WorkingTree> {
        let tree = WorkingTree { top: dunce::canonicalize(top).ok()? };
        (dunce::canonicalize(tree.git(&["rev-parse", "--show-toplevel"])?).ok()? == tree.top).then_some(tree)
    }

    /// The files and folders on which the answers depend. Cargo runs the script at every build if a watched file does not exist.
    pub(crate) fn watched_paths(&self) -> Vec<PathBuf> {
        let of_git =
            ["logs/HEAD", "refs/remotes", "config"].into_iter().filter_map(|name| self.git(&["rev-parse", "--git-path", name]));
        let paths = of_git.chain(["crates", "Cargo.lock"].map(String::from));
        paths.map(|path| self.top.join(path)).filter(|path| path.exists()).collect()
    }

    /// The commit. It ends in `-modified` if files differ from it.
    pub(crate) fn commit(&self) -> Option<String> {
        let suffix = if self.git(&["status", "--porcelain", "--untracked-files=no"])?.is_empty() { "" } else { "-modified" };
        Some(self.git(&["rev-parse", "HEAD"])? + suffix)
    }

    /// The URL of a remote that had the commit at the last fetch or push. Prefers remotes on other machines, and then `origin`.
    pub(crate) fn repository(&self) -> Option<String> {
        let has_commit = |remote: &&str| {
            let branches = self.git(&["for-each-ref", "--count=1", "--contains", "HEAD", &format!("refs/remotes/{remote}/")]);
            branches.is_some_and(|branches| !branches.is_empty())
        };
        let with_url = |remote| Some((cargo_url(&self.git(&["remote", "get-url", "--", remote])?, &self.top)?, remote));
        let remotes = self.git(&["remote"])?;
        let candidates = remotes.lines().filter(has_commit).filter_map(with_url);
        candidates.min_by_key(|(url, remote)| (url.starts_with("file:"), *remote != "origin")).map(|(url, _)| url)
    }

    fn git(&self, arguments: &[&str]) -> Option<String> {
        let output = Command::new("git").arg("-C").arg(&self.top).args(arguments).output().ok()?;
        String::from_utf8(output.stdout).ok().filter(|_| output.status.success()).map(|text| text.trim().to_string())
    }
}

/// Converts the address of a remote to a URL that cargo accepts, without user, password and query. Returns `None` if that is not
/// possible. A relative path starts at `top`.
pub(crate) fn cargo_url(address: &str, top: &Path) -> Option<String> {
    let (scheme, rest) = match (address.split_once("://"), address.split_once(':')) {
        (Some(("file", path)), _) => return file_url(Path::new(path)),
        (Some((scheme @ ("https" | "http" | "ssh" | "git"), rest)), _) => (scheme, rest.to_string()),
        // `TRANSPORT::ADDRESS` needs a helper of git.
        (Some(_), _) => return None,
        (None, Some((_, path))) if path.starts_with(':') => return None,
        // `git@host:path`. A single letter is a drive of Windows.
        (None, Some((host, path))) if host.len() > 1 && !host.contains('/') => {
            ("ssh", format!("{host}/{}", path.trim_start_matches('/')))
        }
        (None, _) => return file_url(&top.join(address)),
    };
    let (authority, path) = rest.split_once('/')?;
    let (user, host) = authority.rsplit_once('@').unwrap_or(("", authority));
    // All users of a hosting service log in as `git`.
    let user = if scheme == "ssh" && user == "git" { "git@" } else { "" };
    // A password with a slash would reach into the path.
    let is_safe = !path.contains('@') && !host.contains(['?', '#']);
    is_safe.then(|| format!("{scheme}://{user}{host}/{}", path.split(['?', '#']).next().unwrap_or_default()))
}

fn file_url(path: &Path) -> Option<String> {
    let path = path.canonicalize().ok()?.to_str()?.trim_start_matches(r"\\?\").replace('\\', "/");
    let is_cache_of_cargo = path.contains("/git/db/") || path.contains("/git/checkouts/");
    let escaped = path.replace('%', "%25").replace(' ', "%20").replace('#', "%23").replace('?', "%3F");
    (!is_cache_of_cargo).then(|| format!("file:///{}", escaped.trim_start_matches('/')))
}

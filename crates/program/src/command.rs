//! Turns the option `command` into absolute paths and an environment that does not depend on the user's terminal.

use crate::platform::PLATFORM;
use quorate_engine::collections::{ChunkMap, ChunkSet};
use std::ffi::OsString;
use std::fs::File;
use std::io::Read;
use std::path::{Path, PathBuf, absolute};
use std::sync::{Mutex, PoisonError};

pub(crate) struct Command {
    pub(crate) program: PathBuf,
    pub(crate) arguments: Vec<OsString>,
    pub(crate) environment: Vec<(OsString, OsString)>,
}

/// Runtimes need these to find their libraries. A name that ends in `_` is a prefix.
#[rustfmt::skip]
const PASSED_VARIABLES: &[&str] = &[
    "PATH", "HOME", "LD_LIBRARY_PATH", "DYLD_", "SYSTEMROOT", "PYTHONPATH", "PYTHONHOME", "PYTHONUNBUFFERED", "VIRTUAL_ENV", "PYENV_",
    "NODE_PATH", "NODE_OPTIONS", "JAVA_HOME", "CLASSPATH", "GEM_HOME", "GEM_PATH", "RUBYLIB", "RBENV_", "ASDF_", "DOTNET_ROOT",
];

/// Runtimes on Windows also need these, for example to find the user's packages.
const PASSED_ON_WINDOWS: &[&str] = &["USERPROFILE", "APPDATA", "LOCALAPPDATA", "SYSTEMDRIVE", "WINDIR", "COMSPEC", "PATHEXT"];

/// These differ between two terminals, and occur in almost every program by chance.
const SESSION_VARIABLES: &[&str] = &[
    "PWD",
    "OLDPWD",
    "SHLVL",
    "SHELL",
    "TERM",
    "COLORTERM",
    "COLUMNS",
    "LINES",
    "USER",
    "LOGNAME",
    "DISPLAY",
    "HOSTNAME",
    "LC_",
];

/// Python would otherwise write caches in one run and read them in the next. Temporary files belong in the node's own folder.
pub(crate) const FIXED_VARIABLES: [(&str, &str); 4] =
    [("LANG", "C.UTF-8"), ("TZ", "UTC"), ("TMPDIR", "."), ("PYTHONDONTWRITEBYTECODE", "1")];

/// Windows ignores `TMPDIR` and `LANG`.
const FIXED_ON_WINDOWS: [(&str, &str); 3] = [("TMP", "."), ("TEMP", "."), ("PYTHONUTF8", "1")];

const CLASS_PATH_FLAGS: [&str; 3] = ["-cp", "-classpath", "--class-path"];

/// As arguments, these would keep the rest of the line from running.
pub(crate) const SHELL_OPERATORS: [&str; 3] = ["&&", "||", "|"];

const SHELL: &str = "/bin/sh";
const OTHER_LANGUAGES: [&str; 14] = ["py", "js", "mjs", "ts", "rb", "pl", "php", "lua", "clj", "exs", "go", "rs", "c", "java"];

/// Larger files are not searched for the names of variables.
const SEARCHED_BYTES_MAX: u64 = 64 << 20;

impl Command {
    /// `words` must not be empty. `own_files` are the files and folders of which the node has a copy.
    pub(crate) fn resolve(words: &[String], folder: &str, variables: &[String], own_files: &[String]) -> Result<Command, String> {
        let program = locate(&words[0], Path::new(folder))?;
        let existing = |word: &String| Some(Path::new(folder).join(word)).filter(|path| !word.is_empty() && path.exists());
        // A bare word that happens to name a folder, such as `.` or `data`, more likely means one of the node's own.
        let to_argument = |pair: &[String]| {
            let is_meant = |path: &PathBuf| {
                path.is_file() || PLATFORM.has_separator(&pair[1]) || CLASS_PATH_FLAGS.contains(&pair[0].as_str())
            };
            existing(&pair[1])
                .filter(is_meant)
                .filter(|_| !own_files.iter().any(|file| Path::new(pair[1].trim_start_matches("./")).starts_with(file)))
                .and_then(|path| absolute(path).ok())
                .map_or_else(|| (&pair[1]).into(), OsString::from)
        };
        let mut files: Vec<PathBuf> = words.iter().filter_map(existing).collect();
        if cfg!(windows) {
            files.extend(existing(&format!("{}.exe", words[0])));
        }
        let environment = environment(files, variables);
        let arguments = words.windows(2).map(to_argument);
        Ok(match is_bare_shell_script(&program) {
            true => {
                Command { program: SHELL.into(), arguments: [program.into()].into_iter().chain(arguments).collect(), environment }
            }
            false => Command { program, arguments: arguments.collect(), environment },
        })
    }

    /// Like [`Command::resolve`], and also passes on the variables whose names occur in `files`.
    pub(crate) fn resolve_with(
        words: &[String],
        folder: &str,
        variables: &[String],
        mut files: Vec<PathBuf>,
    ) -> Result<Command, String> {
        files.extend(words.iter().map(|word| Path::new(folder).join(word)));
        Ok(Command { environment: environment(files, variables), ..Command::resolve(words, folder, variables, &[])? })
    }
}

/// Whether the file is text without a `#!` line. The kernel refuses it, and then `execvp` and Java run it with the shell.
/// A script in another language gets an error instead, which helps more than those of the shell.
fn is_bare_shell_script(path: &Path) -> bool {
    const START_SIZE: u64 = 256;
    let mut start = Vec::new();
    let is_other = path.extension().is_some_and(|extension| OTHER_LANGUAGES.iter().any(|other| extension == *other));
    let is_read = cfg!(unix) && File::open(path).and_then(|file| file.take(START_SIZE).read_to_end(&mut start)).is_ok();
    is_read && !is_other && !start.starts_with(b"#!") && !start.contains(&0)
}

/// Finds a program in `folder` or, if its name has no slash, on the `PATH`.
///
/// # Errors
/// Says what is wrong and what to do.
pub fn locate(name: &str, folder: &Path) -> Result<PathBuf, String> {
    let local: PathBuf = folder.join(name).components().collect();
    let installed = search_folders().into_iter().filter(|_| !PLATFORM.has_separator(name));
    let folders: Vec<PathBuf> = [folder.to_path_buf()].into_iter().chain(installed).collect();
    let files = PLATFORM.program_files(name, &folders);
    let shown = local.strip_prefix(".").unwrap_or(&local).display();
    match files.iter().map(|file| file.components().collect::<PathBuf>()).find(|path| is_executable(path)) {
        Some(path) => absolute(&path).map_err(|error| format!("cannot find {name}: {error}")),
        None if local.is_dir() => Err(format!("{shown} is a folder; name the program in it")),
        None if local.exists() => {
            Err(format!("{shown} is not executable; run chmod +x on it, or name its interpreter before it"))
        }
        None if PLATFORM.has_separator(name) => {
            Err(format!("there is no file {shown}; build the program first, or correct its path"))
        }
        None => Err(format!("there is no file {shown}, and no program {name:?} on the PATH")),
    }
}

/// The absolute folders on the `PATH`.
pub(crate) fn search_folders() -> Vec<PathBuf> {
    std::env::split_paths(&std::env::var_os("PATH").unwrap_or_default()).filter(|folder| folder.is_absolute()).collect()
}

pub(crate) fn is_executable(path: &Path) -> bool {
    #[cfg(unix)]
    let has_permission = |metadata: &std::fs::Metadata| std::os::unix::fs::MetadataExt::mode(metadata) & 0o111 != 0;
    #[cfg(not(unix))]
    let has_permission = |_: &std::fs::Metadata| true;
    path.metadata().is_ok_and(|metadata| metadata.is_file() && has_permission(&metadata))
}

fn environment(files: Vec<PathBuf>, variables: &[String]) -> Vec<(OsString, OsString)> {
    let mentioned = mentioned_variables(files);
    let is_passed = |name: &str| {
        PLATFORM.is_among(name, PASSED_VARIABLES)
            || cfg!(windows) && PLATFORM.is_among(name, PASSED_ON_WINDOWS)
            || mentioned.contains(name)
    };
    let mut environment: ChunkMap<OsString, OsString> = std::env::vars_os()
        .filter(|(name, _)| name.to_str().is_some_and(is_passed))
        .map(|(name, value)| (PLATFORM.variable_key(name), value))
        .collect();
    environment.extend(FIXED_VARIABLES.map(|(name, value)| (name.into(), value.into())));
    if cfg!(windows) {
        environment.extend(FIXED_ON_WINDOWS.map(|(name, value)| (name.into(), value.into())));
    }
    environment.extend(variables.iter().filter_map(|entry| match entry.split_once('=') {
        Some((name, value)) => Some((PLATFORM.variable_key(name), value.into())),
        None => Some((PLATFORM.variable_key(entry), std::env::var_os(entry)?)),
    }));
    environment.into_iter().collect()
}

/// The variables of this process whose names occur in the files. Many programs take their settings that way, and would otherwise
/// fall back to their defaults unnoticed.
fn mentioned_variables(files: Vec<PathBuf>) -> ChunkSet<String> {
    static BY_FILES: Mutex<ChunkMap<Vec<PathBuf>, ChunkSet<String>>> = Mutex::new(ChunkMap::new());
    let search = |files: &Vec<PathBuf>| {
        let is_small = |path: &&PathBuf| path.metadata().is_ok_and(|file| file.is_file() && file.len() <= SEARCHED_BYTES_MAX);
        let contents: Vec<Vec<u8>> = files.iter().filter(is_small).filter_map(|path| std::fs::read(path).ok()).collect();
        let occurs = |name: &String| contents.iter().any(|bytes| memchr::memmem::find(bytes, name.as_bytes()).is_some());
        let names = std::env::vars_os().filter_map(|(name, _)| name.into_string().ok());
        names.filter(|name| name.len() > 2 && !PLATFORM.is_among(name, SESSION_VARIABLES)).filter(occurs).collect()
    };
    BY_FILES.lock().unwrap_or_else(PoisonError::into_inner).entry(files).or_insert_with_key(search).clone()
}

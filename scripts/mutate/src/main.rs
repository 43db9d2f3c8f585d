//! Puts mutants into Rust files, all into one copy: `MUTANT=N` in the environment chooses the one that acts. Prints a line of JSON for
//! each. `scripts/mutants` makes the copy, builds it and judges each mutant.
//!
//! usage: mutate FOLDER [--without N,N…] FILE…
//! Files are those of crates in FOLDER, such as `harness/src/blocks/journal.rs`. Each of these crates gets a module `mutant`.

mod rewrite;
mod sites;

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};
use std::process::ExitCode;

/// The module that the copy calls at each place that can be mutated. It appends the number of each mutant that a run reaches to the
/// file `MUTANT_REACHED`: a mutant cannot change a run that does not reach it.
const CHOICE: &str = r#"//! Which mutant acts.
#![allow(missing_docs, clippy::all, reason = "generated")]
use std::io::Write;
use std::sync::atomic::{AtomicU8, Ordering};

const UNREACHED: u8 = 0;
const INACTIVE: u8 = 1;
const ACTIVE: u8 = 2;
static STATES: [AtomicU8; 1 << 16] = [const { AtomicU8::new(UNREACHED) }; 1 << 16];

#[inline]
pub(crate) fn is(number: u16) -> bool {
    STATES[usize::from(number)].load(Ordering::Relaxed) != INACTIVE && is_chosen(number)
}

#[cold]
#[inline(never)]
fn is_chosen(number: u16) -> bool {
    let state = &STATES[usize::from(number)];
    if state.load(Ordering::Relaxed) == UNREACHED {
        if let Ok(path) = std::env::var("MUTANT_REACHED") {
            let mut file = std::fs::File::options().create(true).append(true).open(path).expect("MUTANT_REACHED is writable");
            file.write_all(format!("{number}\n").as_bytes()).expect("MUTANT_REACHED is writable");
        }
        let is_chosen = std::env::var("MUTANT").is_ok_and(|chosen| chosen == number.to_string());
        state.store(if is_chosen { ACTIVE } else { INACTIVE }, Ordering::Relaxed);
    }
    state.load(Ordering::Relaxed) == ACTIVE
}
"#;

fn main() -> ExitCode {
    match run(std::env::args().skip(1).collect()) {
        Ok(()) => ExitCode::SUCCESS,
        Err(why) => {
            eprintln!("mutate: {why}");
            ExitCode::from(2)
        }
    }
}

fn run(arguments: Vec<String>) -> Result<(), String> {
    let mut arguments = arguments.into_iter().peekable();
    let root = PathBuf::from(arguments.next().ok_or("name the folder of the crates whose files to mutate")?);
    let mut without = Vec::new();
    if arguments.next_if(|word| word == "--without").is_some() {
        let list = arguments.next().ok_or("--without needs numbers, such as 3,14")?;
        for number in list.split(',').filter(|number| !number.is_empty()) {
            without.push(number.parse::<u32>().map_err(|_| format!("--without: `{number}` is no number"))?);
        }
    }
    let mut next = 0;
    let mut crates = BTreeSet::new();
    for file in arguments {
        let path = root.join(&file);
        crates.insert(file.split("/src/").next().unwrap_or_default().to_string());
        let text = read(&path)?;
        let tree = syn::parse_file(&text).map_err(|error| format!("{}: {error}", path.display()))?;
        let mut sites = sites::find(&text, &tree);
        for mutant in sites.iter_mut().flat_map(|site| &mut site.mutants) {
            mutant.number = next;
            next += 1;
        }
        for site in &mut sites {
            site.mutants.retain(|mutant| !without.contains(&mutant.number));
        }
        sites.retain(|site| !site.mutants.is_empty());
        for site in &sites {
            for mutant in &site.mutants {
                let line = |at: usize| text[..at].matches('\n').count() + 1;
                println!(
                    "{}",
                    serde_json::json!({
                        "number": mutant.number, "file": file, "line": line(site.range.start), "last_line": line(site.range.end),
                        "function": site.function, "kind": mutant.kind, "before": sites::flat(&text[site.range.clone()]),
                        "after": mutant.after,
                    })
                );
            }
        }
        write(&path, &rewrite::rewrite(&text, sites))?;
    }
    for name in crates {
        let sources = root.join(name).join("src");
        write(&sources.join("mutant.rs"), CHOICE)?;
        let library = sources.join("lib.rs");
        let text = read(&library)?;
        if !text.contains("mod mutant;") {
            write(&library, &format!("{text}\nmod mutant;\n"))?;
        }
    }
    Ok(())
}

fn read(path: &Path) -> Result<String, String> {
    std::fs::read_to_string(path).map_err(|error| format!("cannot read {}: {error}", path.display()))
}

fn write(path: &Path, text: &str) -> Result<(), String> {
    std::fs::write(path, text).map_err(|error| format!("cannot write {}: {error}", path.display()))
}

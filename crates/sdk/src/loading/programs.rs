//! What every command must do for a scenario whose nodes are real programs: ask for permission, find the program's files, and fall
//! back to real time.

use super::links::first_plain_link;
use super::unpack::unpack;
use crate::built_in::library;
use crate::files::protect_input;
use crate::terminal::{CliError, PathText, warn_once};
use quorate_harness::hosted::{COMMAND, FOLDER, REAL_TIME};
use quorate_harness::options::OptionValue;
use quorate_harness::registry::Registry;
use quorate_program::{INSTALL, PROTOCOLS, check_supervisor, files_of_nodes, files_of_tests, locate, set_unpacked_folder};
use quorate_scenario::plan::Plan;
use std::path::{Component, Path, PathBuf};

/// What a command may do with programs.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Permission {
    Missing,
    /// The command runs no scenario, so it needs neither permission nor the program.
    Unneeded,
    Granted,
}

impl Permission {
    /// The flag that suggested commands need, if this command had it.
    pub(crate) fn flag(self) -> Option<String> {
        (self == Permission::Granted).then(|| "--allow-programs".to_string())
    }
}

/// Adds the protocol `program`, unless the user has a protocol of that name.
pub(crate) fn register(registry: Registry) -> Registry {
    if registry.find(PROTOCOLS[0].name).is_some() { registry } else { registry.and(&PROTOCOLS) }
}

/// Makes the plan's `folder` relative to the working directory instead of `base`, if the command runs the plan.
pub(crate) fn move_folder(plan: &mut Plan, base: &Path, permission: Permission) {
    if permission != Permission::Unneeded {
        let folder = library::join(base, &plan.options.text(FOLDER));
        let folder: PathBuf = folder.components().filter(|part| *part != Component::CurDir).collect();
        plan.options.set_value(FOLDER, OptionValue::Text(library::canonical(&folder).unwrap_or_else(|| folder_text(&folder))));
    }
}

/// Calls [`move_folder`], unpacks a built-in folder, and checks that the program can start. `command_error` builds the error for a
/// problem that concerns the option `command`.
pub(crate) fn prepare(
    plan: &mut Plan,
    base: &Path,
    permission: Permission,
    command_error: impl FnOnce(String) -> CliError,
) -> Result<(), CliError> {
    match permission {
        Permission::Unneeded => return Ok(()),
        Permission::Granted => {}
        Permission::Missing => {
            return Err(command_error("this scenario starts a program; if you trust it, pass --allow-programs".to_string()));
        }
    }
    move_folder(plan, base, permission);
    let name = plan.options.text(FOLDER);
    let mut folder = Some(PathBuf::from(&name)).filter(|folder| folder != Path::new(".")).unwrap_or_default();
    if library::is_built_in(&folder) {
        folder = unpack(&name)?;
        set_unpacked_folder(name, folder_text(&folder));
    }
    check_programs(plan, &folder).map_err(command_error)
}

/// Also protects the programs' files, and falls back to real time.
fn check_programs(plan: &mut Plan, folder: &Path) -> Result<(), String> {
    if let Some(link) = first_plain_link(folder) {
        let problem = "git has checked this symbolic link out as a plain file";
        let remedy = "copy its target over it, or use git clone -c core.symlinks=true";
        warn_once(&[format!("{}: warning: {problem}; {remedy}", link.to_text())]);
    }
    // With advice on what to install, the run reports a missing program.
    let command = plan.options.words(COMMAND);
    command.first().filter(|_| plan.options.words(INSTALL).is_empty()).map(|name| locate(name, folder)).transpose()?;
    let files = files_of_program(plan, folder);
    files.iter().try_for_each(|file| protect_input(file)).map_err(|error| error.reason().to_string())?;
    if !plan.options.flag(REAL_TIME)
        && let Err(reason) = check_supervisor()
    {
        plan.options.set_value(REAL_TIME, OptionValue::Flag(true));
        // A scenario with machines gets an error instead.
        if !quorate_program::options::has_machines(&plan.job(&plan.setup(plan.seed), &plan.options)) {
            warn_once(&[format!("warning: {reason}, so the program runs in real time, and the run will not repeat")]);
        }
    }
    Ok(())
}

/// The files that the options of a program name. `folder` is the real one.
pub(super) fn files_of_program(plan: &Plan, folder: &Path) -> Vec<PathBuf> {
    let lists =
        plan.options.iter().filter_map(|(_, value)| if let OptionValue::Words(words) = value { Some(words) } else { None });
    let mut files: Vec<PathBuf> = lists.flatten().map(|word| folder.join(word)).filter(|path| path.is_file()).collect();
    files.extend(files_of_tests(&plan.options, folder));
    files.extend(files_of_nodes(&plan.options, folder));
    files
}

/// The canonical path of a folder that need not exist yet.
fn resolve(folder: &Path) -> Option<PathBuf> {
    let folder = std::path::absolute(folder).ok()?;
    folder.canonicalize().ok().or_else(|| Some(resolve(folder.parent()?)?.join(folder.file_name()?)))
}

fn folder_text(folder: &Path) -> String {
    if folder.as_os_str().is_empty() { ".".to_string() } else { folder.to_text() }
}

/// The folder from which a stored file finds its program. For a device, that is the working directory.
pub(crate) fn folder_of(file: &Path) -> &Path {
    file.parent().filter(|parent| !parent.as_os_str().is_empty() && !file.starts_with("/dev")).unwrap_or(Path::new("."))
}

/// The option `folder` for a copy of the plan that is stored as `file`. `None` for other protocols.
pub(crate) fn folder_seen_from(plan: &Plan, file: &Path) -> Option<String> {
    let folder = plan.protocol.has_outside_code.then(|| PathBuf::from(plan.options.text(FOLDER)));
    let folder = folder.filter(|folder| folder.is_relative())?;
    if library::is_built_in(&folder) {
        return library::canonical(&folder);
    }
    Some(folder_text(&relative_path(&folder.canonicalize().ok()?, &resolve(folder_of(file))?)))
}

/// The way from the folder `base` to `path`. Neither may contain `..`.
pub(super) fn relative_path(path: &Path, base: &Path) -> PathBuf {
    let shared = path.components().zip(base.components()).take_while(|(one, other)| one == other).count();
    let upwards = base.components().skip(shared).map(|_| Component::ParentDir);
    upwards.chain(path.components().skip(shared)).collect()
}

/// Lets a plan find its code when it is stored as `file`.
pub(crate) fn store_folder(plan: &mut Plan, file: &Path) {
    if let Some(folder) = folder_seen_from(plan, file) {
        plan.options.set_value(FOLDER, OptionValue::Text(folder));
    }
}

/// The field of a stored report that identifies the code of a class in Python.
pub(crate) const CLASS_FIELD: &str = "class";

fn is_real_time(plan: &Plan) -> bool {
    (plan.protocol.is_unrepeatable)(&plan.options)
}

/// Fails if the plan runs in real time. `user` is the command or flag that runs a seed more than once.
pub(crate) fn require_repetition(plan: &Plan, user: &str) -> Result<(), CliError> {
    match is_real_time(plan) {
        true => Err(CliError::Input(format!(
            "{user} needs runs that repeat, and those in real time do not; use Linux on x86-64, without --real-time or real-time = true"
        ))),
        false => Ok(()),
    }
}

/// Whether commands that run a seed again can be suggested.
pub(crate) fn repeats(plan: &Plan) -> bool {
    !is_real_time(plan)
}

/// Names the code that a plan runs.
pub(crate) fn code_of(plan: &Plan) -> &'static str {
    if plan.protocol.starts_programs { "the program" } else { "the protocol's code" }
}

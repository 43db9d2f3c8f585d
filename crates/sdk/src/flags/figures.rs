//! The flags of `quorate plot` as the keys of `[figures.NAME]`.

use super::PlotFlags;
use clap::{Arg, Args, Command};

/// The flags that describe no figure, each with what to do instead. The others are keys.
pub(crate) const NO_KEYS: [(&str, &str); 9] = [
    ("input", "a figure shows the folder of its own sweep"),
    ("out", "the figure NAME is written to figures/NAME.svg"),
    ("data", "the data of the figure NAME is written to figures/NAME.csv"),
    ("threads", "give --threads to the command"),
    ("set", "change the scenario itself, or give --set to the command"),
    ("vary", "vary keys under [experiment], or give --vary to the command"),
    ("seed", "set seed at the top of the file, or give --seed to the command"),
    ("seeds", "set seeds under [ci], or give --seeds to the command"),
    ("figure", "a figure cannot build on another; repeat the keys"),
];

/// Parses the flags of one figure. Its words have no name of a program.
pub(crate) fn figure_command() -> Command {
    let mut command = PlotFlags::augment_args(Command::new("figure").no_binary_name(true).disable_help_flag(true));
    command.build();
    command
}

/// The flags of [`figure_command`] that are keys, each with its name.
pub(crate) fn figure_keys(command: &Command) -> impl Iterator<Item = (&str, &Arg)> {
    let flags = command.get_arguments().filter_map(|flag| Some((flag.get_long()?, flag)));
    flags.filter(|(name, _)| NO_KEYS.iter().all(|(other, _)| other != name))
}

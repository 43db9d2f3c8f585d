// Reads the command lines in lessons and in the comments of scenarios.

/** @typedef {{ set: string[], [name: string]: string | string[] | undefined }} Fields Those of the page's address. */

const SWITCHES = ['full', 'past'];
const WITH_VALUES = ['set', 'seed', 'seeds', 'from', 'until', 'nodes', 'out', 'to', 'threads'];
const QUOTED = /'([^']*)'|"((?:[^"\\]|\\.)*)"/g;

/** @type {(line: string) => string[]} Splits as a shell does. */
function splitWords(line) {
  const words = line.match(new RegExp(`(?:${QUOTED.source}|\\S)+`, 'g')) ?? [];
  return words.map((word) => word.replace(QUOTED, (_, single, double) => single ?? double.replace(/\\(["\\])/g, '$1')));
}

/** @type {(words: string[]) => Fields | undefined} Nothing if the page lacks one of the flags. */
function readFlags(words) {
  /** @type {Fields} */
  const flags = { set: [] };
  for (let index = 0; index < words.length; index++) {
    const name = words[index].replace(/^--|.*/, '');
    if (SWITCHES.includes(name)) flags[name] = 'yes';
    else if (!WITH_VALUES.includes(name) || ++index === words.length) return undefined;
    else if (name === 'set') flags.set.push(words[index]);
    else flags[name] = words[index];
  }
  return flags;
}

/** @type {(command: string) => Fields | undefined} The fields that run the same as `quorate run` or `quorate trace`. */
export function commandFields(command) {
  const [program, subcommand, scenario, ...words] = splitWords(command);
  const flags = program === 'quorate' && ['run', 'trace'].includes(subcommand) && !command.includes('\n') && readFlags(words);
  if (!flags) return undefined;
  const { set, seed, seeds, from, until, nodes, past, full } = flags;
  const view = subcommand === 'trace' ? 'diagram' : seeds ? 'seeds' : full ? 'report' : 'overview';
  return { set, seed, seeds, from, until, nodes, past, scenario, view };
}

/** @param {string} text The variants that a scenario's opening comment lists: flags, and a note beside or below them. */
export function suggestionsOf(text) {
  return [...text.matchAll(/^# {2,}(--set .*?)(?: {2,}(\S.*))?$(?:\r?\n# {8,}([^-\s].*))?/gm)].flatMap(([, line, ...notes]) => {
    const flags = readFlags(splitWords(line));
    return flags && !flags.seeds ? [{ set: flags.set, note: notes.filter(Boolean).join(' '), seed: flags.seed }] : [];
  });
}

/** @param {string} text What a scenario that is meant to be steered asks for: the comment below its `quorate playground` command. */
export function taskOf(text) {
  return text.match(/^# .*`quorate playground .*\r?\n((?:# \S.*\r?\n)+)/m)?.[1].replace(/^# /gm, '').trim();
}

/** `coracle completion`: writes a shell's script from the table of commands, so that pressing Tab starts no program. */

import { lookup } from "@coracle/base";
import { writeOut } from "@coracle/base/terminal";
import { faultKinds } from "@coracle/cluster/faults";
import { faultNames, injectedNames } from "@coracle/drill";
import { usageError } from "../errors.ts";
import { SYSTEMS } from "./help-sections.ts";
import type { CommandDefinition } from "./types.ts";

interface Flag {
  readonly names: readonly string[];
  /** Undefined if it takes no value; empty if the value is free, and the shell offers files. */
  readonly values: readonly string[] | undefined;
}

/** What can follow the words of a command or a group, such as `coracle fault add`. */
interface Completion {
  readonly words: string;
  readonly next: readonly string[];
  readonly flags: readonly Flag[];
}

const SCRIPTS: Readonly<Record<string, (all: readonly Completion[]) => string>> = { bash, zsh, fish };

/** The values of arguments and flags, by how the table writes them. */
const VALUES: Readonly<Record<string, readonly string[]>> = {
  "<system>": Object.keys(SYSTEMS),
  "[system]": Object.keys(SYSTEMS),
  "<kind>": [...new Set([...faultKinds, ...injectedNames])],
  "[kind]": faultKinds,
  "<shell>": Object.keys(SCRIPTS),
  "--fault <names>": faultNames,
  "--as <program>": ["minikube", "kind", "gcloud"],
};

export function completion(commands: readonly CommandDefinition[], [shell = ""]: readonly string[]): void {
  writeOut(completionScript(commands, shell));
}

export function completionScript(commands: readonly CommandDefinition[], shell: string): string {
  const script = lookup(SCRIPTS, shell);
  if (!script) throw usageError(`There is no completion for ${shell}. Shells: ${Object.keys(SCRIPTS).join(", ")}.`);
  return script(completionsOf(commands));
}

/** Commands come before their groups, so that the first match is the longest. */
function completionsOf(commands: readonly CommandDefinition[]): readonly Completion[] {
  const groups = new Map<string, Set<string>>();
  const leaves = commands.map(({ usage, options = [], json }) => {
    const names = ["coracle", ...usage.split(" ").filter((word) => !isPlaceholder(word))];
    for (const [at, name] of names.slice(1).entries()) {
      const group = names.slice(0, at + 1).join(" ");
      groups.set(group, (groups.get(group) ?? new Set<string>()).add(name));
    }
    const flags = [...options.map((option) => option.flags), ...(json ? ["--json"] : []), "--help"].map(flagOf);
    return { words: names.join(" "), next: VALUES[usage.split(" ").find(isPlaceholder) ?? ""] ?? [], flags };
  });
  const parents = [...groups].map(([words, next]) => ({ words, next: [...next], flags: [flagOf("--help")] }));
  return [...leaves, ...parents.reverse()];
}

const isPlaceholder = (word: string): boolean => /^[<[]/.test(word);

const flagOf = (flags: string): Flag => ({
  names: flags.split(/,? /).filter((word) => word.startsWith("-")),
  values: flags.includes("<") ? (VALUES[flags] ?? []) : undefined,
});

const flagsWithValues = (all: readonly Completion[]): readonly string[] => [
  ...new Set(all.flatMap(({ flags }) => flags).flatMap(({ names, values }) => (values ? names : []))),
];

/** A function for both bash and zsh. It takes the word at the cursor and the words before it, and prints candidates. */
function candidatesFunction(all: readonly Completion[]): string {
  const branch = (pattern: string, words: readonly string[]): string[] =>
    words.length === 0 ? [] : [`    ${pattern}) printf '%s\\n' ${words.join(" ")} ;;`];
  const branches = all.flatMap(({ words, next, flags }) => [
    ...flags.flatMap(({ names, values = [] }) => names.flatMap((name) => branch(`"${words} "*":${name}"`, values))),
    ...branch(
      `"${words} "*":-"`,
      flags.flatMap(({ names }) => names),
    ),
    ...branch(`"${words} :"`, next),
  ]);
  return `_coracle_candidates() {
  local current="$1" typed="coracle " flag="" word=""
  shift
  for word in "$@"; do
    if [ -n "$flag" ]; then
      [ "$word" = "=" ] || flag=""
    else
      case "$word" in
        ${flagsWithValues(all).join("|")}) flag="$word" ;;
        -*) ;;
        *) typed="$typed$word " ;;
      esac
    fi
  done
  case "$flag:$current" in :-*) flag="-" ;; esac
  case "$typed:$flag" in
${branches.join("\n")}
  esac
}`;
}

function bash(all: readonly Completion[]): string {
  return `${candidatesFunction(all)}
_coracle() {
  local current="\${COMP_WORDS[COMP_CWORD]#=}"
  local last="\${current##*,}"
  local found="$(_coracle_candidates "$current" "\${COMP_WORDS[@]:1:COMP_CWORD-1}")"
  COMPREPLY=($(compgen -P "\${current%"$last"}" -W "$found" -- "$last"))
}
complete -o default -F _coracle coracle
`;
}

function zsh(all: readonly Completion[]): string {
  return `${candidatesFunction(all)}
_coracle() {
  local found="$(_coracle_candidates "$PREFIX" "\${(@)words[2,CURRENT-1]}")"
  compset -P '*,'
  compadd -- \${=found} || _files
}
compdef _coracle coracle
`;
}

function fish(all: readonly Completion[]): string {
  const offer = (words: readonly string[]): string => `-f -a '${words.join(" ")}'`;
  const flagText = ({ names, values }: Flag): string =>
    [
      ...names.map((name) => (name.startsWith("--") ? `-l ${name.slice(2)}` : `-s ${name.slice(1)}`)),
      ...(values ? ["-r"] : []),
      ...(values?.length ? [offer(values)] : []),
    ].join(" ");
  const lines = all.flatMap(({ words, next, flags }) => [
    ...(next.length > 0 ? [`complete -c coracle -n '__coracle_typed "${words} "' ${offer(next)}`] : []),
    ...flags.map((flag) => `complete -c coracle -n '__coracle_typed "${words} *"' ${flagText(flag)}`),
  ]);
  return `function __coracle_typed
  set -l before (commandline -opc)
  set -e before[1]
  set -l typed coracle
  set -l is_value 0
  for word in $before
    if test $is_value = 1
      set is_value 0
    else if contains -- $word ${flagsWithValues(all).join(" ")}
      set is_value 1
    else if not string match -q -- '-*' $word
      set -a typed $word
    end
  end
  string match -q -- $argv[1] "$typed "
end
${lines.join("\n")}
`;
}

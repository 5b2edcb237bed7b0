/**
 * The shim: a short POSIX shell script that runs between the kubelet and a container's program, since the kubelet may
 * end before the program does. It writes the exit code to a file for the next run of the cluster: only the parent of a
 * process can learn its exit code otherwise. As the first process of a PID namespace, it also reaps orphans, and passes
 * on the signal of `kill 1` to the program.
 *
 * Protocol. Descriptor 3 receives `ok` or an error message. The kubelet records the shim's pid and answers `ok` with an
 * empty line. Only then does the program start, so none runs that the next cluster could not find. Descriptor 4 receives
 * the exit code as a decimal number.
 *
 * The kubelet sends TERM only to the shim, which passes it on once to the whole process group. While `pid` is empty,
 * the program has not started, and the shim exits with 143 instead; with a TTY, `pid=0` only marks it as started. The
 * exit code is the program's, or 128+n if signal n ended it.
 *
 * A signal interrupts `wait`, which can happen only once with TERM. The second `wait` then returns the program's exit
 * code, or 127 if the first one already returned it.
 *
 * With a TTY, the program runs in the foreground. Background commands of a shell ignore SIGINT, but Ctrl-C must work
 * there. A shell runs no trap while it waits for a foreground command, so the kubelet signals the program itself.
 */
import { existsSync } from "node:fs";

const BASH = "/bin/bash";

const keepVariable = (name: string): string =>
  `/usr/bin/printenv ${name} >/dev/null 2>&1 && set -- /usr/bin/env "${name}=$${name}" "$@"`;

/**
 * Changes the arguments so that their program leads the terminal's foreground process group. The group that it would
 * inherit has no id inside a PID namespace. dash gives the terminal back to that group when it ends, fails, and exits
 * with 2. Among common programs only `bash -m` makes a foreground group and can then be replaced by another program.
 *
 * bash would be stopped by TTOU when it takes the terminal. TSTP is ignored because nobody would continue the program
 * after Ctrl-Z; shells restore both signals for their jobs. bash removes the prompts from the environment.
 */
const LEAD_FOREGROUND = `if [ -t 0 ] && [ -x ${BASH} ]; then
  trap "" TTOU TSTP
  ${["PS1", "PS2"].map(keepVariable).join("\n  ")}
  set -- ${BASH} --posix -mc 'exec "$@"' sh "$@"
fi`;

export const SHIM_SCRIPT = `
cd "$1" 2>/dev/null || { mkdir -p "$1" && cd "$1"; } 2>/dev/null || { echo "chdir to cwd (\\"$1\\") set in config.json failed: no such file or directory" >&3; exit 128; }
mode=$2
shift 2
command -v "$1" >/dev/null 2>&1 || { echo "exec: \\"$1\\": executable file not found in \\$PATH" >&3; exit 128; }
pid=
got_term=
trap '[ "$pid" ] || { echo 143 >&4; exit 143; }; trap "" TERM; got_term=1; kill -TERM 0' TERM
echo ok >&3
read -r pid <&3 || exit 128
exec 3>&-
if [ "$mode" = tty ]; then
  pid=0
  ${LEAD_FOREGROUND}
  "$@" 4>&-
  code=$?
else
  # A background command reads /dev/null unless its input is named, and 0 means /dev/null by then.
  exec 5<&0
  "$@" <&5 5<&- 4>&- &
  pid=$!
  exec 5<&-
  wait "$pid"
  code=$?
  if [ "$got_term" ]; then
    wait "$pid"
    again=$?
    [ "$again" = 127 ] || code=$again
  fi
fi
echo "$code" >&4
exit "$code"
`;

/** The arguments of the shim that run `command` in `workingDir`. */
export const shimArgs = (workingDir: string, hasTty: boolean, command: readonly string[]): readonly string[] => [
  workingDir,
  hasTty ? "tty" : "plain",
  ...command,
];

/**
 * The shell that runs the shim with this environment. A plain `sh` may drop variables whose names it can't use itself,
 * such as `spring.url`; bash passes them on.
 */
export const shellFor = (env: Readonly<Record<string, string>>): readonly string[] =>
  Object.keys(env).every((name) => /^[A-Za-z_]\w*$/.test(name)) || !existsSync(BASH) ? ["/bin/sh"] : [BASH, "--posix"];

const ENTER_SCRIPT = `
command -v "$1" >/dev/null 2>&1 || {
  problem="exec: \\"$1\\": executable file not found in \\$PATH"
  { echo "$problem" >&3; } 2>/dev/null || echo "$problem" >&2
  exit 127
}
${LEAD_FOREGROUND}
exec "$@" 3>&-
`;

/** Arguments for `sh` that run `command` in a running container. A missing program is reported on descriptor 3. */
export const enterArgs = (command: readonly string[]): readonly string[] => ["-c", ENTER_SCRIPT, "sh", ...command];

/**
 * The folder of Coracle's imitations of common programs, such as wget and nc (see ../programs). It is put in front of
 * every container's PATH.
 */

import { chmodSync, mkdirSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { compiledPath } from "@coracle/base/threads";
import { tryReadFile } from "../host-files.ts";
import { REAL_CURL } from "../programs/types.ts";
import { quote } from "../shell-quote.ts";
import { findProgram } from "./find-program.ts";

/** Programs of ../programs that every container gets. The servers among them stand in for images of that name. */
const nodePrograms = [
  "agnhost",
  "coracle-port",
  "echoserver",
  "http-echo",
  "httpd",
  "httpd-foreground",
  "nc",
  "nginx",
  "nslookup",
  "telnet",
  "traefik-whoami",
  "tutorial-app",
  "vish-stress",
  "wget",
];

/**
 * Host programs that can't find out the pod's address and would use that of the whole machine. Each name maps to a
 * script that runs before `exec PROGRAM "$@"`.
 */
const podAddressScripts: Readonly<Record<string, string>> = {
  // The redis image listens on all addresses and turns protected mode off. The last `--bind` option wins.
  "redis-server": `set -- "$@" --bind "$CORACLE_POD_IP" \${CORACLE_OWN_NETWORK:+127.0.0.1} --protected-mode no`,
  "redis-cli": 'case " $* " in *" -h "*|*" -u "*|*" -s "*) ;; *) set -- -h "$CORACLE_POD_IP" "$@";; esac',
};

/**
 * The same for clusters whose addresses are mapped to ports of 127.0.0.1. Each script finds the host and port in the
 * program's arguments, and replaces them with what `coracle-port` (../programs/port.ts) prints.
 */
const portMapScripts: Readonly<Record<string, string>> = {
  "redis-server": `port=6379 before=
[ -f "$1" ] && port=$(awk 'BEGIN { port = 6379 } $1 == "port" { port = $2 } END { print port }' "$1")
for word do [ "$before" = --port ] && port=$word; before=$word; done
[ "$port" = 0 ] || port=$(coracle-port listen "$port" $$) || exit
set -- "$@" --bind 127.0.0.1 --port "\${port#*:}" --protected-mode no`,
  "redis-cli": `case " $* " in *" -u "*|*" -s "*|" --version "|" --help ") ;; *)
host=$CORACLE_POD_IP port=6379 before=
for word do
  shift
  case $before:$word in -h:*) host=$word;; -p:*) port=$word;; *:-h|*:-p) ;; *) set -- "$@" "$word";; esac
  before=$word
done
at=$(coracle-port find "$host" "$port") || exit
set -- -h "\${at%:*}" -p "\${at#*:}" "$@";; esac`,
  kubectl: `if [ "\${KUBECONFIG#"\${CORACLE_PORTS%/live/ports}/pods/"}" != "$KUBECONFIG" ]; then
at=$(coracle-port find "$KUBERNETES_SERVICE_HOST" "$KUBERNETES_SERVICE_PORT") || exit
set -- --server "https://$at" "$@"; fi`,
};

/** For what the image `redis` contains. They are last on its PATH, so only those run that this machine lacks. */
const standInScripts: Readonly<Record<string, string>> = {
  // The last `--bind` option wins.
  "redis-server": `exec kvstore redis-server "$@" --bind "\${CORACLE_POD_IP:-127.0.0.1}"`,
  "redis-cli": 'echo "redis-cli is not installed on this machine, and has no stand-in." >&2; exit 127',
};

export const standInsOf = (programsFolder: string): string => join(programsFolder, "stand-ins");

/** Creates the programs in `folder` and returns it. */
export function linkBuiltInPrograms(folder: string, hostPath: string): string {
  mkdirSync(standInsOf(folder), { recursive: true });
  for (const [name, text] of Object.entries(standInScripts)) writeScript(join(standInsOf(folder), name), text);
  const main = compiledPath("../programs/main.js", import.meta.url);
  const execImitation = (name: string): string => `exec ${[process.execPath, main, name].map(quote).join(" ")} "$@"`;
  for (const name of nodePrograms) writeScript(join(folder, name), execImitation(name));
  if (!findProgram("stress", hostPath)) writeScript(join(folder, "stress"), execImitation("stress"));
  const curl = findProgram("curl", hostPath);
  if (curl) {
    const unchanged = `[ "$CORACLE_OWN_NETWORK" ] && exec ${quote(curl)} "$@"`;
    writeScript(join(folder, "curl"), `${unchanged}\n${REAL_CURL}=${quote(curl)} ${execImitation("curl")}`);
  }
  for (const [name, translation] of Object.entries(portMapScripts)) {
    const program = findProgram(name, hostPath);
    const preparation = `if [ "$CORACLE_PORTS" ]; then\n${translation}\nelif [ "$CORACLE_POD_IP" ]; then\n${podAddressScripts[name] ?? ":"}\nfi`;
    if (program) writeScript(join(folder, name), `${preparation}\nexec ${quote(program)} "$@"`);
    // The program may have been uninstalled since the last start.
    else rmSync(join(folder, name), { force: true });
  }
  // Without a UTS namespace, the real `hostname` would print the machine's name.
  const hostname = findProgram("hostname", hostPath) ?? "false";
  const podAnswers = 'case "$*" in "") exec echo "$HOSTNAME";; -i) exec echo "$CORACLE_POD_IP";; esac';
  writeScript(join(folder, "hostname"), `${podAnswers}\nexec ${quote(hostname)} "$@"`);
  return folder;
}

function writeScript(path: string, text: string): void {
  const script = `#!/bin/sh\n${text}\n`;
  if (tryReadFile(path) === script) return;
  writeFileSync(path, script);
  chmodSync(path, 0o755);
}

/** Turns an error into the message that a program prints when it exits. */
import { readdirSync, readFileSync, readlinkSync } from "node:fs";
import { codeOf, messageOf } from "@coracle/base";

export { codeOf, messageOf };

/** Returns the error's message. If an address is taken, also says by which process, and what to do. */
export function reasonOf(error: unknown): string {
  const message = messageOf(error);
  const [, address, port] = takenAddress(error) ?? [];
  if (address === undefined || port === undefined) return message;
  const help = `End that program, or choose another port (--help names the setting).`;
  return `${message.replace(/:?\s*listen EADDRINUSE.*/, "") || "Not started"}: ${address}:${port} is taken by ${holderOf(Number(port))}. ${help}`;
}

/** Recognizes the error by its text, because errors from threads and our own errors keep nothing else. */
function takenAddress(error: unknown): RegExpExecArray | undefined {
  for (let each = error, depth = 0; each instanceof Error && depth < 8; each = each.cause, depth++) {
    const found = /EADDRINUSE: address already in use (\S+):(\d+)/.exec(each.message);
    if (found) return found;
  }
  return undefined;
}

const LISTENING = "0A";

/** The process that listens on a port, if the system lets this user see it. */
function holderOf(port: number): string {
  try {
    const lines = ["tcp", "tcp6"].flatMap((table) => readFileSync(`/proc/net/${table}`, "latin1").split("\n"));
    const rows = lines.map((line) => line.trim().split(/\s+/));
    const inodes = rows
      .filter(([, local, , state]) => state === LISTENING && Number.parseInt(local?.split(":")[1] ?? "", 16) === port)
      .map((fields) => `socket:[${fields[9]}]`);
    const pid = readdirSync("/proc").find((name) => /^\d+$/.test(name) && hasOpen(name, inodes));
    if (pid === undefined) return "another user's program";
    const command = readFileSync(`/proc/${pid}/cmdline`, "utf8").split("\0").join(" ").trim();
    return `process ${pid} (${command.length > 120 ? `${command.slice(0, 119)}…` : command})`;
  } catch {
    return `another program; lsof -i :${port} says which`;
  }
}

function hasOpen(pid: string, files: readonly string[]): boolean {
  try {
    const folder = `/proc/${pid}/fd`;
    return readdirSync(folder).some((name) => files.includes(targetOf(`${folder}/${name}`)));
  } catch {
    // The process has ended, or belongs to another user.
    return false;
  }
}

/** Empty if the descriptor was closed after it was listed. */
function targetOf(descriptor: string): string {
  try {
    return readlinkSync(descriptor);
  } catch {
    return "";
  }
}

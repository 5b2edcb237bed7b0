/** Finds out whether a program listens on an address of this machine. */
import { readFile } from "node:fs/promises";
import { setTimeout as delay } from "node:timers/promises";
import { isTranslated, reach } from "@coracle/cluster/ports";

const LISTEN_TIMEOUT_MS = 1_000;
const POLL_MS = 50;

export interface HostPort {
  readonly host: string;
  readonly port: number;
}

/**
 * Where the user's programs reach a port of the embedded cluster, after `connectEmbedded`. Undefined if nothing listens
 * there. Waits up to a second, since the port may just be opening.
 */
export async function openAddress(host: string, port: number): Promise<HostPort | undefined> {
  if (!isTranslated(host)) return (await isListening(host, port)) ? { host, port } : undefined;
  for (const deadline = performance.now() + LISTEN_TIMEOUT_MS; ; await delay(POLL_MS)) {
    const actual = reach(host, port);
    if (actual || performance.now() > deadline) return actual;
  }
}

/**
 * Whether a program listens on exactly this IPv4 address. Programs that listen on all addresses (`0.0.0.0`) don't
 * count: if a load balancer could not open its port, such a program would get its connections. Returns true if the
 * system can't tell (macOS). Waits up to a second, since the port may just be opening.
 */
export async function isListening(host: string, port: number): Promise<boolean> {
  for (const deadline = performance.now() + LISTEN_TIMEOUT_MS; ; await delay(POLL_MS)) {
    const table = await readFile("/proc/net/tcp", "latin1").catch(() => undefined);
    if (table === undefined || listens(table, host, port)) return true;
    if (performance.now() > deadline) return false;
  }
}

const LISTENING = "0A";

const hex = (value: number, digits: number): string => value.toString(16).toUpperCase().padStart(digits, "0");

/**
 * `table` is the content of /proc/net/tcp. It contains addresses in the machine's byte order, which is little-endian on
 * all platforms of Node.js.
 */
export function listens(table: string, host: string, port: number): boolean {
  const address = host
    .split(".")
    .reverse()
    .map((part) => hex(Number(part), 2))
    .join("");
  return table.includes(` ${address}:${hex(port, 4)} 00000000:0000 ${LISTENING} `);
}

/** Whether a program listens on the port at all addresses. `table` may also contain /proc/net/tcp6. */
export const listensEverywhere = (table: string, port: number): boolean =>
  new RegExp(` 0+:${hex(port, 4)} 0+:0000 ${LISTENING} `).test(table);

/**
 * Finds the listening sockets of a network namespace in /proc. Linux announces none, so this is polled. To list TCP
 * sockets, the kernel walks a table of the whole machine, which takes milliseconds. Two things avoid most of that: an
 * idle namespace keeps its count of sockets, and in a busy one, reading can stop at the first connection.
 */
import { closeSync, openSync, readFileSync, readSync } from "node:fs";
import { endianness } from "node:os";
import type { Address } from "../socket-address.ts";

export interface Listener extends Address {
  readonly protocol: "TCP" | "UDP";
}

const TABLES = ["TCP", "TCP6", "UDP", "UDP6"] as const;
/** TCP_LISTEN, and TCP_CLOSE, the state of a UDP socket without a peer. */
const LISTENING = { TCP: "0A", UDP: "07" };
/** The count misses a socket that opens while another one closes. */
const MAX_AGE_MS = 2000;
const CHUNK_BYTES = 256;
const ROW = /^ *\d+: (\w+):(\w+) \w+:\w+ (\w\w) /;

/** Returns the function that lists the IPv4 listeners in `dir`, such as /proc/self/net. It throws if that is gone. */
export function listenersIn(dir: string): () => Listener[] {
  const known = new Map<string, { count: string; atMs: number; listeners: Listener[] }>();
  return () => {
    const counts = readFileSync(`${dir}/sockstat`, "latin1") + ipv6Counts(dir);
    return TABLES.flatMap((table) => {
      const count = new RegExp(`^${table}: inuse (\\d+)`, "m").exec(counts)?.[1] ?? "0";
      const last = known.get(table);
      if (last?.count === count && performance.now() - last.atMs < MAX_AGE_MS) return last.listeners;
      const protocol = table.startsWith("TCP") ? "TCP" : "UDP";
      const listeners = count === "0" ? [] : readTable(`${dir}/${table.toLowerCase()}`, protocol);
      known.set(table, { count, atMs: performance.now(), listeners });
      return listeners;
    });
  };
}

function ipv6Counts(dir: string): string {
  try {
    return readFileSync(`${dir}/sockstat6`, "latin1");
  } catch {
    return ""; // a kernel without IPv6
  }
}

function readTable(file: string, protocol: Listener["protocol"]): Listener[] {
  const listeners: Listener[] = [];
  for (const line of linesOf(file)) {
    const [, hex = "", port = "", state] = ROW.exec(line) ?? [];
    const isListening = state === LISTENING[protocol];
    if (state !== undefined && !isListening && protocol === "TCP") break;
    const address = isListening ? ipv4Of(hex) : undefined;
    if (address) listeners.push({ protocol, address, port: Number.parseInt(port, 16) });
  }
  return listeners;
}

function* linesOf(file: string): Generator<string> {
  const descriptor = openSync(file, "r");
  const chunk = Buffer.alloc(CHUNK_BYTES);
  try {
    let rest = "";
    for (let size = readSync(descriptor, chunk); size > 0; size = readSync(descriptor, chunk)) {
      const lines = (rest + chunk.toString("latin1", 0, size)).split("\n");
      rest = lines.pop() ?? "";
      yield* lines;
    }
  } finally {
    closeSync(descriptor);
  }
}

/** An IPv6 socket also serves IPv4 if its address is `::` or `::ffff:a.b.c.d`, as with Go and Java. */
function ipv4Of(hex: string): string | undefined {
  const bytes = Buffer.from(hex, "hex");
  if (endianness() === "LE") bytes.swap32();
  return /^(0{32}|(0{20}ffff)?\w{8})$/.test(bytes.toString("hex")) ? bytes.subarray(-4).join(".") : undefined;
}

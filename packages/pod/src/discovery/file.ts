/** Peer discovery from a JSON file. */
import { isIP } from "node:net";
import { parseJson, readText } from "@coracle/base/text";
import type { PodClock } from "../clock.ts";
import { messageOf, PodError } from "../errors.ts";
import type { PeerSource } from "./feed.ts";
import { type Answer, poll } from "./poll.ts";
import type { SiblingSearch } from "./siblings.ts";
import type { Peer } from "./types.ts";

/**
 * How often the file is read. Reading a small file is cheap, and file watchers miss it when a mounted ConfigMap
 * replaces the folder.
 */
const REREAD_MS = 1_000;
const MAX_CHARS = 1024 * 1024;

/**
 * Polls a file with `{"peers":["host:port"]}`. If it is missing or incomplete, the last set stays. An empty list was
 * written before there were any peers, so `siblings` then guesses the names of the StatefulSet's other pods.
 */
export function fileSource(
  path: string,
  defaultPort: number | undefined,
  clock: PodClock,
  siblings: SiblingSearch = async () => [],
): PeerSource {
  const query = async (): Promise<Answer> => {
    const named = parsePeers(await readText(path), path, defaultPort);
    return { peers: named.length > 0 ? named : await siblings(), nextInMs: REREAD_MS };
  };
  return { kind: "file", run: (report, signal) => poll(query, clock, report, signal) };
}

/** Throws PodError `source` if the text is not a list of peers. */
export function parsePeers(text: string, path: string, defaultPort?: number): readonly Peer[] {
  if (text.length > MAX_CHARS) throw new PodError("source", `${path}: longer than ${MAX_CHARS} characters`);
  const document = contentOf(text, path);
  const peers = typeof document === "object" && document !== null && "peers" in document ? document.peers : undefined;
  if (!Array.isArray(peers)) throw new PodError("source", `${path}: expected {"peers":["host:port", ...]}`);
  return peers.map((entry) => parsePeer(entry, path, defaultPort));
}

function parsePeer(entry: unknown, path: string, defaultPort: number | undefined): Peer {
  const match = typeof entry === "string" ? /^(?:\[([^\]]+)\]|([^:\s]+))(?::(\d{1,5}))?$/.exec(entry) : null;
  const host = match?.[1] ?? match?.[2];
  const port = match?.[3] === undefined ? defaultPort : Number(match[3]);
  if (host === undefined || port === undefined || port < 1 || port > 65_535) {
    throw new PodError("source", `${path}: ${JSON.stringify(entry)} is not host:port`);
  }
  return { id: isIP(host) ? `${host}:${port}` : (host.split(".", 1)[0] ?? host), host, port };
}

function contentOf(text: string, path: string): unknown {
  try {
    return parseJson(text);
  } catch (cause) {
    throw new PodError("source", `${path}: ${messageOf(cause)}; expected {"peers":["host:port", ...]}`, { cause });
  }
}

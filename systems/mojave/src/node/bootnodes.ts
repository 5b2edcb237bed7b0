/** Parses bootnodes, the peers that a node syncs from: enode URLs or host:port. */
import { MojaveError } from "../errors.ts";
import type { FeedAddress } from "../feed/connect.ts";

const ENODE = /^enode:\/\/[0-9a-f]*@/i;
const HOST_AND_PORT = /^(\[[0-9a-f:.]+\]|[^\s:[\]/@?]+):(\d{1,5})$/i;

/**
 * Accepts an enode URL or just `host:port`. The URL's public key is ignored, since blocks are trusted because of their
 * seals. Throws `usage`.
 */
function parseBootnode(text: string): FeedAddress {
  const [, host = "", port = ""] = HOST_AND_PORT.exec(text.trim().replace(ENODE, "").split("?")[0] ?? "") ?? [];
  if (host === "" || Number(port) < 1 || Number(port) > 65_535)
    throw new MojaveError(
      "usage",
      `"${text}" is not a bootnode: write enode://KEY@HOST:PORT or HOST:PORT, with the port of the feed (a sequencer's is 30305).`,
    );
  return { host: host.replace(/^\[|\]$/g, ""), port: Number(port) };
}

export const parseBootnodes = (texts: readonly string[]): readonly FeedAddress[] =>
  texts.flatMap((text) => text.split(",").filter((part) => part.trim() !== "")).map(parseBootnode);

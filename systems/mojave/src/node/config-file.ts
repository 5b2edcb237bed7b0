/** `node_config.json`: the peers that a node last synced from. They are used if the next start names none. */
import { join } from "node:path";
import { replaceFile } from "@coracle/base/files";
import { parseJson, readText } from "@coracle/kube/text";

const fileIn = (dir: string): string => join(dir, "node_config.json");

/** Empty if there is no file or if it is corrupt. */
export async function knownPeers(dir: string): Promise<readonly string[]> {
  try {
    const { known_peers: peers } = parseJson(await readText(fileIn(dir))) as { known_peers?: unknown };
    return Array.isArray(peers) ? peers.filter((peer): peer is string => typeof peer === "string") : [];
  } catch {
    return [];
  }
}

export const savePeers = (dir: string, peers: readonly string[]): Promise<void> =>
  replaceFile(fileIn(dir), `${JSON.stringify({ known_peers: peers }, undefined, 2)}\n`);

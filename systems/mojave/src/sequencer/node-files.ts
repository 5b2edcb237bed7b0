/**
 * Files that Mojave's own programs have in their folder, so that tools which use these files continue to work:
 * `node.key`, 32 raw bytes, and `node_config.json`.
 *
 * After a start, the sequencers listed in `node_config.json` are contacted first, until discovery tells where they are
 * now.
 */

import { randomBytes } from "node:crypto";
import { readFile, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { toHex } from "@coracle/evm";
import { parseJson, readText } from "@coracle/kube/text";
import type { PeerDirectory } from "@coracle/lease-log";
import { privateFolder } from "@coracle/pod";
import { secp256k1 } from "@noble/curves/secp256k1.js";
import { MojaveError } from "../errors.ts";
import { createSecretFile } from "../secret-file.ts";

const KEY_BYTES = 32;

/**
 * Reads the key, or creates it if there is none. Two sequencers may have the same key, since they identify each other
 * by their pods' names.
 */
export async function nodeKeyIn(dir: string): Promise<Uint8Array> {
  const path = join(dir, "node.key");
  await privateFolder(dir);
  await createSecretFile(path, randomBytes(KEY_BYTES));
  const key = await readFile(path);
  if (key.length === KEY_BYTES) return key;
  throw new MojaveError("config", `${path} has ${key.length} bytes, not ${KEY_BYTES}. Remove it for a new one.`);
}

/** The public key in the form that enode URLs use. */
export const publicKeyOf = (nodeKey: Uint8Array): string =>
  toHex(secp256k1.getPublicKey(nodeKey, false).subarray(1)).slice(2);

type Peers = ReturnType<PeerDirectory["peers"]>;

interface NodeConfig {
  /** In the form `name@host:port`. */
  readonly known_peers: readonly string[];
  readonly node_record: { readonly seq: number; readonly public_key: string };
}

export interface KnownPeers {
  /** The peers from `live`, or those of the last run until `live` has found any. */
  readonly directory: PeerDirectory;
  save(): Promise<void>;
}

export async function rememberPeers(dir: string, live: PeerDirectory): Promise<KnownPeers> {
  const path = join(dir, "node_config.json");
  // The key signs nothing, so a damaged one is no reason to stop. `get-pub-key` names it.
  const publicKey = await nodeKeyIn(dir)
    .then(publicKeyOf)
    .catch(() => "");
  // The file only speeds up the start, so ignore a damaged one.
  const { known_peers, node_record } = await readText(path)
    .then((text) => (parseJson(text) ?? {}) as Partial<NodeConfig>)
    .catch((): Partial<NodeConfig> => ({}));
  const savedPeers = Array.isArray(known_peers) ? known_peers.flatMap(peerIn) : [];
  const peers = (): Peers => (live.peers().length > 0 ? live.peers() : savedPeers);
  const config = (): NodeConfig => ({
    known_peers: peers().map(({ id, host, port }) => `${id}@${host}:${port}`),
    node_record: { seq: (node_record?.seq ?? 0) + 1, public_key: publicKey },
  });
  return {
    directory: { peers, subscribe: (listener) => live.subscribe(listener) },
    save: () => writeFile(path, `${JSON.stringify(config(), null, 2)}\n`, { mode: 0o600 }),
  };
}

function peerIn(text: string): Peers {
  const [, id, host, port] = /^([^@]+)@(.+):(\d+)$/.exec(text) ?? [];
  return id !== undefined && host !== undefined ? [{ id, host, port: Number(port) }] : [];
}

/**
 * The scripts that clients have loaded with SCRIPT LOAD. They are part of the data, so a new primary knows them too: many
 * clients load their scripts only once, and later call them by checksum only.
 */
import type { ReadablePartsTable } from "../../store/keyspace.ts";
import { type MetadataChange, readMetadata, walkMetadata } from "../../store/metadata.ts";
import type { Script } from "./script.ts";

/**
 * @limit kvstore: scripts loaded with SCRIPT LOAD, which survive a failover | the least recently used scripts are
 * dropped, down to half the limit. EVALSHA may return `NOSCRIPT` for them
 */
const MAX_SCRIPTS = 1000;
/**
 * @limit kvstore: the total size of scripts loaded with SCRIPT LOAD | the least recently used scripts are dropped, down
 * to half the limit. EVALSHA may return `NOSCRIPT` for them
 */
const MAX_BYTES = 16 * 1024 * 1024;
const SHA = /^[0-9a-f]{40}$/;

export const loadedSource = (parts: ReadablePartsTable, sha: string): Buffer | undefined =>
  SHA.test(sha) ? readMetadata(parts, "scripts", sha) : undefined;

/**
 * The metadata changes that store the script. At the limit, they evict the other scripts, except for recently used ones
 * up to half the limit. `recent` lists the scripts used on this member, the latest first.
 */
export function changesToLoad(
  parts: ReadablePartsTable,
  { sha, source }: Pick<Script, "sha" | "source">,
  recent: Iterable<Pick<Script, "sha">>,
): MetadataChange[] {
  if (readMetadata(parts, "scripts", sha)) return [];
  const added: MetadataChange = [sha, source];
  const loaded = new Map([...walkMetadata(parts, "scripts")].map(([name, text]) => [name, text.length]));
  const sizeBytes = [...loaded.values()].reduce((sum, size) => sum + size, source.length);
  if (loaded.size < MAX_SCRIPTS && sizeBytes <= MAX_BYTES) return [added];
  let [count, bytes] = [1, source.length];
  for (const { sha: used } of recent) {
    const size = loaded.get(used);
    // Most scripts only ran with EVAL.
    if (size === undefined) continue;
    bytes += size;
    if (++count > MAX_SCRIPTS / 2 || bytes > MAX_BYTES / 2) break;
    loaded.delete(used);
  }
  return [...removalOf(loaded.keys()), added];
}

export const changesToFlush = (parts: ReadablePartsTable): readonly MetadataChange[] =>
  removalOf([...walkMetadata(parts, "scripts")].map(([sha]) => sha));

const removalOf = (shas: Iterable<string>): MetadataChange[] => [...shas].map((sha) => [sha, undefined]);

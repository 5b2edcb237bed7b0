/** The keys that a migration neither copies nor compares. Its patterns are a note, so that all commands use the same. */
import { latin1 } from "../buffers.ts";
import { unchangedRefusal } from "../errors.ts";
import { compileGlob, type Glob } from "../server/glob.ts";
import type { ImportClient, ImportRecord } from "./import-client.ts";
import { type KeyId, keyOf } from "./key-id.ts";
import { FOLLOWER_NOTE } from "./progress.ts";

/** ElastiCache writes the time into this key, to measure the lag of its replicas. It is always left out. */
export const HEARTBEAT_KEY = "ElastiCacheMasterReplicationTimestamp";
const EXCLUDE_NOTE = "exclude";

export class Exclusions {
  /** The operator's, as for SCAN's MATCH. They apply to all databases. */
  readonly patterns: readonly string[];
  readonly #globs: readonly Glob[];

  constructor(patterns: readonly string[] = []) {
    this.patterns = [...new Set(patterns)].sort();
    this.#globs = patterns.map((pattern) => compileGlob(latin1(Buffer.from(pattern))));
  }

  /** From the first shard's record. */
  static of(record: ImportRecord | undefined): Exclusions {
    return new Exclusions(JSON.parse(record?.notes[EXCLUDE_NOTE]?.text ?? "[]") as string[]);
  }

  readonly keeps = (key: Buffer): boolean => {
    if (this.#globs.length === 0 && key.length !== HEARTBEAT_KEY.length) return true;
    const name = latin1(key);
    return name !== HEARTBEAT_KEY && !this.#globs.some((glob) => glob.matches(name));
  };

  readonly keepsId = (id: KeyId): boolean => this.keeps(keyOf(id));
}

export const readExclusions = async (first: ImportClient): Promise<Exclusions> =>
  Exclusions.of((await first.status()).record);

/** Rejects with `refused` if a follower has begun with other patterns. */
export async function noteExclusions(first: ImportClient, { patterns }: Exclusions): Promise<void> {
  const { record } = await first.status();
  const [present, wanted] = [JSON.stringify(Exclusions.of(record).patterns), JSON.stringify(patterns)];
  if (!record || present === wanted) return;
  if (record.notes[FOLLOWER_NOTE])
    throw unchangedRefusal(
      `This migration excludes ${present}. For other patterns, run \`kvstore migrate abort\`, and begin again.`,
    );
  await first.note(record.id, EXCLUDE_NOTE, wanted);
}

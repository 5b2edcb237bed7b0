/** The keys that a migration neither copies nor compares. Its patterns are a note, so that all commands use the same. */
import { latin1 } from "../buffers.ts";
import { unchangedRefusal } from "../errors.ts";
import { compileGlob, type Glob } from "../server/glob.ts";
import type { ImportClient, ImportRecord } from "./import-client.ts";
import { type KeyId, keyOf } from "./key-id.ts";
import { keyIdsOf, type Step } from "./keys/marks.ts";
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

  /** What remains of a step. A command can't be replayed without some of its keys, so its others are copied again. */
  filter(step: Step): Step | undefined {
    if (step.kind === "mark") return this.#mark(step.ids, step.reason);
    if (step.kind !== "command") return step;
    // SORT's patterns read keys that it does not name.
    if (step.keys.every(this.keeps) && (step.words[0] !== "SORT" || this.#globs.length === 0)) return step;
    const [[name], keys] = [step.words, step.keys.filter(this.keeps)];
    if (keys.length > 0 && (name === "DEL" || name === "UNLINK")) return { ...step, words: [name, ...keys], keys };
    return this.#mark(keyIdsOf(step), `the source ran ${name}, which may need a key that is left out`);
  }

  #mark(all: readonly KeyId[], reason: string): Step | undefined {
    const ids = all.filter(this.keepsId);
    return ids.length > 0 ? { kind: "mark", ids, reason } : undefined;
  }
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

/** Replaces one key of the store by its dump. Refused writes, `compare --mend` and following by scan all end here. */
import { KvStoreError } from "../../errors.ts";
import { KeyCommands, type Words } from "../../rdb/commands.ts";
import { type DumpLimits, problemOf } from "../../rdb/limits.ts";
import { elementsInPayload } from "../../rdb/payload.ts";
import { unsupported } from "../../rdb/primitives.ts";
import type { KeyName, RdbElement } from "../../rdb/types.ts";
import { databaseOf, describeKey, keyOf } from "../key-id.ts";
import type { KeyDump } from "../key-reader.ts";
import type { Step } from "./marks.ts";

export interface CopyOptions {
  readonly limits: DumpLimits;
  readonly skipsUnsupported: boolean;
  /** Fields that have expired by then are left out. */
  readonly timeMs: number;
}

const nameOf = ({ id, expiresAt }: KeyDump): KeyName => ({ database: databaseOf(id), key: keyOf(id), expiresAt });

/** As in a dump file, the key comes first. A missing key has none. */
export function* elementsOfKey(dump: KeyDump): Generator<RdbElement> {
  const { payload } = dump;
  if (payload === "missing") return;
  yield { kind: "key", ...nameOf(dump) };
  if (payload === "too-large")
    return yield unsupported(
      "key",
      "is too large to copy alone: the limits are 512 MiB in memory, and 128 MiB as a DUMP",
    );
  try {
    let isFirst = true;
    for (const element of elementsInPayload(payload) ?? [unsupported("key", "has a DUMP of an unknown version")]) {
      // Nothing is read behind a module's metadata.
      yield isFirst && element.kind === "unsupported" ? { ...element, scope: "key" } : element;
      isFirst = false;
    }
  } catch (error) {
    if (!(error instanceof KvStoreError && error.code === "bad-snapshot")) throw error;
    yield unsupported("key", `has a DUMP that ${error.message}`);
  }
}

/** A key that the store can't keep ends up marked. */
export function* stepsToCopy(dump: KeyDump, options: CopyOptions): Generator<Step> {
  const { id } = dump;
  yield { kind: "begin-copy", id };
  const problem = yield* replacement(dump, options);
  if (problem) yield { kind: "mark", ids: [id], reason: `${describeKey(id)} ${problem}` };
  yield { kind: "end-copy" };
}

/** Returns why it has stopped early. */
function* replacement(dump: KeyDump, options: CopyOptions): Generator<Step, string | undefined> {
  const { limits, skipsUnsupported, timeMs } = options;
  const name = nameOf(dump);
  const stepOf = (words: Words): Step => ({ kind: "command", database: name.database, words, keys: [name.key] });
  const commands = new KeyCommands(name, timeMs, limits.maxWordBytes);
  if (!problemOf({ kind: "key", ...name }, limits)) yield stepOf(["DEL", name.key]);
  for (const element of elementsOfKey(dump)) {
    const problem = problemOf(element, limits);
    if (!problem) yield* commands.add(element).map(stepOf);
    else if (problem.scope === "key") return problem.reason;
    else if (!skipsUnsupported) return `${problem.reason}, which --skip-unsupported leaves out`;
  }
  if (dump.payload !== "missing") yield* commands.end().map(stepOf);
  return undefined;
}

/** Digests of a sequencer's logical content, in parts, for the comparison with the other sequencers. */
import { createHash } from "node:crypto";
import type { PartDigest } from "@coracle/base/integrity";
import type { Hash } from "@coracle/evm";
import type { Records } from "../records/records.ts";

/** These differ between members: seals are pruned with each one's blocks, and an older version stored checkpoints. */
const LOCAL_PREFIXES = ["checkpoint/", "log/", "seal/"];
const MAX_ROWS = 500;
const MAX_BYTES = 1 << 20;

/** The records after the name `cursor`. The head's hash stands for the whole chain, which the scrub checks against it. */
export function digestPart(records: Records, headHash: Hash, cursor: string | undefined): PartDigest {
  const hash = createHash("sha256").update(headHash);
  let [rows, bytes] = [0, 0];
  for (const [name, value] of sharedRecords(records, cursor)) {
    hash.update(`${name} ${value.length} `).update(value);
    bytes += value.length;
    if (++rows === MAX_ROWS || bytes >= MAX_BYTES) return { digest: hash.digest("hex"), next: name };
  }
  return { digest: hash.digest("hex") };
}

function* sharedRecords(records: Records, after: string | undefined): ReturnType<Records["list"]> {
  for (const record of records.list("", after === undefined ? {} : { after })) {
    const prefix = LOCAL_PREFIXES.find((local) => record[0].startsWith(local));
    // "~" sorts after the rest of those names, of which there may be millions.
    if (prefix) return yield* sharedRecords(records, `${prefix}~`);
    yield record;
  }
}

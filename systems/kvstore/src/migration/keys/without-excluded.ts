/** Takes the excluded keys out of what a shard gets. Pure. */
import type { Exclusions } from "../exclusions.ts";
import type { KeyId } from "../key-id.ts";
import { keyIdsOf, type Step } from "./marks.ts";

/** Most commands can't be replayed without some of their keys, so their others are marked, and copied again. */
export function withoutExcluded({ keeps, keepsId, patterns }: Exclusions, step: Step): Step | undefined {
  if (step.kind === "mark") return markOf(step.ids.filter(keepsId), step.reason);
  if (step.kind !== "command") return step;
  const name = step.words[0];
  // SORT's patterns read keys that it does not name.
  if (step.keys.every(keeps) && (name !== "SORT" || patterns.length === 0)) return step;
  const keys = step.keys.filter(keeps);
  if (keys.length > 0 && (name === "DEL" || name === "UNLINK")) return { ...step, words: [name, ...keys], keys };
  return markOf(keyIdsOf(step).filter(keepsId), `the source ran ${name}, which may need a key that is left out`);
}

const markOf = (ids: readonly KeyId[], reason: string): Step | undefined =>
  ids.length > 0 ? { kind: "mark", ids, reason } : undefined;

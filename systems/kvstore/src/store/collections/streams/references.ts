/** Removes entries of a stream with regard to its consumer groups: XDELEX, XACKDEL, and trimming. */

import { SYNTAX_ERROR } from "../../../reply.ts";
import { type Edit, reportAs } from "../../edit.ts";
import { chargeMemory, exemptFromMemoryLimit, OBJECT_BYTES, withTemporaryMemory } from "../../meter.ts";
import { type Args, at, integerFrom, keyword, refusal } from "../arguments.ts";
import { checkedName } from "./group-edits.ts";
import { type Group, Groups } from "./groups.ts";
import { type Id, LAST_ID } from "./ids.ts";
import { idIn, isReferencePolicy, type ReferencePolicy } from "./options.ts";
import { Stream, type TrimOptions } from "./stream.ts";

/** Redis' reply codes for one id. */
const NO_ID = -1;
const DELETED = 1;
const STILL_REFERENCED = 2;

class References {
  /** The policy keeps all entries after this id. */
  readonly lastRemovableId: Id;
  hasChanged = false;
  readonly #policy: ReferencePolicy;
  readonly #groups: Groups;
  readonly #all: readonly Group[];

  constructor(stream: Stream, policy: ReferencePolicy) {
    this.#policy = policy;
    this.#groups = new Groups(stream.parts);
    this.#all = policy === "KEEPREF" ? [] : this.#groups.all();
    this.lastRemovableId =
      policy === "ACKED" ? this.#all.reduce((min, { lastId }) => (lastId < min ? lastId : min), LAST_ID) : LAST_ID;
  }

  keeps(id: Id): boolean {
    if (this.#policy !== "ACKED") return false;
    const isPending = (): boolean => this.#all.some(({ name }) => this.#groups.pendingAt(name, id));
    return id > this.lastRemovableId || withTemporaryMemory(isPending);
  }

  /** Call this for each id that is removed. */
  drop(id: Id): void {
    if (this.#policy !== "DELREF") return;
    for (const { name } of this.#all) if (this.#groups.acknowledge(name, id)) this.hasChanged = true;
  }
}

/** Returns how many entries were removed. In place of one that ACKED keeps, MAXLEN removes a later one. */
export function trimWith(stream: Stream, options: TrimOptions, policy: ReferencePolicy = "KEEPREF"): number {
  if (policy === "KEEPREF") return stream.trim(options);
  const { length = 0, minId = LAST_ID + 1n, limit = Number.POSITIVE_INFINITY } = options;
  const max = Math.min(limit, stream.size - length);
  if (max <= 0) return 0;
  const references = new References(stream, policy);
  const ids: Id[] = [];
  let oldestKept: Id | undefined;
  for (const id of exemptFromMemoryLimit(stream.reader.ids())) {
    if (ids.length >= max || id >= minId || id > references.lastRemovableId) break;
    if (references.keeps(id)) oldestKept ??= id;
    else {
      chargeMemory(OBJECT_BYTES);
      ids.push(id);
    }
  }
  for (const id of ids) {
    references.drop(id);
    stream.trimEntry(id, oldestKept === undefined || id < oldestKept);
  }
  return ids.length;
}

/** [KEEPREF | DELREF | ACKED] and IDS numids id..., in any order. */
function removalIn(words: Args): { readonly policy: ReferencePolicy; readonly ids: Args } {
  let policy: ReferencePolicy | undefined;
  let ids: Args | undefined;
  for (let i = 0; i < words.length; i++) {
    const option = keyword(words[i]);
    if (!policy && isReferencePolicy(option)) policy = option;
    else if (option === "IDS" && i + 1 < words.length) {
      const count = integerFrom(1, words[++i], "Number of IDs must be a positive integer");
      if (i + count >= words.length) throw refusal("The `numids` parameter must match the number of arguments");
      ids = words.slice(i + 1, i + 1 + count);
      i += count;
    } else throw refusal(SYNTAX_ERROR);
  }
  if (!ids) throw refusal("IDS option is required");
  return { policy: policy ?? "KEEPREF", ids };
}

/** XDELEX key [policy] IDS numids id... */
const remove: Edit = (space, args) => {
  const stream = Stream.at(space, at(args, 0));
  const { policy, ids } = removalIn(args.slice(1));
  if (!stream) return ids.map(() => NO_ID);
  const references = new References(stream, policy);
  const answers = idsIn(ids).map((id) => {
    if (references.keeps(id)) return STILL_REFERENCED;
    references.drop(id);
    return stream.remove(id) ? DELETED : NO_ID;
  });
  if (answers.includes(DELETED)) reportAs(space, "xdel");
  if (answers.includes(DELETED) || references.hasChanged) stream.save();
  return answers;
};

/** XACKDEL key group [policy] IDS numids id... An entry that was pending, but is gone, counts as deleted. */
const acknowledgeAndRemove: Edit = (space, args) => {
  const stream = Stream.at(space, at(args, 0));
  const { policy, ids } = removalIn(args.slice(2));
  const groups = stream && new Groups(stream.parts);
  if (!stream || !groups?.get(checkedName(args[1]))) return ids.map(() => NO_ID);
  const references = new References(stream, policy);
  const answers = idsIn(ids).map((id) => {
    if (!groups.acknowledge(at(args, 1), id)) return NO_ID;
    if (references.keeps(id)) return STILL_REFERENCED;
    references.drop(id);
    if (stream.remove(id)) reportAs(space, "xdel");
    return DELETED;
  });
  if (answers.some((answer) => answer !== NO_ID)) stream.save();
  return answers;
};

const idsIn = (words: Args): Id[] => words.map((word) => idIn(word));

export const REFERENCE_EDITS = { xdelex: remove, xackdel: acknowledgeAndRemove } as const satisfies Record<
  string,
  Edit
>;

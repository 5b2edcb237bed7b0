/** Lets a restored shard take over the slots of a lost one. `kvstore restore` finds them, by asking every shard. */
import { randomBytes } from "node:crypto";
import { ReplyError, SYNTAX_ERROR } from "../../reply.ts";
import { latestEpoch } from "../../shards/record.ts";
import { SLOTS, type SlotRange } from "../../shards/slot.ts";
import type { Adoption, LostSlots } from "../../shards/types.ts";
import { restoreOperation } from "../../store/apply/staged-restore.ts";
import type { Operation } from "../../store/encoding/entry.ts";
import { ADOPTION_VERSION } from "../../store/versions.ts";
import { checkVersions } from "../access.ts";
import { activeShards, type Backend } from "../backend.ts";
import type { Args } from "../command.ts";

/** `args` are the epoch, then the first and the last slot of each range. */
export function planAdoption(backend: Backend, restoreId: string, args: Args): readonly Operation[] | ReplyError {
  const [shards, lost] = [activeShards(backend), parseLostSlots(args)];
  if (!lost) return SYNTAX_ERROR;
  if (shards?.storeId === undefined) return new ReplyError("ERR this member knows of no store with shards");
  const { shard } = shards.topology;
  const othersClaims = shards.map().filter((claim) => claim.shard !== shard);
  if (latestEpoch(othersClaims, lost.slots) >= lost.epoch) return new ReplyError("ERR another shard owns these slots");
  const adoption: Adoption = { ...lost, storeId: shards.storeId, shard, incarnation: randomBytes(8).toString("hex") };
  return checkVersions(backend, ADOPTION_VERSION) ?? [restoreOperation("adopt", restoreId, [JSON.stringify(adoption)])];
}

function parseLostSlots(args: Args): LostSlots | undefined {
  if (args.length < 3 || !args.every((arg) => /^\d{1,10}$/.test(String(arg)))) return undefined;
  const slots: SlotRange[] = [];
  for (let i = 1; i < args.length; i += 2) {
    const [first, last] = [Number(args[i]), Number(args[i + 1] ?? -1)];
    if (first <= (slots.at(-1)?.[1] ?? -1) || last < first || last >= SLOTS) return undefined;
    slots.push([first, last]);
  }
  return { slots, epoch: Number(args[0]) };
}

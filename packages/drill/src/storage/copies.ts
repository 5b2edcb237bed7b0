/** Keeps faults that destroy data away from its last copy. */

import type { Loss } from "@coracle/backup";
import { isPodReady, nameOf } from "@coracle/kube";
import { copiesOf } from "@coracle/kube/members";
import type { Pod } from "kubernetes-types/core/v1.js";
import { DrillError } from "../errors.ts";
import type { DataWatch } from "./data-watch.ts";

export interface CopiesContext {
  findLosses?(pod: string): Promise<readonly Loss[]>;
  readonly data?: DataWatch | undefined;
  pods(): Promise<readonly Pod[]> | readonly Pod[];
  waitFor(what: string, condition: () => Promise<boolean>): Promise<void>;
}

/**
 * Resolves with the names of the other members that hold the pod's data, once they are ready and checked. Rejects with
 * `impossible` if there is none, or if the system says that something would be lost. `sparesKeys` is for faults that
 * leave the files with private keys alone.
 */
export async function requireCopies(context: CopiesContext, pod: Pod, { sparesKeys = false } = {}): Promise<string[]> {
  const { data } = context;
  let copies: Pod[] = [];
  await context.waitFor(`the other members with the data of ${nameOf(pod)} to be ready`, async () => {
    copies = copiesOf(pod, await context.pods()).filter((copy) => !data?.isSuspect(nameOf(copy)));
    return copies.every(isPodReady);
  });
  if (copies.length === 0)
    throw new DrillError("impossible", `${nameOf(pod)} may hold the last intact copy of its data`);
  await data?.requireIntact();
  const losses = (await context.findLosses?.(nameOf(pod))) ?? [];
  const texts = losses.filter(({ kind }) => kind !== "keys" || !sparesKeys).map(({ text }) => text);
  if (texts.length > 0) throw new DrillError("impossible", `something would be lost (${texts.join(" ")})`);
  return copies.map(nameOf);
}

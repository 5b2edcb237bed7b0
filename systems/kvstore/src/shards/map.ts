/** The best-known owner of each slot: of all claims that a member has heard of, the latest. */
import { SLOTS } from "./slot.ts";
import type { Claim } from "./types.ts";

const NOBODY = -1;

export class SlotMap {
  /** In order of the slots. */
  readonly claims: readonly Claim[];
  readonly #owners = new Int32Array(SLOTS).fill(NOBODY);

  constructor(heard: readonly Claim[]) {
    const epochs = new Uint32Array(SLOTS);
    for (const { first, last, shard, epoch } of heard.toSorted((a, b) => a.epoch - b.epoch)) {
      this.#owners.fill(shard, first, last + 1);
      epochs.fill(epoch, first, last + 1);
    }
    const claims: Claim[] = [];
    for (let first = 0, slot = 1; slot <= SLOTS; slot++) {
      const [shard, epoch] = [this.#owners[first] as number, epochs[first] as number];
      if (this.#owners[slot] === shard && epochs[slot] === epoch) continue;
      if (shard !== NOBODY) claims.push({ first, last: slot - 1, shard, epoch });
      first = slot;
    }
    this.claims = claims;
  }

  ownerOf(slot: number): number | undefined {
    const owner = this.#owners[slot];
    return owner === NOBODY ? undefined : owner;
  }
}

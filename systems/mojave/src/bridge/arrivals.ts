/** Records the deposits in Bitcoin's newest blocks, so that users can follow them before they count. */
import type { Bytes } from "@coracle/evm";
import { outpointOf, timeOf } from "../bitcoin/block.ts";
import type { Place } from "../bitcoin/client.ts";
import { recordNames } from "../records/names.ts";
import { coinAt, sumOf } from "./coins.ts";
import { type Context, commit } from "./context.ts";
import { encodeSeen } from "./deposits.ts";
import { Draft } from "./ledger.ts";
import { receivedIn, visitBlock } from "./reading.ts";

type Deposits = ReadonlyMap<string, Bytes>;

const PREFIX = recordNames.uncredited("confirming", "");

export class Arrivals {
  readonly #context: Context;
  /** The records for each block that lacks confirmations, by its hash. */
  #blocks = new Map<string, Deposits>();
  #seen: string | undefined;

  constructor(context: Context) {
    this.#context = context;
  }

  /** `confirmed` is the last block that the bridge has read. */
  async update(confirmed: Place): Promise<void> {
    const { bitcoin, records, confirmations } = this.#context;
    const tip = await bitcoin.tip();
    if (this.#seen === confirmed.hash + tip.hash) return;
    const blocks = new Map<string, Deposits>();
    for (let height = confirmed.height + 1; height < confirmed.height + confirmations; height++) {
      const hash = await bitcoin.hashAt(height);
      if (hash) blocks.set(hash, this.#blocks.get(hash) ?? (await this.#read({ height, hash })));
    }
    const wanted = new Map([...blocks.values()].flatMap((deposits) => [...deposits]));
    const draft = new Draft(records);
    for (const [name, value] of [...records.list(PREFIX)]) {
      const next = wanted.get(name);
      if (!next) draft.delete(name);
      else if (Buffer.compare(next, value) === 0) wanted.delete(name);
    }
    for (const [name, value] of wanted) draft.set(name, value);
    await commit(this.#context, draft);
    this.#blocks = blocks;
    this.#seen = confirmed.hash + tip.hash;
  }

  async #read(place: Place): Promise<Deposits> {
    const { bitcoin, records, wallet, pause } = this.#context;
    const block = await bitcoin.block(place);
    const deposits = new Map<string, Bytes>();
    await visitBlock(block, pause, (transaction) => {
      const received = receivedIn(transaction, wallet.script);
      // The change of a payout is no deposit.
      if (received.length === 0 || transaction.inputs.some((input) => coinAt(records, outpointOf(input)))) return;
      const mined = { height: block.height, time: timeOf(block) };
      deposits.set(PREFIX + transaction.id, encodeSeen(transaction, sumOf(received), mined));
    });
    return deposits;
  }
}

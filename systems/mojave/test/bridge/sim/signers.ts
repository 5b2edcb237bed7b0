/**
 * The product's signers between the two models, without their signatures. Each vault needs two of three, and its third is
 * dishonest: it refuses the honest leader, and signs whatever a dishonest one gets from a single honest signer.
 */
import type { BridgeFault } from "@coracle/bridge/simulation";
import { type Bytes, fromHex } from "@coracle/evm";
import type { Random } from "@coracle/sim";
import { confirmed } from "../../../src/bitcoin/follow.ts";
import { KEY_INPUT_SIZE, type UnsignedTransaction } from "../../../src/bridge/ledger/plan.ts";
import type { SigningProposal, Vault, Vaults } from "../../../src/bridge/ledger/vaults.ts";
import { withoutSignatures } from "../../../src/bridge/transactions/wallet.ts";
import { Cosigner } from "../../../src/custody/cosigner.ts";
import type { SettledTransfers } from "../../../src/custody/transfers.ts";
import { MojaveError } from "../../../src/errors.ts";
import { Journal } from "../../../src/records/journal.ts";
import { MAX_INPUTS, type Network } from "./bitcoin.ts";
import type { RollupModel } from "./rollup.ts";

export interface Surroundings {
  readonly network: Network;
  readonly rollup: RollupModel;
  readonly confirmations: number;
  readonly maxFeeRate: number;
  /** Notes for which withdrawals it is, and returns its bytes. */
  readonly encode: (transaction: UnsignedTransaction) => Promise<Bytes>;
}

const NOTHING = new Uint8Array();
const vaultOf = (byte: string, hasSigners: boolean): Vault => ({
  address: byte,
  script: fromHex(`0x5120${byte.repeat(32)}`),
  inputSize: hasSigners ? 108 : KEY_INPUT_SIZE,
  ...(hasSigners && { quorum: { threshold: 2, keys: [], leaf: NOTHING, controlBlock: NOTHING } }),
});

export class Signers {
  /** What honest signers have signed, and must not have. */
  readonly problems: string[] = [];
  /** The operators' setting. */
  list: Vaults["list"];
  /** The refunds that their operators have approved. */
  readonly approvals = new Map<string, string>();
  readonly #world: Surroundings;
  readonly #honest: (Cosigner | undefined)[] = [undefined, undefined];
  /** What the first one's Bitcoin node has, if it lags. */
  #lagging: Network["chain"] | undefined;
  #isAway = false;
  #isCheating = false;

  constructor(world: Surroundings, beginsWithKey: boolean) {
    this.#world = world;
    this.list = [vaultOf("bb", !beginsWithKey)];
  }

  /** Undefined while the sequencers' key is to hold the coins. */
  get vaults(): Vaults | undefined {
    const { list } = this;
    return list.at(-1)?.quorum && { list, sign: (transaction, proposal) => this.#sign(transaction, proposal) };
  }

  /** `restart` makes the leader read the setting again. */
  faults(restart: () => void): Record<string, BridgeFault> {
    const addVault = () => {
      if (this.list.length < 4) this.list = [...this.list, vaultOf(`c${this.list.length}`, true)];
      this.#honest.fill(undefined);
      return void restart();
    };
    const cheat = () => {
      this.#isCheating = true;
      return () => {
        this.#isCheating = false;
      };
    };
    return {
      "new signers": addVault,
      "new signers again": addVault,
      "a dishonest sequencer": cheat,
      "a dishonest sequencer again": cheat,
      "a signer loses its disk": (random) => void this.#honest.splice(random.int(2), 1, undefined),
      "a signer is away": () => {
        this.#isAway = true;
        return () => {
          this.#isAway = false;
        };
      },
      "a signer lags": () => {
        this.#lagging = this.#world.network.chain;
        return () => {
          this.#lagging = undefined;
        };
      },
    };
  }

  async step(random: Random): Promise<void> {
    for (let count = 0; this.#isCheating && count < 2; count++) await this.#cheat(random);
  }

  /** What one honest signer would sign. */
  async decide(index: number, proposal: SigningProposal) {
    this.#honest[index] ??= this.#open(index);
    await this.#honest[index].update();
    return this.#honest[index].decide(proposal, await this.#honest[index].factsFor(proposal));
  }

  async #sign(transaction: UnsignedTransaction, proposal: SigningProposal): Promise<Bytes> {
    const needsSigners = this.list[0].quorum || transaction.coins.some(({ script }) => script && script[2] !== 0xbb);
    for (const index of needsSigners ? [0, 1] : []) {
      const decision = this.#isAway ? "away" : await this.decide(index, proposal);
      if (typeof decision === "string") throw new MojaveError("refused", decision);
      if (withoutSignatures(decision).id !== withoutSignatures(transaction).id)
        throw new MojaveError("refused", "it plans another transaction");
    }
    return this.#world.encode(transaction);
  }

  /** Asks for anything, and sends what it gets at once, or keeps it for later. */
  async #cheat(random: Random): Promise<void> {
    const { network, rollup, maxFeeRate, encode } = this.#world;
    const count = Number(rollup.count()) + 1;
    const some = Array.from({ length: random.pick([1, 1, 2, 3]) }, () => count - 1 - random.int(Math.min(count, 5)));
    const numbers = [...new Set(some)].sort((a, b) => a - b);
    const kind = random.pick(["payout", "payout", "payout", "merge", "move"] as const);
    const feeRate = random.pick([1, 3, 10, maxFeeRate, maxFeeRate + 10]);
    const decision = await this.decide(random.int(2), { kind, numbers, feeRate });
    if (typeof decision === "string") return;
    if (feeRate > maxFeeRate) this.problems.push(`a signer has signed for the fee rate ${feeRate}`);
    const sent = network.keep(await encode(decision));
    if (random.chance(0.4)) network.revive(sent);
  }

  #open(index: number): Cosigner {
    const { network, rollup, confirmations, maxFeeRate } = this.#world;
    const node = network.answers(() => (index === 0 ? this.#lagging : undefined));
    return new Cosigner({
      ...{ key: NOTHING, chain: "regtest", maxFeeRate, maxInputs: MAX_INPUTS, allowsUnbacked: false },
      custody: { fromHeight: 0, vaults: this.list },
      bitcoin: confirmed(node, confirmations),
      approvedRefund: async (id) => this.approvals.get(id),
      rollup: transfersOf(() => rollup.at(rollup.settled)),
      entriesPerStep: 2,
      scriptOf: (address) => (address.startsWith("0x") ? fromHex(address) : undefined),
      yieldNow: async () => undefined,
    });
  }
}

/** `settled` returns the chain up to its last confirmed commitment. Whatever is new at an update becomes one block. */
export function transfersOf(settled: () => ReturnType<RollupModel["at"]>): SettledTransfers {
  const journal: SettledTransfers["journal"] = new Journal();
  let known: Pick<RollupModel, "mints" | "withdrawals"> = { mints: [], withdrawals: [] };
  const begins = (list: readonly unknown[], start: readonly unknown[]) => start.every((each, at) => each === list[at]);
  return {
    journal,
    get count() {
      return journal.length;
    },
    async update() {
      const { height = 0n, mints = [], withdrawals = [] } = settled() ?? {};
      if (!begins(mints, known.mints) || !begins(withdrawals, known.withdrawals)) {
        journal.truncate(0);
        known = { mints: [], withdrawals: [] };
      }
      journal.push({
        height,
        mints: mints.map((mint, number) => ({ ...mint, number: BigInt(number) })).slice(known.mints.length),
        withdrawals: withdrawals.slice(known.withdrawals.length),
      });
      known = { mints, withdrawals };
    },
  };
}

/** What signers add to the simulation: an operator who pays for moves and losses, late deposits, and a sequencer that mints. */

import type { BridgeHealth } from "@coracle/bridge";
import type { BridgeFault, BridgeWorld } from "@coracle/bridge/simulation";
import { areEqual, type Bytes } from "@coracle/evm";
import type { Random } from "@coracle/sim";
import { accountScript } from "../../../src/bridge/deposits/deposits.ts";
import { unsweptAt } from "../../../src/bridge/deposits/unswept.ts";
import { totalsIn } from "../../../src/bridge/ledger/draft.ts";
import { activeScript, rotatedScripts } from "../../../src/bridge/ledger/vaults.ts";
import { dueFrom } from "../../../src/bridge/ledger/withdrawal-queue.ts";
import { vaultMoveIn } from "../../../src/bridge/withdrawals/payout-tag.ts";
import { WITHDRAWALS_ADDRESS } from "../../../src/bridge/withdrawals/withdrawals.ts";
import { GWEI_PER_SATOSHI, origins } from "../../../src/records/mints.ts";
import { ACCOUNT } from "./rollup.ts";
import { Signers, type Surroundings } from "./signers.ts";

const MAX_STEPS = 120;

export class CustodyModel {
  readonly signers: Signers;
  readonly #world: Surroundings;

  constructor(world: Surroundings, beginsWithKey: boolean) {
    this.#world = world;
    this.signers = new Signers(world, beginsWithKey);
  }

  get moves(): number {
    return this.#world.network.chain.flatMap(({ transactions }) => transactions).filter(vaultMoveIn).length;
  }

  /** No fork undoes a confirmed move. Deposits to the new vault could come before it, and would be nobody's. */
  get floor(): number {
    const { network, confirmations } = this.#world;
    const isMove = (sent) => sent.spends.length > 0 && vaultMoveIn(sent);
    const height = network.chain
      .slice(0, 1 - confirmations)
      .findLastIndex(({ transactions }) => transactions.some(isMove));
    return height < 0 ? 0 : height + confirmations;
  }

  faults(restart: () => void): Record<string, BridgeFault> {
    const late = (random: Random) => void this.#pay(random.pick(this.#used), 50_000n, ACCOUNT);
    return { ...this.signers.faults(restart), "a deposit to any address that the bridge has had": late };
  }

  /** A gift makes up for a shortfall, pays for moves, and spares a withdrawal the fees of many small coins. */
  operate(random: Random, { problems }: BridgeHealth): void {
    const isNeeded = problems.length > 0 || [...dueFrom(this.#world.rollup.records)].some(({ obstacle }) => obstacle);
    if (isNeeded && this.signers.vaults && random.chance(0.1)) this.#pay(this.#own, 300_000n, WITHDRAWALS_ADDRESS);
  }

  /** Resolves with what is wrong. All coins must get to the last vault. Then the sequencer mints, and withdraws. */
  async finish(world: BridgeWorld, random: Random): Promise<readonly string[]> {
    const { rollup } = this.#world;
    if (!this.signers.vaults) return this.signers.problems;
    for (let step = 0; this.#left > 0n || (await world.health()).waiting > 0; step++) {
      if (step === MAX_STEPS)
        return [`${this.#left} satoshis stay in earlier vaults: ${(await world.health()).problems}`];
      await world.step(random);
    }
    for (let step = 0; step < 8; step++) await world.step(random);
    const { held } = totalsIn(rollup.records);
    const origin = random.pick([origins.testCoins, origins.bitcoin, origins.returned]);
    rollup.mints = [...rollup.mints, { origin, to: ACCOUNT, gwei: (held + 20_000n) * GWEI_PER_SATOSHI, source: "" }];
    rollup.balance += 20_000n;
    rollup.withdraw(20_000n, `0x0014${"44".repeat(20)}`);
    rollup.settled = rollup.height;
    const decision = await this.signers.decide(1, {
      kind: "payout",
      numbers: [Number(rollup.count()) - 1],
      feeRate: 2,
    });
    return typeof decision === "string" ? this.signers.problems : ["a signer pays what the sequencer has minted"];
  }

  get #own(): Bytes {
    return activeScript(this.#world.rollup.records, this.signers.list[0].script);
  }

  get #used(): readonly Bytes[] {
    return [this.signers.list[0].script, ...rotatedScripts(this.#world.rollup.records)];
  }

  /** What earlier vaults have, but for late deposits that are small, name no account, or were credited before a reorg. */
  get #left(): bigint {
    const { network } = this.#world;
    const earlier = this.signers.list.slice(0, -1);
    let sum = 0n;
    for (const [outpoint, { script, value }] of network.tip.coins) {
      const { spends = [], outputs = [] } = network.seen.get(outpoint.slice(0, 64)) ?? {};
      const counts = value > 2_000n && (spends.length > 0 || outputs.some((output) => output.value === 0n));
      if (
        counts &&
        unsweptAt(this.#world.rollup.records, outpoint)?.to !== "" &&
        earlier.some((vault) => areEqual(vault.script, script))
      )
        sum += value;
    }
    return sum;
  }

  #pay(script: Bytes, amount: bigint, account: Bytes): void {
    this.#world.network.pay([
      { amount, script },
      { amount: 0n, script: accountScript(account) },
    ]);
  }
}

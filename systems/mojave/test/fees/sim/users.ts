/** What others do on Bitcoin: they spend unconfirmed payouts, force transactions, and ask signers for children. */
import type { Random } from "@coracle/sim";
import type { Bitcoin } from "../../../src/bitcoin/client.ts";
import { encodeChild } from "../../../src/bridge/transactions/child-proposal.ts";
import { EnvelopeSender } from "../../../src/forced/sender.ts";
import type { Sent } from "../../bridge/sim/bitcoin.ts";
import type { Signers } from "../../bridge/sim/signers.ts";
import type { PolicyNetwork } from "./mempool.ts";
import { scriptOf, signForVault, spend, taprootFor } from "./stand-ins.ts";

export const USER = 0x55;

/** The first recipient spends his output: once, or until the payout has all the descendants that it may have. */
export function pin(network: PolicyNetwork, payout: Sent, random: Random): boolean {
  const [count, size] = random.pick([
    [1, 110],
    [1, 9_400],
    [1, 9_400],
    [1, 99_000],
    [24, 110],
  ]);
  const fee = BigInt(Math.ceil(size * Math.max(network.relayRate, network.poolRate) * random.between(1, 3)));
  for (let link = 0, parent = payout; link < count; link++) {
    const value = parent.outputs[0].value - fee;
    if (value < 1_000n) return link > 0;
    const raw = spend([{ txid: parent.id, index: 0 }], [{ value, script: scriptOf(USER) }]);
    parent = Object.assign(network.keep(raw), { size });
    if (network.accept(parent)) return link > 0;
  }
  return true;
}

/** `funds` has paid the user's only coin. */
export const forcingUser = (bitcoin: Bitcoin, funds: Sent, bytes: number, maxFeeRate: number) =>
  new EnvelopeSender({
    bitcoin,
    maxFeeRate,
    taproot: taprootFor(USER),
    script: Buffer.alloc(bytes),
    key: Buffer.alloc(32),
    outputs: [],
    change: scriptOf(USER),
    async pay(output, feeRate) {
      const size = 154;
      const fee = BigInt(Math.ceil(size * feeRate));
      const change = { script: scriptOf(USER), value: funds.outputs[0].value - output.value - fee };
      return { raw: spend([{ txid: funds.id, index: 0 }], [output, change]), fee, size };
    },
  });

/** A dishonest sequencer names any parent, and tries to take more than its own coin. Resolves with what was signed. */
export async function askForChild(network: PolicyNetwork, signers: Signers, random: Random): Promise<Sent | undefined> {
  const parent = random.pick(network.pool);
  const script = scriptOf(USER);
  const sponsors = [{ outpoint: `${network.pay([{ amount: 900_000n, script }]).id}:0`, satoshis: 900_000n, script }];
  const child = encodeChild({ parent, sponsors, change: { script, value: random.pick([8_000n, 8_000n, 920_000n]) } });
  const decision = await signers.decide(0, { kind: "child", numbers: [], feeRate: 1, child });
  const sent = typeof decision === "string" ? undefined : network.keep(signForVault(decision, true));
  return sent?.fee >= 0n ? sent : undefined;
}

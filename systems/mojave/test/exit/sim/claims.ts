/**
 * The product's `claim` and exit service, with real signatures, and a fee market for each signer. Two of three must sign.
 * The third is away, honest, or lends its key to a stranger, who keeps what he gets and may hand it to a miner later.
 */
import assert from "node:assert";
import { type Bytes, fromHex, toHex } from "@coracle/evm";
import type { Random } from "@coracle/sim";
import { RawTx } from "@scure/btc-signer";
import type { Bitcoin } from "../../../src/bitcoin/client.ts";
import { confirmed } from "../../../src/bitcoin/follow.ts";
import { accountScript } from "../../../src/bridge/deposits/deposits.ts";
import { virtualSize } from "../../../src/bridge/ledger/plan.ts";
import { withoutSignatures } from "../../../src/bridge/transactions/wallet.ts";
import { Cosigner } from "../../../src/custody/cosigner.ts";
import { codeOf, messageOf } from "../../../src/errors.ts";
import { type Claim, claim } from "../../../src/exit/claim.ts";
import { exitProposal } from "../../../src/exit/payout.ts";
import type { ExitService } from "../../../src/exit/protocol.ts";
import type { ExitSigner } from "../../../src/exit/signers.ts";
import { bidAgainst, rateOf, targetRate } from "../../../src/fees/rate.ts";
import { GWEI_PER_SATOSHI, origins } from "../../../src/records/mints.ts";
import { type ExitContext, exitService } from "../../../src/signer/exit.ts";
import { Network, type Sent } from "../../bridge/sim/bitcoin.ts";
import { KEYS, VAULTS } from "../../bridge/sim/quorum.ts";
import { ACCOUNT } from "../../bridge/sim/rollup.ts";
import { transfersOf } from "../../bridge/sim/signers.ts";
import { type Blocks, NodeModel, type Policy } from "./node.ts";

export const MAX_FEE_RATE = 200;
const [DEPOSIT, AMOUNT] = [10_000_000n, 1_000_000n];
const [VAULT] = VAULTS;

export interface Scenario {
  /** Of the honest signers that run. */
  readonly signers: readonly (Policy & { readonly isReleased?: boolean })[];
  readonly claimant: Policy;
  /** For each withdrawal: its limit, if it names one. */
  readonly limits: readonly (bigint | undefined)[];
}

export class ClaimWorld {
  /** What all nodes read from the last blocks. */
  blocks: Blocks = { blockRates: [], emptyBlocks: Number.POSITIVE_INFINITY };
  readonly #random: Random;
  readonly #network: Network;
  readonly #claimant: NodeModel;
  readonly #withdrawals;
  readonly #signers;
  /** The transactions for the present head that miners have heard of. */
  #relayed: Sent[] = [];
  readonly #kept: Sent[] = [];

  constructor(random: Random, { signers, claimant, limits }: Scenario) {
    this.#random = random;
    this.#network = new Network(random.fork());
    this.#network.pay([
      { amount: DEPOSIT, script: VAULT.script },
      { amount: 0n, script: accountScript(ACCOUNT) },
    ]);
    this.#network.mine();
    this.#claimant = new NodeModel(claimant);
    this.#withdrawals = limits.map((maxFee, index) => ({
      ...{ number: BigInt(index), from: ACCOUNT, satoshis: AMOUNT, to: `0x0014${`1${index}`.repeat(20)}` },
      ...{ height: 1n, time: 0, hash: "", ...(maxFee !== undefined && { maxFee }) },
    }));
    this.#signers = signers.map((policy, index) => this.#openSigner(policy, KEYS[index] as Bytes));
  }

  /** Resolves with the message if it is refused. */
  claim(): Promise<Claim | string> {
    const signers = this.#signers.map(
      ({ service }, index): ExitSigner => ({
        name: `signer ${index}`,
        call: (method, [a, b]) => service[method](a, b),
      }),
    );
    return claim(this.#clientOf(this.#claimant), signers).catch(reasonOf);
  }

  /** The stranger has one key, so one honest signature is enough. Resolves with whether he got it. */
  async askAsStranger(feeRate: number): Promise<boolean> {
    const { cosigner, service, node } = this.#random.pick(this.#signers);
    await cosigner.update();
    const proposal = exitProposal(cosigner.view, feeRate);
    const planned = typeof proposal === "string" ? proposal : cosigner.decide(proposal);
    if (typeof planned === "string") return false;
    const { id, bytes } = withoutSignatures(planned);
    if ("refusal" in (await service.signPayout(feeRate, id))) return false;
    const asked = this.#bidOf(node) ?? targetRate({ ...node.policy, ...this.blocks });
    assert(
      feeRate <= Math.min(MAX_FEE_RATE, asked + 2.001 + 1e-9),
      `a stranger got ${feeRate} where ${asked} would do`,
    );
    assert(feeRate >= (this.blocks.blockRates[0] ?? 0) / 2, `a stranger got ${feeRate}, far below the full blocks`);
    const sent = this.#parse(bytes);
    this.#kept.push(sent);
    if (this.#random.chance(0.7)) this.#relay(sent);
    return true;
  }

  /** Miners take the best transaction that pays this rate. */
  mine(minRate: number): void {
    this.#mineWith(this.#relayed.findLast((sent) => rateOf(sent) >= minRate));
  }

  /** A miner takes each of the stranger's transactions that is still valid. */
  mineKept(): void {
    for (const sent of this.#kept.splice(0))
      if (this.#network.tip.coins.has(sent.spends[0] as string)) this.#mineWith(sent);
  }

  /** A node restarts without its mempool. */
  loseMempool(): void {
    this.#random.pick(this.#nodes).waiting = undefined;
  }

  /** Throws if a withdrawal was paid twice, or has paid more than its limit. */
  countUnpaid(): number {
    const outputs = this.#network.chain.flatMap(({ transactions }) => transactions.flatMap((sent) => sent.outputs));
    return this.#withdrawals.filter(({ number, to, maxFee = AMOUNT / 4n }) => {
      const [payment, second] = outputs.filter(({ script }) => toHex(script) === to);
      assert(!second, `withdrawal ${number} was paid twice`);
      assert(!payment || AMOUNT - payment.value <= maxFee, `withdrawal ${number} paid more than its limit`);
      return !payment;
    }).length;
  }

  get #nodes(): readonly NodeModel[] {
    return [this.#claimant, ...this.#signers.map(({ node }) => node)];
  }

  #bidOf(node: NodeModel): number | undefined {
    return bidAgainst({ ...node.policy, ...this.blocks }, node.entry, MAX_FEE_RATE);
  }

  #mineWith(sent: Sent | undefined): void {
    this.#network.pool = sent ? [sent] : [];
    this.#network.mine(0);
    for (const node of this.#nodes) node.missedBlocks++;
    if (!sent) return;
    this.#relayed = [];
    for (const node of this.#nodes) node.waiting = undefined;
  }

  #relay(sent: Sent): void {
    this.#relayed.push(sent);
    for (const node of this.#nodes) node.accept(sent);
  }

  #parse(raw: Bytes): Sent {
    const { witnesses: _, ...fields } = RawTx.decode(raw);
    const sent = this.#network.keep(RawTx.encode({ ...fields, segwitFlag: false }));
    return { ...sent, size: virtualSize(0, sent.outputs) + sent.inputs.length * VAULT.inputSize };
  }

  #clientOf(node: NodeModel): Bitcoin {
    const client: Bitcoin = {
      ...this.#network.answers(() => undefined),
      until: () => client,
      feeMarket: async () => ({ ...node.policy, ...this.blocks }),
      mempoolSpender: async () => node.entry,
      send: async (raw) => {
        const sent = this.#parse(raw);
        // Nodes announce a transaction only once.
        if (node.waiting?.id === sent.id) return undefined;
        return node.accept(sent) ?? void this.#relay(sent);
      },
    };
    return client;
  }

  #openSigner(policy: Scenario["signers"][number], key: Bytes) {
    const node = new NodeModel(policy);
    const bitcoin = this.#clientOf(node);
    const mints = [{ origin: origins.bitcoin, to: ACCOUNT, gwei: DEPOSIT * GWEI_PER_SATOSHI, source: "" }];
    const cosigner = new Cosigner({
      ...{ key, chain: "regtest", maxFeeRate: MAX_FEE_RATE, allowsUnbacked: false, scriptOf: fromHex },
      bitcoin: confirmed(bitcoin, 1),
      custody: { fromHeight: 1, vaults: VAULTS },
      rollup: transfersOf(() => ({ height: 1n, balance: 0n, mints, withdrawals: this.#withdrawals })),
      yieldNow: async () => undefined,
    });
    const context = {
      bitcoin,
      cosigner,
      follower: { progress: { first: ACCOUNT } },
      chain: { reader: { chainId: 1n } },
    };
    const service = exitService((work) =>
      cosigner
        .update()
        .then(() => work(context as unknown as ExitContext))
        .catch((error) => ({ refusal: reasonOf(error) })),
    );
    return { node, cosigner, service: policy.isReleased ? asReleased(service, () => this.#bidOf(node)) : service };
  }
}

function reasonOf(error: unknown): string {
  if (codeOf(error) !== "refused") throw error;
  return messageOf(error);
}

/** Release 0.3.0 plans only at its bid, and signs from half of it up to it. */
const asReleased = (service: ExitService, bidOf: () => number | undefined): ExitService => ({
  ...service,
  planPayout: () => service.planPayout(),
  async signPayout(feeRate, txid) {
    const [rate, bid = 0] = [Number(feeRate), bidOf()];
    return rate >= bid / 2 && rate <= bid ? service.signPayout(rate, txid) : { refusal: `0.3.0 wants ${bid}` };
  },
});

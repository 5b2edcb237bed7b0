/** A multisig signer's core: reads Bitcoin and the rollup, decides, and signs. Only its key must survive a restart. */

import type { Bytes } from "@coracle/evm";
import { schnorr } from "@noble/curves/secp256k1.js";
import type { BlockSource } from "../bitcoin/follow.ts";
import { networkOf } from "../bitcoin/keys.ts";
import { sumOf } from "../bridge/ledger/coins.ts";
import type { YieldNow } from "../bridge/ledger/draft.ts";
import { scriptOf } from "../bridge/ledger/payout.ts";
import { type SigningProposal, type Vault, vaultWith } from "../bridge/ledger/vaults.ts";
import { assertSums } from "../bridge/transactions/sums.ts";
import { withoutSignatures } from "../bridge/transactions/wallet.ts";
import { FEE_LIMIT_BLOCKS } from "../bridge/withdrawals/fee-limit.ts";
import { Accountant, type AccountantOptions } from "./accountant.ts";
import { type Decision, decide, orderOf, type SignerView } from "./decide.ts";
import type { SweepFacts } from "./decide-sweep.ts";
import { inputsOf, type VaultInput } from "./inputs.ts";
import { acceptanceOf, type SignAnswer, type SignRequest } from "./protocol.ts";
import { VaultReader } from "./reader.ts";
import { type Custody, MAX_VAULT_INPUTS, publicKeyOf } from "./setting.ts";
import type { SettledTransfers } from "./transfers.ts";

export interface CosignerOptions extends Pick<AccountantOptions, "entriesPerStep"> {
  readonly key: Bytes;
  /** The signer's own list of multisig addresses (vaults). Whoever can change it for a quorum can move the coins. */
  readonly custody: Custody;
  /** The name of Bitcoin's chain. */
  readonly chain: string;
  /** Only the blocks that have enough confirmations. */
  readonly bitcoin: BlockSource;
  /** Default: one that reads `bitcoin` from the height in `custody`. */
  readonly reader?: VaultReader;
  readonly rollup: SettledTransfers;
  /** The rollup's last block that was committed up to this height of Bitcoin. Without it, no fee limit expires. */
  readonly committedBy?: (bitcoinHeight: number) => bigint | undefined;
  /** Must not be above the leader's. Default: `FEE_LIMIT_BLOCKS`. */
  readonly feeLimitBlocks?: number | undefined;
  /** In satoshis per virtual byte. */
  readonly maxFeeRate: number;
  /** Whether the rollup may begin with test coins. */
  readonly allowsUnbacked: boolean;
  readonly yieldNow: YieldNow;
  /** The address to which this signer's operator has approved a stray payment's refund. Default: none. */
  readonly approvedRefund?: ((id: string) => Promise<string | undefined>) | undefined;
  /** Must be the leader's. Default: 200. */
  readonly maxInputs?: number;
  /** Default: by the addresses of the chain. */
  readonly scriptOf?: (address: string) => Bytes | undefined;
}

export interface CosignerStatus {
  /** The vault that takes deposits. Undefined if the signer's setting lacks it. */
  readonly address: string | undefined;
  /** The last block of Bitcoin that was read. */
  readonly height: number | undefined;
  /** In satoshis. Until a payout's commitment or a mint's deposit is read, they may show a shortfall. */
  readonly held: string;
  readonly owed: string;
  readonly shortfall: string;
  /** The number of withdrawals that signers have paid, and the first withdrawal that was theirs to pay. */
  readonly paid: number;
  readonly firstWithdrawal: number;
  /** Whether the key is one of that vault's. */
  readonly isMember: boolean;
}

export class Cosigner {
  readonly #options: CosignerOptions;
  readonly #reader: VaultReader;
  readonly #accountant: Accountant;
  #publicKey: string | undefined;

  constructor(options: CosignerOptions) {
    const { bitcoin, custody } = options;
    this.#options = options;
    this.#reader = options.reader ?? new VaultReader(bitcoin, custody.vaults[0].script, custody.fromHeight);
    const beganWithKey = !custody.vaults[0].quorum;
    this.#accountant = new Accountant({ ...options, vault: this.#reader, beganWithKey, scriptOf: this.#scriptOf });
  }

  /** Reads what is new on both chains. Don't call it twice at once. */
  async update(): Promise<void> {
    await this.#reader.update();
    await this.#options.rollup.update(this.#options.yieldNow);
    await this.#accountant.update();
  }

  decide(proposal: SigningProposal, facts: SweepFacts = {}): Decision {
    return decide({ ...this.#view(), ...facts }, proposal);
  }

  /** Looks up what `decide` needs for a forward or a refund. */
  async factsFor({ kind, coin, source }: SigningProposal): Promise<SweepFacts> {
    const { bitcoin, approvedRefund } = this.#options;
    const address = kind === "refund" && coin ? await approvedRefund?.(coin) : undefined;
    const approved = address === undefined ? undefined : this.#scriptOf(address);
    if (!source || !("height" in source)) return { approved };
    // In a later block, the coin may be a deposit that this signer has not counted yet.
    const hash = source.height <= (this.#reader.height ?? -1) && (await bitcoin.hashAt(source.height));
    return { approved, block: hash ? await bitcoin.block({ height: source.height, hash }) : undefined };
  }

  async sign(request: SignRequest): Promise<SignAnswer> {
    const inputs = await this.#inputsFor(request);
    if (typeof inputs === "string") return { refusal: inputs };
    if (!inputs.some(({ vault }) => this.#isMemberOf(vault))) return { refusal: "its key is not one of this vault" };
    const signatures: string[] = [];
    for (const { vault, hash } of inputs) {
      await this.#options.yieldNow();
      signatures.push(
        this.#isMemberOf(vault) ? Buffer.from(schnorr.sign(hash, this.#options.key)).toString("hex") : "",
      );
    }
    return { key: this.#key, signatures };
  }

  status(): CosignerStatus {
    const view = this.#view();
    const { liabilities, state, vaults } = view;
    const [vault, held] = [vaultWith(vaults, state.vaultScript), sumOf(orderOf(view).coins)];
    // Signers don't track payouts by the sequencers' key, so they count no debt until the move to the multisig.
    const owed = vault?.quorum ? liabilities.owed : 0n;
    return {
      ...{ address: vault?.address, height: this.#reader.height, held: String(held), owed: String(owed) },
      shortfall: String(owed > held ? owed - held : 0n),
      ...{ paid: liabilities.paid, firstWithdrawal: Number(state.firstWithdrawal) },
      isMember: vault !== undefined && this.#isMemberOf(vault),
    };
  }

  /** What its decisions rest on, as of the last `update`. */
  get view(): SignerView {
    return this.#view();
  }

  get #key(): string {
    this.#publicKey ??= publicKeyOf(this.#options.key);
    return this.#publicKey;
  }

  readonly #scriptOf = (address: string): Bytes | undefined =>
    this.#options.scriptOf ? this.#options.scriptOf(address) : scriptOf(address, networkOf(this.#options.chain));

  #isMemberOf({ quorum }: Pick<Vault, "quorum">): boolean {
    return quorum?.keys.includes(this.#key) ?? false;
  }

  /** The inputs to sign, or the reason for refusing. An "accept" request signs approval of the newest vault. */
  async #inputsFor(request: SignRequest): Promise<readonly VaultInput[] | string> {
    const { vaults } = this.#options.custody;
    if (request.kind === "accept") {
      const vault = vaults.at(-1) as Vault;
      return vault.address === request.address
        ? [{ vault, hash: acceptanceOf(vault) }]
        : "its CUSTODY ends with another vault";
    }
    const decision = this.decide(request, await this.factsFor(request));
    if (typeof decision === "string") return decision;
    assertSums(decision, request, vaults);
    if (withoutSignatures(decision).id === request.txid) return inputsOf(decision, vaults);
    return `it plans another transaction, having read Bitcoin up to block ${this.#reader.height}`;
  }

  #view(): SignerView {
    const { custody, maxFeeRate, maxInputs = MAX_VAULT_INPUTS } = this.#options;
    const [{ vaults }, { state }] = [custody, this.#reader];
    const { committedBy, feeLimitBlocks = FEE_LIMIT_BLOCKS } = this.#options;
    const limitsExpiredUpTo = committedBy?.((this.#reader.height ?? 0) - feeLimitBlocks) ?? 0n;
    return { vaults, maxFeeRate, maxInputs, state, limitsExpiredUpTo, liabilities: this.#accountant.liabilities };
  }
}

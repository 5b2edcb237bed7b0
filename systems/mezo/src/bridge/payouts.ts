/**
 * Collects validators' signatures for withdrawals, and calls the contract once there are enough. Nothing is decided
 * here: the contract checks each signature and pays each withdrawal only once. Nothing is stored, because validators
 * send their signatures again until the payment is final.
 */
import { type Address, type Bytes, concat, fromHex, toHex } from "@coracle/evm";
import type { Logger } from "@coracle/pod";
import { MezoError, messageOf } from "../errors.ts";
import { openSender } from "../ethereum/sender.ts";
import type { Account } from "../keys/account.ts";
import { inputOf, PrecompileClient } from "../precompiles/client.ts";
import { bitcoinBridge, ecdsa, entryOf, type Payer, type Withdrawal, withdrawalDigest } from "./attestation.ts";
import type { EthereumNode } from "./ethereum-node.ts";
import { quantityOf } from "./logs.ts";

export interface PayoutsOptions {
  readonly node: EthereumNode;
  /** Address of the BitcoinBridge contract. */
  readonly bridge: string;
  /** The account that pays Ethereum's fees. Default: an account of the node, which development nodes have. */
  readonly account?: Account | undefined;
  readonly logger: Pick<Logger, "info" | "warn">;
  /** Aborts pending requests. */
  readonly signal: AbortSignal;
}

interface Terms extends Payer {
  /** How many validators must sign. */
  readonly threshold: bigint;
}

interface Claim {
  readonly withdrawal: Withdrawal;
  /** Signatures by the signer's address. */
  readonly signatures: Map<string, Bytes>;
  isSending: boolean;
}

/**
 * The maximum number of withdrawals to remember. That is enough, because validators send signatures for the oldest ones
 * first.
 */
const MOST_CLAIMS = 1000;

export class Payouts {
  readonly #options: PayoutsOptions;
  readonly #contract: ReturnType<typeof bitcoinBridge>;
  readonly #latest: PrecompileClient;
  readonly #finalized: PrecompileClient;
  readonly #claims = new Map<string, Claim>();
  readonly #validators = new Set<string>();
  #terms: Terms | undefined;

  constructor(options: PayoutsOptions) {
    this.#options = options;
    this.#contract = bitcoinBridge(options.bridge);
    this.#latest = new PrecompileClient(options.node);
    this.#finalized = new PrecompileClient(options.node, "finalized");
  }

  /** Returns the contract's settings. */
  async terms(): Promise<Terms> {
    if (this.#terms) return this.#terms;
    const { node, signal } = this.#options;
    const chainId = BigInt(quantityOf(await node.request("eth_chainId", [], signal)));
    const [token] = await this.#latest.view(this.#contract, "tbtcToken");
    const [threshold] = await this.#latest.view(this.#contract, "attestationThreshold");
    this.#terms = { chainId, token, threshold };
    return this.#terms;
  }

  /**
   * Takes a validator's signature. Resolves with whether the withdrawal was paid and that payment is final. Rejects
   * with MezoError `invalid` if the contract would not accept the signature.
   */
  async offer(withdrawal: Withdrawal, signature: Bytes): Promise<boolean> {
    const { sequence, recipient, amount } = withdrawal;
    const name = `${sequence} ${toHex(recipient)} ${amount}`;
    const [isPaid] = await this.#finalized.view(this.#contract, "confirmedUnlocks", sequence);
    if (isPaid) this.#claims.delete(name);
    else await this.#count(name, withdrawal, signature);
    return isPaid;
  }

  async #count(name: string, withdrawal: Withdrawal, signature: Bytes): Promise<void> {
    const terms = await this.terms();
    const signer = ecdsa.signerOf(withdrawalDigest(withdrawal, terms), signature);
    if (!signer || !(await this.#isValidator(fromHex(signer))))
      throw new MezoError("invalid", `The bridge's contract knows no validator ${signer ?? "with this signature"}.`);
    const claim = this.#claims.get(name) ?? { withdrawal, signatures: new Map(), isSending: false };
    if (!this.#claims.has(name) && this.#claims.size >= MOST_CLAIMS)
      throw new MezoError("unreachable", `${MOST_CLAIMS} withdrawals are already waiting for signatures.`);
    this.#claims.set(name, claim);
    claim.signatures.set(signer, signature);
    if (BigInt(claim.signatures.size) >= terms.threshold) void this.#pay(claim, terms);
  }

  async #pay(claim: Claim, { token }: Terms): Promise<void> {
    if (claim.isSending) return;
    claim.isSending = true;
    const { logger } = this.#options;
    const { withdrawal, signatures } = claim;
    const told = { withdrawal: String(withdrawal.sequence), to: toHex(withdrawal.recipient) };
    try {
      const [isPaid] = await this.#latest.view(this.#contract, "confirmedUnlocks", withdrawal.sequence);
      if (isPaid) return;
      // The contract requires the signatures in the order of their signers' addresses.
      const sorted = [...signatures].sort(([a], [b]) => (a < b ? -1 : 1)).map(([, signature]) => signature);
      await this.#send(entryOf(withdrawal, token), concat(...sorted));
      logger.info("paid out", { ...told, amount: String(withdrawal.amount) });
    } catch (error) {
      logger.warn("a withdrawal could not be paid out; trying again", { ...told, reason: messageOf(error) });
    } finally {
      claim.isSending = false;
    }
  }

  async #send(...values: [ReturnType<typeof entryOf>, Bytes]): Promise<void> {
    const { node, account, bridge, signal } = this.#options;
    const name = "attestBridgeOutWithSignatures";
    if (account) await this.#latest.send(account, this.#contract, name, ...values);
    else await (await openSender(node, signal)).send([{ to: bridge, data: inputOf(this.#contract, name, values) }]);
  }

  async #isValidator(signer: Address): Promise<boolean> {
    const name = toHex(signer);
    if (this.#validators.has(name)) return true;
    const [isKnown] = await this.#latest.view(this.#contract, "isBridgeValidator", signer);
    if (isKnown) this.#validators.add(name);
    return isKnown;
  }
}

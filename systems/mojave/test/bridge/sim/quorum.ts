/**
 * A vault of two of three signers for `copies.ts`. Two are the product's, and know only what Bitcoin has confirmed. The
 * third signs whatever it is asked. Any one of them may be away.
 */
import { EMPTY, fromHex, toHex } from "@coracle/evm";
import { schnorr } from "@noble/curves/secp256k1.js";
import { confirmed } from "../../../src/bitcoin/follow.ts";
import { fieldsOf, withoutSignatures } from "../../../src/bridge/transactions/wallet.ts";
import { Cosigner } from "../../../src/custody/cosigner.ts";
import { custodyText, parseCustody, publicKeyOf } from "../../../src/custody/setting.ts";
import { MojaveError } from "../../../src/errors.ts";
import { CommitmentReader, withoutReplaced } from "../../../src/settlement/reader.ts";
import { ROLLUP } from "../../support/rollup.ts";
import { encode, MAX_INPUTS, type Network } from "./bitcoin.ts";
import type { RollupModel } from "./rollup.ts";
import { transfersOf } from "./signers.ts";

const THRESHOLD = 2;
const DISHONEST = 2;
/** In the order of the vault's script. */
export const KEYS = [5, 7, 11]
  .map((byte) => new Uint8Array(32).fill(byte))
  .sort((a, b) => publicKeyOf(a).localeCompare(publicKeyOf(b)));

export const QUORUM = { threshold: THRESHOLD, keys: KEYS.map(publicKeyOf) };
export const CUSTODY = custodyText(1, THRESHOLD, QUORUM.keys);
export const { vaults: VAULTS } = parseCustody(CUSTODY, "regtest");

export class Quorum {
  signed = 0;
  refused = 0;
  /** The index of a signer, if one is away. */
  away: number | undefined;
  readonly #open: () => Cosigner;
  readonly #reader: CommitmentReader;
  readonly #honest: (Cosigner | undefined)[] = [];

  /** `rollupAt` stands for deriving the chain from Bitcoin, up to the block with this hash. */
  constructor(network: Network, confirmations: number, rollupAt: (hash: string) => RollupModel) {
    const bitcoin = confirmed(
      network.answers(() => undefined),
      confirmations,
    );
    this.#reader = new CommitmentReader(bitcoin, ROLLUP);
    const settled = () => {
      const last = withoutReplaced(this.#reader.commitments()).commitments.at(-1)?.batch;
      return last && rollupAt(toHex(last.hash)).at(last.last);
    };
    this.#open = () =>
      new Cosigner({
        ...{ key: EMPTY, chain: "regtest", maxFeeRate: 90, maxInputs: MAX_INPUTS, allowsUnbacked: false, bitcoin },
        ...{ custody: { fromHeight: 1, vaults: VAULTS }, rollup: transfersOf(settled), scriptOf: fromHex },
        yieldNow: async () => undefined,
      });
  }

  loseDisk(index: number): void {
    this.#honest[index] = undefined;
  }

  readonly sign = async (transaction, proposal) => {
    await this.#reader.update();
    let signatures = 0;
    for (const index of KEYS.keys())
      if (index !== this.away && (index === DISHONEST || (await this.#agrees(index, transaction, proposal))))
        signatures++;
    this[signatures < THRESHOLD ? "refused" : "signed"]++;
    if (signatures < THRESHOLD) throw new MojaveError("refused", "too few signers sign");
    return encode(fieldsOf(transaction));
  };

  /** Those of exactly two signers, for a takeover. */
  signaturesOf(id: Uint8Array): Uint8Array[] {
    return KEYS.map((key, index) => (index === (this.away ?? DISHONEST) ? EMPTY : schnorr.sign(id, key)));
  }

  async #agrees(index: number, transaction, proposal): Promise<boolean> {
    this.#honest[index] ??= this.#open();
    await this.#honest[index].update();
    const decision = this.#honest[index].decide(proposal);
    return typeof decision !== "string" && withoutSignatures(decision).id === withoutSignatures(transaction).id;
  }
}

/**
 * @format mezo: `data/ethereum.json`
 * Pins a validator to one Ethereum chain and bridge contract: the first ones that the validator saw. They must match
 * the genesis file.
 * @since 0.1.0: the file. Older releases ignore it, and follow any Ethereum chain.
 */
import { checkedJson, DamageError, parseCheckedJson } from "@coracle/base/integrity";
import { codeOf, MezoError } from "../errors.ts";
import { jsonText, readText, replaceFile } from "../files.ts";
import { differenceOf, type EthereumIdentity, isIdentity } from "./identity.ts";

/** Stores the identity of the first Ethereum that the node connected to. */
export interface IdentityRecord {
  read(): Promise<EthereumIdentity | undefined>;
  write(identity: EthereumIdentity): Promise<void>;
}

export interface IdentityPinOptions {
  /** Default: in memory. */
  readonly record?: IdentityRecord | undefined;
  readonly fromGenesis: () => Partial<EthereumIdentity>;
  /** Whether a coin has crossed the bridge. Until then, a wrong address can still be corrected. */
  readonly isUsed: () => boolean;
}

const ADVICE = "No coins cross the bridge. Point the sidecar at this chain's Ethereum; another one needs a new chain";

export class IdentityPin {
  readonly #options: IdentityPinOptions;
  #recorded: EthereumIdentity | undefined;

  constructor(options: IdentityPinOptions) {
    this.#options = options;
  }

  /** Undefined before the first contact, and before `load`. */
  get recorded(): EthereumIdentity | undefined {
    return this.#recorded;
  }

  async load(): Promise<void> {
    this.#recorded ??= await this.#options.record?.read();
  }

  /**
   * Rejects with MezoError `config` if this is not the chain's Ethereum, and `unreachable` if it only lags. `sequence`
   * is the sequence number of the contract's newest final deposit, and `lastMinted` that of the last minted one.
   */
  async check(found: EthereumIdentity, sequence: bigint, lastMinted: bigint): Promise<void> {
    const { record, fromGenesis, isUsed } = this.#options;
    await this.load();
    const recorded = this.#recorded;
    const recordedDifference = recorded && differenceOf(recorded, found);
    if (recordedDifference && isUsed())
      throw new MezoError(
        "config",
        `The sidecar's Ethereum is not the one that this chain has used: ${recordedDifference}. ${ADVICE}.`,
      );
    const isKnown = recorded !== undefined && !recordedDifference;
    const genesisDifference = isKnown ? undefined : differenceOf(fromGenesis(), found);
    if (genesisDifference)
      throw new MezoError(
        "config",
        `The sidecar's Ethereum is not the one that the genesis names: ${genesisDifference}. ${ADVICE}.`,
      );
    if (sequence < lastMinted)
      throw new MezoError(
        isKnown ? "unreachable" : "config",
        `This chain has minted ${lastMinted} deposits, and the sidecar's contract has only ${sequence} final ones. Its Ethereum node lags behind, or is not this chain's.`,
      );
    if (isKnown) return;
    await record?.write(found);
    this.#recorded = found;
  }
}

/** The file in which a node records the Ethereum chain and bridge contract that it saw first. */
export const identityFile = (path: string): IdentityRecord => ({
  async read() {
    const text = await readText(path).catch((error: unknown) => {
      if (codeOf(error) === "missing") return undefined;
      throw error;
    });
    const value = text === undefined ? undefined : parseCheckedJson(text, path);
    if (value === undefined || isIdentity(value)) return value;
    throw new DamageError({ file: path, problem: "it does not name an Ethereum" });
  },
  write: (identity) => replaceFile(path, jsonText(JSON.parse(checkedJson(identity)))),
});

/** A wallet's addresses with their labels. Labels may also name addresses of other people. */
import { addressOfScript, scriptOfAddress } from "../address/address.ts";
import { AddressError } from "../address/errors.ts";
import { filterSteps, mapSteps, type Steps } from "../time-slices.ts";
import { WalletError } from "../wallet-error.ts";
import type { WalletNetwork } from "./config.ts";
import { pathText } from "./keys/account.ts";
import { type KeyPool, type OwnedScript, solutionOf } from "./keys/key-pool.ts";
import type { AddressRecord, LabelledAddress } from "./types.ts";

const MAX_LABEL_LENGTH = 255;
/** @limit blockchain: labels in a wallet | further labels are refused */
const MAX_LABELS = 100_000;

export class AddressBook {
  readonly #network: WalletNetwork;
  readonly #keyPool: KeyPool;
  readonly #labels: Map<string, string>;
  /** Caches the address of each script, since long listings encode the same ones many times. */
  readonly #addresses = new WeakMap<Buffer, string>();

  constructor(network: WalletNetwork, keyPool: KeyPool, labels: Readonly<Record<string, string>>) {
    this.#network = network;
    this.#keyPool = keyPool;
    this.#labels = new Map(Object.entries(labels));
  }

  labelOf(address: string): string | undefined {
    return this.#labels.get(address);
  }

  labels(): Readonly<Record<string, string>> {
    return Object.fromEntries(this.#labels);
  }

  /** Throws `bad-argument` if the label is too long or there are too many. */
  label(address: string, label: string): void {
    if (label.length > MAX_LABEL_LENGTH)
      throw new WalletError("bad-argument", `Invalid label name: it has at most ${MAX_LABEL_LENGTH} characters`);
    if (this.#labels.size >= MAX_LABELS && !this.#labels.has(address))
      throw new WalletError("bad-argument", `A wallet holds at most ${MAX_LABELS} labels`);
    this.#labels.set(address, label);
  }

  labelScript(script: Buffer, label: string): void {
    const address = this.addressOf(script);
    if (address !== undefined) this.label(address, label);
  }

  addressOf(script: Buffer): string | undefined {
    const known = this.#addresses.get(script);
    if (known !== undefined) return known;
    const address = addressOfScript(script, this.#network);
    // Flatten the string: it was built letter by letter, and V8 would keep each piece in memory.
    if (address !== undefined) this.#addresses.set(script, Buffer.from(address, "latin1").toString("latin1"));
    return this.#addresses.get(script);
  }

  /** The scriptPubKey that pays to an address. Throws `bad-address`. */
  scriptOf(address: string): Buffer {
    try {
      return scriptOfAddress(address, this.#network);
    } catch (error) {
      if (error instanceof AddressError)
        throw new WalletError("bad-address", `Invalid Bitcoin address: ${error.message}`, { cause: error });
      throw error;
    }
  }

  /** `paid` has the scripts that have ever received a payment. Undefined if the script has no address. */
  recordOf(owned: OwnedScript, paid: ReadonlySet<OwnedScript>): AddressRecord | undefined {
    const address = this.addressOf(owned.script);
    if (address === undefined) return undefined;
    const label = this.#labels.get(address);
    const { branch, index } = owned;
    return {
      address,
      label,
      type: branch.descriptor.outputType,
      change: branch.isChange && label === undefined,
      path: pathOf(owned, this.#network.coinType),
      publicKey: owned.publicKey,
      used: paid.has(owned),
      handedOut: index < branch.next,
    };
  }

  /** The records of all addresses that were handed out, oldest first. */
  *records(paid: ReadonlySet<OwnedScript>): Steps<AddressRecord[]> {
    const all = yield* mapSteps(this.#keyPool.handedOut(), (owned) => this.recordOf(owned, paid));
    return all.filter((record) => record !== undefined);
  }

  /** Our own addresses except those for change, and the labelled ones of other people. */
  *labelled(): Steps<LabelledAddress[]> {
    const own = (yield* this.records(new Set())).filter(({ change }) => !change);
    const others = yield* filterSteps(this.#labels, ([address]) => !this.find(address));
    return [
      ...own.map(({ address, label = "" }) => ({ address, label, isOwn: true })),
      ...others.map(([address, label]) => ({ address, label, isOwn: false })),
    ];
  }

  /** An address's label as `labelled` lists it; undefined if it is not listed. Throws `bad-address`. */
  listedLabelOf(address: string): string | undefined {
    const [owned, label] = [this.find(address), this.#labels.get(address)];
    if (!owned) return label;
    if (owned.index >= owned.branch.next || this.addressOf(owned.script) !== address) return undefined;
    return label ?? (owned.branch.isChange ? undefined : "");
  }

  /** The key behind an address, if the address is ours. Throws `bad-address`. */
  find(address: string): OwnedScript | undefined {
    return this.#keyPool.ownerOf(this.scriptOf(address));
  }
}

/** The derivation path of a script's key. Undefined if there are several, or if the key was given without one. */
function pathOf(owned: OwnedScript, coinType: number): string | undefined {
  const { account } = owned.branch;
  // Lists of addresses are long, and this saves a derivation for each.
  if (account) return `m/${account.purpose}'/${coinType}'/0'/${account.branch}/${owned.index}`;
  const keys = solutionOf(owned)?.keys ?? [];
  return keys.length === 1 && keys[0]!.path.length > 0 ? pathText(keys[0]!.path) : undefined;
}

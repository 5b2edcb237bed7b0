/** Chooses where the change of a payment goes. */
import { destinationOf, witnessScript } from "../../address/scripts.ts";
import type { TxOutput } from "../../primitives/transaction.ts";
import { WalletError } from "../../wallet-error.ts";
import type { OwnedScript } from "../keys/key-pool.ts";
import { type AddressType, addressTypes } from "../types.ts";
import type { ChangeTarget } from "./bump.ts";
import { inputWeightOf } from "./input-weight.ts";
import type { PayerDependencies } from "./payer.ts";
import { keyInputWeight } from "./weights.ts";

export interface Change extends ChangeTarget {
  /** Our own address. It counts as handed out only once a transaction uses it. */
  readonly owned?: OwnedScript | undefined;
  /** Why there can be no change. A payment without change is still possible. */
  readonly problem?: string | undefined;
}

/** A dummy change script, so that coin selection can run even if the wallet has no change address. */
const PLACEHOLDER = witnessScript(0, Buffer.alloc(20));

export function changeFor(
  outputs: readonly TxOutput[],
  {
    changeAddress,
    changeType,
  }: { readonly changeAddress?: string | undefined; readonly changeType?: AddressType | undefined },
  { keyPool, book, view }: Pick<PayerDependencies, "keyPool" | "book" | "view">,
): Change {
  if (changeAddress !== undefined) {
    const script = scriptOfChange(changeAddress, book);
    const owned = keyPool.ownerOf(script);
    return { script, inputWeight: (owned && inputWeightOf(owned)) ?? keyInputWeight[typeOfScript(script)] };
  }
  const { changeType: preferred, addressType } = view().config;
  const fallback = preferred ?? (addressType === "legacy" ? addressType : typeMatching(outputs));
  const types = changeType ? [changeType] : [fallback, ...addressTypes.toReversed()];
  const candidates = types.flatMap((type) => keyPool.active(type, true) ?? []);
  // A wallet may watch descriptors that are not solvable. Change goes there only if there are no others.
  const branch = candidates.find(({ scripts: [one] }) => one && inputWeightOf(one) !== undefined) ?? candidates[0];
  if (branch) {
    const owned = keyPool.peek(branch);
    return { owned, script: owned.script, inputWeight: inputWeightOf(owned) ?? keyInputWeight[fallback] };
  }
  return {
    script: PLACEHOLDER,
    inputWeight: keyInputWeight.bech32,
    problem: `Transaction needs a change address, but we can't generate it. Error: No ${types[0]} addresses available.`,
  };
}

function scriptOfChange(address: string, book: PayerDependencies["book"]): Buffer {
  try {
    return book.scriptOf(address);
  } catch (cause) {
    if (!(cause instanceof WalletError)) throw cause;
    throw new WalletError(cause.code, "Change address must be a valid bitcoin address", { cause });
  }
}

/** The same type of address as that of the payments, so that an observer can't tell the change apart. */
const typeMatching = (outputs: readonly TxOutput[]): AddressType =>
  outputs.length > 0 && outputs.every(({ script }) => typeOfScript(script) === "bech32m") ? "bech32m" : "bech32";

function typeOfScript(script: Buffer): AddressType {
  switch (destinationOf(script)?.kind) {
    case "witness_v1_taproot":
      return "bech32m";
    case "pubkeyhash":
      return "legacy";
    case "scripthash":
      return "p2sh-segwit";
    default:
      return "bech32";
  }
}

/**
 * The maximum size in bytes of the witness for a Miniscript expression (BIP 379), for estimating fees. Each item counts
 * with its length byte.
 */
import { combinedCosts, countAlgebra, type SatisfactionCosts, thresholdCosts } from "./limits.ts";
import type { Miniscript } from "./node.ts";

/** The same numbers as Bitcoin Core's, which counts one byte more for signatures than most have. */
export function witnessBytes({ fragment, subs, keys, number, isTapscript }: Miniscript): SatisfactionCosts<number> {
  const [signatureBytes, keyBytes] = isTapscript ? [1 + 65, 1 + 32] : [1 + 72, 1 + 33];
  const inner = subs.map(witnessBytes);
  const [x, y] = inner;
  switch (fragment) {
    case "0":
      return { satisfy: undefined, dissatisfy: 0 };
    case "1":
    case "older":
    case "after":
      return { satisfy: 0, dissatisfy: undefined };
    case "pk_k":
      return { satisfy: signatureBytes, dissatisfy: 1 };
    case "pk_h":
      return { satisfy: signatureBytes + keyBytes, dissatisfy: 1 + keyBytes };
    case "multi":
      return { satisfy: number * signatureBytes + 1, dissatisfy: number + 1 };
    case "multi_a":
      return { satisfy: number * signatureBytes + keys.length - number, dissatisfy: keys.length };
    case "sha256":
    case "ripemd160":
    case "hash256":
    case "hash160":
      return { satisfy: 1 + 32, dissatisfy: undefined };
    case "thresh":
      return thresholdCosts(countAlgebra, inner, number, 0, 0);
    case "or_i":
      return { satisfy: largerBranch(x?.satisfy, y?.satisfy), dissatisfy: largerBranch(x?.dissatisfy, y?.dissatisfy) };
    case "v":
      return { satisfy: x?.satisfy, dissatisfy: undefined };
    case "d":
      return { satisfy: x?.satisfy === undefined ? undefined : x.satisfy + 2, dissatisfy: 1 };
    case "j":
      return { satisfy: x?.satisfy, dissatisfy: 1 };
    default:
      return (
        combinedCosts(countAlgebra, fragment, inner, { opIf: 0, opBool: 0, ifDupTrue: 0, ifDupFalse: 0 }) ??
        (x as SatisfactionCosts<number>)
      );
  }
}

/** The larger branch of `or_i`, with the item that selects it: two bytes for the first branch, one for the second. */
const largerBranch = (first: number | undefined, second: number | undefined): number | undefined =>
  first === undefined && second === undefined ? undefined : Math.max((first ?? -2) + 2, (second ?? -1) + 1);

/** Estimates the weight of the input that spends a wallet's output, from the output's descriptor. */
import { isPoint } from "tiny-secp256k1";
import { destinationOf } from "../../address/scripts.ts";
import { decodeMiniscript, literalKey } from "../../descriptors/miniscript/decode.ts";
import { witnessBytes } from "../../descriptors/miniscript/witness.ts";
import type { Expansion } from "../../descriptors/scripts.ts";
import { compactSizeLength } from "../../primitives/bytes.ts";
import { hash160 } from "../../primitives/hash.ts";
import { type RequiredKeys, requiredKeysOf } from "../../psbt/required-keys.ts";
import { witnessProgram } from "../../script/programs.ts";
import { expansionOf, type OwnedScript, solutionOf } from "../keys/key-pool.ts";
import { INPUT_BASE, keyInputWeight, MAX_STANDARD_WEIGHT } from "./weights.ts";

const weightsByBranch = new WeakMap<OwnedScript["branch"], Map<number, number | undefined>>();

/**
 * The weight of an input that spends this output. Undefined if it is not solvable. All scripts of a branch with the
 * same length weigh the same, so this is calculated once for each.
 */
export function inputWeightOf({ branch, index, script }: OwnedScript): number | undefined {
  const weights = weightsByBranch.get(branch) ?? new Map<number, number | undefined>();
  weightsByBranch.set(branch, weights);
  if (!weights.has(script.length))
    weights.set(script.length, inputWeightFromSolution(expansionOf(branch, index), script));
  return weights.get(script.length);
}

/** Whether an input that spends this output has no witness. */
export function isLegacy(owned: OwnedScript): boolean {
  if (witnessProgram(owned.script)) return false;
  if (owned.branch.descriptor.outputType === "legacy") return true;
  return !witnessProgram(solutionOf(owned)?.redeemScript ?? owned.script);
}

/** The solving data (scripts and public keys) from which an input's weight follows. */
export type Solution = Pick<Expansion, "redeemScript" | "witnessScript"> & {
  readonly keys: readonly { readonly publicKey: Buffer }[];
};

/** Undefined if the scripts are missing or not understood. */
export function inputWeightFromSolution(solution: Solution, script: Buffer): number | undefined {
  if (solution.keys.length === 0) return undefined;
  switch (destinationOf(script)?.kind) {
    case "witness_v1_taproot":
      return keyInputWeight.bech32m;
    case "witness_v0_keyhash":
      return keyInputWeight.bech32;
    case "pubkeyhash":
      return INPUT_BASE + (1 + SIGNATURE_BYTES + solution.keys[0]!.publicKey.length) * 4;
    case "witness_v0_scripthash":
      return witnessWeight(solution);
    case "scripthash":
      return wrappedWeight(solution);
    default:
      return addBytes(INPUT_BASE, stackBytes(script), 4);
  }
}

/** A signature of at most 71 bytes, with its length. */
const SIGNATURE_BYTES = 1 + 71;

function wrappedWeight(solution: Solution): number | undefined {
  const { redeemScript, witnessScript } = solution;
  if (!redeemScript) return undefined;
  const pushBytes = (redeemScript.length > 75 ? (redeemScript.length > 255 ? 3 : 2) : 1) + redeemScript.length;
  if (witnessScript) return addBytes(witnessWeight(solution), pushBytes, 4);
  if (destinationOf(redeemScript)?.kind === "witness_v0_keyhash") return keyInputWeight["p2sh-segwit"];
  const stack = stackBytes(redeemScript);
  if (stack === undefined) return undefined;
  // The length of a longer scriptSig takes three bytes instead of one.
  return INPUT_BASE + (stack + pushBytes + compactSizeLength(stack + pushBytes) - 1) * 4;
}

function witnessWeight({ witnessScript: script, keys }: Solution): number | undefined {
  if (!script) return undefined;
  const stack = stackBytes(script) ?? miniscriptBytes(script, keys);
  return addBytes(INPUT_BASE + 1 + compactSizeLength(script.length) + script.length, stack, 1);
}

function miniscriptBytes(script: Buffer, keys: Solution["keys"]): number | undefined {
  const node = decodeMiniscript(script, {
    isTapscript: false,
    key: (bytes) => (isPoint(bytes) ? literalKey(bytes) : undefined),
    keyWithHash: (hash) => {
      const known = keys.find(({ publicKey }) => hash160(publicKey).equals(hash));
      return known && literalKey(known.publicKey);
    },
  });
  return node && witnessBytes(node).satisfy;
}

/** The size in bytes of the signatures and keys that satisfy a script. */
function stackBytes(script: Buffer): number | undefined {
  const required = requiredKeysOf(script);
  return required && bytesOf(required);
}

const bytesOf = ({ needed, isMultisig, hash }: RequiredKeys): number =>
  needed * SIGNATURE_BYTES + (isMultisig ? 1 : 0) + (hash ? 1 + 33 : 0);

const addBytes = (weight: number | undefined, bytes: number | undefined, weightPerByte: number): number | undefined =>
  weight === undefined || bytes === undefined
    ? undefined
    : Math.min(weight + bytes * weightPerByte, MAX_STANDARD_WEIGHT + 1);

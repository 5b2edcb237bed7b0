/** `solving_data`: the keys, scripts and descriptors from which the weight of external inputs is estimated. */
import { isPoint } from "tiny-secp256k1";
import { destinationOf, witnessScript } from "../../address/scripts.ts";
import { parseDescriptors } from "../../descriptors/descriptor.ts";
import { DescriptorError } from "../../descriptors/errors.ts";
import { hash160, sha256 } from "../../primitives/hash.ts";
import { inputWeightFromSolution, type Solution } from "../../wallet/spend/input-weight.ts";
import type { RpcContext } from "../context.ts";
import { RpcError } from "../errors.ts";
import { optional, param } from "../method.ts";
import { readOptions } from "./options.ts";

const texts = optional(param.list("texts", param.string("text")));
const solvingData = { pubkeys: texts, scripts: texts, descriptors: texts };

interface SolvingData {
  readonly keys: Buffer[];
  readonly scripts: Buffer[];
}

/** The weight of an input that spends an output with this script. Undefined if the data does not tell. */
export function weightFromSolvingData(
  script: Buffer,
  given: Readonly<Record<string, unknown>> | undefined,
  network: RpcContext["chain"]["network"],
): number | undefined {
  if (!given) return undefined;
  const solution = solve(script, parseSolvingData(given, network));
  return solution && inputWeightFromSolution(solution, script);
}

function parseSolvingData(
  given: Readonly<Record<string, unknown>>,
  network: RpcContext["chain"]["network"],
): SolvingData {
  const { pubkeys = [], scripts = [], descriptors = [] } = readOptions(given, solvingData);
  const known: SolvingData = { keys: pubkeys.map(publicKeyOf), scripts: scripts.map(bytesOf) };
  for (const { keys, ...expansion } of descriptors.flatMap((text) => expansionsOf(text, network))) {
    known.keys.push(...keys.map(({ publicKey }) => publicKey));
    known.scripts.push(...[expansion.redeemScript, expansion.witnessScript].filter((one) => one !== undefined));
  }
  known.scripts.push(...known.keys.map((key) => witnessScript(0, hash160(key))));
  return known;
}

function bytesOf(text: string): Buffer {
  if (text.length % 2 === 0 && /^[0-9a-f]+$/i.test(text)) return Buffer.from(text, "hex");
  throw new RpcError("invalidAddressOrKey", `'${text.slice(0, 200)}' is not hex`);
}

function publicKeyOf(text: string): Buffer {
  const key = bytesOf(text);
  if (isPoint(key)) return key;
  throw new RpcError("invalidAddressOrKey", `'${text.slice(0, 200)}' is not a valid public key`);
}

function expansionsOf(text: string, network: RpcContext["chain"]["network"]) {
  try {
    return parseDescriptors(text, network, { requireChecksum: true }).flatMap((path) => path.expand(0) ?? []);
  } catch (cause) {
    if (!(cause instanceof DescriptorError)) throw cause;
    throw new RpcError("invalidParameter", `Unable to parse descriptor: ${cause.message}`, { cause });
  }
}

/** Finds the scripts and the key behind the hashes in a script. */
function solve(script: Buffer, { keys, scripts }: SolvingData): Solution | undefined {
  const solutionOf = (found: Omit<Solution, "keys">): Solution => ({
    ...found,
    keys: keys.map((publicKey) => ({ publicKey })),
  });
  const to = destinationOf(script);
  if (to?.kind === "witness_v0_keyhash" || to?.kind === "pubkeyhash") {
    const wanted = "hash" in to ? to.hash : to.program;
    const publicKey = keys.find((key) => hash160(key).equals(wanted));
    return publicKey && { keys: [{ publicKey }] };
  }
  if (to?.kind === "witness_v0_scripthash") {
    const witness = scripts.find((one) => sha256(one).equals(to.program));
    return witness && solutionOf({ witnessScript: witness });
  }
  if (to?.kind !== "scripthash") return keys.length > 0 ? solutionOf({}) : undefined;
  const redeemScript = scripts.find((one) => hash160(one).equals(to.hash));
  if (!redeemScript) return undefined;
  const inner = destinationOf(redeemScript)?.kind.startsWith("witness")
    ? solve(redeemScript, { keys, scripts })
    : undefined;
  return solutionOf({ redeemScript, witnessScript: inner?.witnessScript });
}

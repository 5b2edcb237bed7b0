/** The table of Ethereum's precompiles, and the forks in which each is active. */
import type { Address, ForkRules, Precompile } from "../types.ts";
import { blake2f } from "./blake2f.ts";
import { bls } from "./bls12-381.ts";
import { bn254At } from "./bn254.ts";
import { ecrecover, identity, ripemd160, sha256 } from "./hashes.ts";
import { modexp } from "./modexp.ts";
import { p256Verify } from "./p256.ts";
import { pointEvaluation } from "./point-evaluation.ts";

/**
 * The name in `eth_config` (EIP-7910), the address, and the precompile under each fork's rules. Undefined before the
 * fork that introduced it.
 */
type Definition = readonly [name: string, address: number, at: (rules: ForkRules) => Precompile | undefined];

const since =
  (flag: keyof ForkRules, precompile: Precompile) =>
  (rules: ForkRules): Precompile | undefined =>
    rules[flag] ? precompile : undefined;

function modexpAt(rules: ForkRules): Precompile | undefined {
  if (rules.isOsaka) return modexp.osaka;
  if (rules.isBerlin) return modexp.berlin;
  return rules.isByzantium ? modexp.byzantium : undefined;
}

const bn254 =
  (operation: "add" | "multiply" | "pairing") =>
  (rules: ForkRules): Precompile | undefined =>
    rules.isByzantium ? bn254At[rules.isIstanbul ? "istanbul" : "byzantium"][operation] : undefined;

const definitions: readonly Definition[] = [
  ["ECREC", 0x01, () => ecrecover],
  ["SHA256", 0x02, () => sha256],
  ["RIPEMD160", 0x03, () => ripemd160],
  ["ID", 0x04, () => identity],
  ["MODEXP", 0x05, modexpAt],
  ["BN254_ADD", 0x06, bn254("add")],
  ["BN254_MUL", 0x07, bn254("multiply")],
  ["BN254_PAIRING", 0x08, bn254("pairing")],
  ["BLAKE2F", 0x09, since("isIstanbul", blake2f)],
  ["KZG_POINT_EVALUATION", 0x0a, since("isCancun", pointEvaluation)],
  ["BLS12_G1ADD", 0x0b, since("isPrague", bls.addG1)],
  ["BLS12_G1MSM", 0x0c, since("isPrague", bls.sumG1)],
  ["BLS12_G2ADD", 0x0d, since("isPrague", bls.addG2)],
  ["BLS12_G2MSM", 0x0e, since("isPrague", bls.sumG2)],
  ["BLS12_PAIRING_CHECK", 0x0f, since("isPrague", bls.pairing)],
  ["BLS12_MAP_FP_TO_G1", 0x10, since("isPrague", bls.mapFp)],
  ["BLS12_MAP_FP2_TO_G2", 0x11, since("isPrague", bls.mapFp2)],
  ["P256VERIFY", 0x100, since("isOsaka", p256Verify)],
];

const hexOf = (address: number): string => address.toString(16).padStart(40, "0");

const tables = new WeakMap<ForkRules, ReadonlyMap<string, Precompile>>();

/** Returns the active precompiles, by address in 40 hex digits without 0x. */
export function precompiles(rules: ForkRules): ReadonlyMap<string, Precompile> {
  const known = tables.get(rules);
  if (known) return known;
  const table = new Map(
    definitions.flatMap(([, address, at]) => {
      const precompile = at(rules);
      return precompile ? [[hexOf(address), precompile] as const] : [];
    }),
  );
  tables.set(rules, table);
  return table;
}

/** Returns names and addresses of the active precompiles, for `eth_config`. */
export const precompileAddresses = (
  rules: ForkRules,
): readonly { readonly name: string; readonly address: Address }[] =>
  definitions
    .filter(([, , at]) => at(rules))
    .map(([name, address]) => ({ name, address: Uint8Array.from(Buffer.from(hexOf(address), "hex")) }));

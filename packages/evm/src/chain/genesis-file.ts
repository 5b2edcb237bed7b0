/**
 * Reads a genesis file exactly, or refuses it by name. geth takes keys in any letter case. Here they are refused
 * instead, because earlier releases ignored them: to heed `chainID` or `PragueTime` now would change a running chain's
 * rules, and its genesis hash would not show it.
 */
import { parseJson } from "@coracle/base/text";
import { EvmError } from "../errors.ts";
import { forkNames } from "../forks/rules.ts";
import { CONFIG_KEYS } from "../forks/schedule.ts";
import type { Genesis } from "./genesis.ts";

type Fields = Readonly<Record<string, unknown>>;
type Sections = Readonly<Record<string, readonly string[]>>;

/** A zero in one of these means the same whether it is read or not. Many files have a `mixhash` of zeros. */
const ZERO_BY_DEFAULT =
  "parentHash coinbase number gasUsed timestamp extraData mixHash nonce blobGasUsed excessBlobGas".split(" ");
const TOP_KEYS = ["config", "alloc", "state", "difficulty", "gasLimit", "baseFeePerGas", ...ZERO_BY_DEFAULT];
const ACCOUNT_KEYS = ["balance", "nonce", "code", "storage"];
const BLOB_KEYS = ["target", "max", "baseFeeUpdateFraction"];
const TEXT_OR_NUMBER = /"[^"\\]*(?:\\.[^"\\]*)*"|\/\/[^\n]*|\/\*[\s\S]*?\*\/|(-?\d+)(?:\.(\d+))?(?:e([+-]?\d+))?/gi;
/** 2^256 has 78 digits. */
const MAX_EXPONENT = 78;

/**
 * Parses a genesis file in geth's format. `sections` names the caller's own objects in `config`, with their keys. Throws
 * SyntaxError, or `invalid-genesis`.
 */
export function parseGenesis(text: string, sections: Sections = {}): Genesis {
  parseJson(text); // So that an error names its place in the text as it was given.
  const genesis = objectAt("", parseJson(text.replace(TEXT_OR_NUMBER, exactNumber)), TOP_KEYS);
  const config = objectAt("config", genesis.config, [...CONFIG_KEYS, ...Object.keys(sections)]);
  if ((config.chainId ?? undefined) === undefined)
    throw invalid("config.chainId is missing. A chain that began without it has the id 1");
  if (config.onChainRules !== undefined) throw invalid("config.onChainRules is set by the program. Remove it");
  for (const [name, keys] of Object.entries(sections)) objectAt(`config.${name}`, config[name] ?? {}, keys);
  for (const [fork, row] of Object.entries(objectAt("config.blobSchedule", config.blobSchedule ?? {}, forkNames)))
    objectAt(`config.blobSchedule.${fork}`, row ?? {}, BLOB_KEYS);
  if (!genesis.state) checkAccounts(objectAt("alloc", genesis.alloc, []));
  return genesis as Genesis;
}

/**
 * Says where release 0.1.0, which used `parseJson` alone, read this file otherwise than `parseGenesis`. A chain that began
 * so must keep that reading. Throws SyntaxError.
 */
export function misreadingOf(text: string, sections: Sections = {}): string | undefined {
  let exact: readonly unknown[];
  try {
    exact = numbersOf(parseGenesis(text, sections));
  } catch (error) {
    if (error instanceof EvmError) return error.message;
    throw error;
  }
  for (const [index, read] of numbersOf(parseJson(text) as Genesis).entries()) {
    // From 1e21 on, that release refused a balance.
    if (typeof read === "number" && /^\d+$/.test(String(read)) && String(BigInt(read)) !== String(exact[index]))
      return `${exact[index]} needs quotes. If a chain has begun with this file, write ${BigInt(read)} instead: it was rounded`;
  }
  return undefined;
}

const numbersOf = ({ config, alloc, state }: Genesis): readonly unknown[] => [
  config.chainId,
  ...(Object.values(state ? {} : alloc) as Fields[]).flatMap(({ balance, nonce }) => [balance, nonce]),
];

/** Puts quotes around a number that JavaScript might round. A fraction stays one, and is refused where it is read. */
function exactNumber(literal: string, whole?: string, fraction = "", exponent = "0"): string {
  if (whole === undefined) return literal;
  const shift = Number(exponent) - fraction.length;
  if (Math.abs(shift) > MAX_EXPONENT) return `"${literal}"`;
  const [digits, scale] = [BigInt(whole + fraction), 10n ** BigInt(Math.abs(shift))];
  if (shift < 0 && digits % scale !== 0n) return `"${literal}"`;
  const value = shift < 0 ? digits / scale : digits * scale;
  return Number.isSafeInteger(Number(value)) ? String(value) : `"${value}"`;
}

function checkAccounts(alloc: Fields): void {
  const seen = new Set<string>();
  for (const [address, given] of Object.entries(alloc)) {
    const keys = Object.keys(objectAt(`alloc.${address}`, given, ACCOUNT_KEYS));
    // Beside a balance, which geth requires, other keys are comments.
    const other = keys.includes("balance") ? undefined : keys.find((key) => !ACCOUNT_KEYS.includes(key));
    if (other)
      throw invalid(`alloc.${address} has ${other}, which is not read, and no balance. Add one, even if it is 0`);
    const digits = address.toLowerCase().replace(/^0x/, "");
    if (seen.has(digits)) throw invalid(`alloc has the account ${address} twice`);
    seen.add(digits);
  }
}

const lettersOf = (key: string): string => key.toLowerCase().replace(/[\s_-]/g, "");

function objectAt(path: string, value: unknown, keys: readonly string[]): Fields {
  if (typeof value !== "object" || value === null || Array.isArray(value))
    throw invalid(`${path || "a genesis"} must be an object`);
  for (const [key, given] of Object.entries(value)) {
    const meant = keys.includes(key) ? undefined : keys.find((known) => lettersOf(known) === lettersOf(key));
    if (meant && !(ZERO_BY_DEFAULT.includes(meant) && isZero(meant, given)))
      throw invalid(
        `${path ? `${path}.` : ""}${key} must be spelled ${meant}. If a chain has begun with this file, remove the key instead: it had no effect`,
      );
  }
  return value as Fields;
}

/** Zero bytes of extra data are still data. */
const isZero = (key: string, value: unknown): boolean =>
  (key === "extraData" ? /^(0x)?$/ : /^(0x)?0*$/).test(String(value));

const invalid = (message: string) => new EvmError("invalid-genesis", message);

/** For a folder whose genesis differs: what to write, if release 0.1.0 may have rounded one of the file's balances. */
export function roundingAdvice({ alloc = {} }: Genesis): string {
  const rounded = (digits: string) => BigInt(Number(digits));
  const found = Object.values(alloc)
    .map((account) => String((account as Fields).balance))
    .find((balance) => /^\d{16,21}$/.test(balance) && rounded(balance) !== BigInt(balance));
  return found
    ? ` Before 0.2.0, a balance without quotes was rounded: if the chain is that old, write ${rounded(found)} for ${found}.`
    : "";
}

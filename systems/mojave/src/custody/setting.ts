/**
 * The setting that says who holds the bridge's coins: `HEIGHT;VAULT;VAULT...`, oldest first. Bitcoin is read from that
 * height. A vault is a K-of-N multisig, written `K:KEY,KEY,...`. The first may instead be the address of the
 * sequencers' key.
 *
 * A vault's output is `tr(H, sortedmulti_a(K, KEY...))` of BIP 387. H is BIP 341's point without a known private key, so
 * the script is the only way to spend it.
 *
 * MuSig2 or FROST would halve the size of an input. But both need rounds and nonces that must never repeat, and MuSig2
 * needs all signers.
 */
import { type Bytes, toHex } from "@coracle/evm";
import { p2tr, p2tr_ms, TaprootControlBlock, taprootNumsKey } from "@scure/btc-signer";
import { pubSchnorr } from "@scure/btc-signer/utils.js";
import { networkOf } from "../bitcoin/keys.ts";
import { scriptOf } from "../bridge/ledger/payout.ts";
import { KEY_INPUT_SIZE } from "../bridge/ledger/plan.ts";
import type { Quorum, Vault } from "../bridge/ledger/vaults.ts";
import { MojaveError, messageOf } from "../errors.ts";

export interface Custody {
  /** The first block of Bitcoin that is read. */
  readonly fromHeight: number;
  /** Oldest first. Coins are moved to the last one. */
  readonly vaults: readonly [Vault, ...Vault[]];
}

/**
 * With these limits, a payout has at most 90,000 of the 100,000 virtual bytes that Bitcoin's nodes relay.
 * @limit mojave: signers of one vault | the setting `CUSTODY` is refused
 */
export const MAX_SIGNERS = 15;
/**
 * @limit mojave: UTXOs that one payout from a vault spends | the bridge first merges the UTXOs, and charges the fee to
 * the withdrawal
 */
export const MAX_VAULT_INPUTS = 200;
/** @limit mojave: vaults listed in `CUSTODY`. Each change of signers adds a vault | the setting is refused */
const MAX_VAULTS = 64;
const QUORUM = /^(\d{1,2}):([0-9a-f]{64}(?:,[0-9a-f]{64})*)$/;

const custodyError = (why: string) =>
  new MojaveError("config", `CUSTODY must be like "HEIGHT;2:KEY,KEY,KEY", with x-only public keys in hex: ${why}.`);

export const publicKeyOf = (privateKey: Bytes): string => Buffer.from(pubSchnorr(privateKey)).toString("hex");

/** The setting for a rollup that begins with these signers. */
export const custodyText = (fromHeight: number, threshold: number, keys: readonly string[]): string =>
  `${fromHeight};${threshold}:${keys.toSorted().join()}`;

/** `chain` is the name of Bitcoin's chain. Throws `config`. */
export function parseCustody(text: string, chain: string): Custody {
  const [height = "", first, ...later] = text.split(";").map((part) => part.trim());
  if (!/^\d{1,9}$/.test(height)) throw custodyError("it does not begin with a height of Bitcoin");
  if (first === undefined || later.length >= MAX_VAULTS) throw custodyError(`it must have 1 to ${MAX_VAULTS} vaults`);
  const vaults: Custody["vaults"] = [
    first.includes(":") || later.length === 0 ? signersVault(first, chain) : keyVault(first, chain),
    ...later.map((entry) => signersVault(entry, chain)),
  ];
  if (new Set(vaults.map(({ address }) => address)).size < vaults.length) throw custodyError("it has a vault twice");
  return { fromHeight: Number(height), vaults };
}

/** Checks all that can be checked without knowing the chain of Bitcoin. Throws `config`. */
export function checkCustody(text: string): void {
  parseCustody(text, likelyChain(text));
}

/** The vaults' scripts in hex, which are the same on every chain. Empty unless the text is valid. */
export function scriptsOf(text = ""): readonly string[] {
  try {
    return parseCustody(text, likelyChain(text)).vaults.map(({ script }) => toHex(script));
  } catch {
    return [];
  }
}

const likelyChain = (text: string): string => chainOfAddress(text.split(";")[1]?.trim() ?? "");

/** The name of a chain of Bitcoin that has addresses like this one. */
export function chainOfAddress(address: string): string {
  const prefix = /^(bc|bcrt|cdev)1/.exec(address)?.[1];
  return { bc: "main", bcrt: "regtest", cdev: "devnet" }[prefix ?? ""] ?? "test";
}

function keyVault(address: string, chain: string): Vault {
  const script = scriptOf(address, networkOf(chain));
  if (!script) throw custodyError(`"${address.slice(0, 90)}" is no address on Bitcoin's chain "${chain}"`);
  return { address: address.toLowerCase(), script, inputSize: KEY_INPUT_SIZE };
}

function signersVault(entry: string, chain: string): Vault {
  const [, count, list] = QUORUM.exec(entry.toLowerCase()) ?? [];
  if (!list) throw custodyError(`"${entry.slice(0, 90)}" is no number of signatures with a list of keys`);
  const [threshold, keys] = [Number(count), list.split(",").sort()];
  if (keys.length > MAX_SIGNERS) throw custodyError(`a vault has at most ${MAX_SIGNERS} signers`);
  if (threshold < 1 || threshold > keys.length)
    throw custodyError(`${keys.length} signers can't give ${threshold} signatures`);
  try {
    const bytes = keys.map((key) => Buffer.from(key, "hex"));
    const leaf = p2tr_ms(threshold, bytes).script;
    const { address, script, tapLeafScript = [] } = p2tr(taprootNumsKey(), { script: leaf }, networkOf(chain));
    const controlBlock = Buffer.concat(tapLeafScript.map(([block]) => TaprootControlBlock.encode(block)));
    const quorum = { threshold, keys, leaf, controlBlock };
    return { address, script, quorum, inputSize: inputSizeOf(quorum) };
  } catch (error) {
    throw custodyError(`a key is there twice, or is no point of the curve (${messageOf(error)})`);
  }
}

/** In virtual bytes: 41, plus a quarter of the witness (count, lengths, signatures, script and control block). */
function inputSizeOf({ threshold, keys, leaf, controlBlock }: Quorum): number {
  const lengths = 1 + keys.length + (leaf.length < 253 ? 1 : 3) + 1;
  return 41 + Math.ceil((lengths + 64 * threshold + leaf.length + controlBlock.length) / 4);
}

/** Adds the rollup's mints and withdrawals to the sums in `accounting.ts`. Refuses nothing: `deficitOf` judges. */
import { areEqual, type Bytes, fromHex, fromInteger, type Withdrawal as Mint, toHex, toInteger } from "@coracle/evm";
import { type Draft, decodeJson, encodeJson, PRESENT } from "../bridge/ledger/draft.ts";
import type { IncludedWithdrawal } from "../bridge/ledger/rollup.ts";
import { type Activation, activationIn, appendActivationPiece } from "../records/activation.ts";
import { GWEI_PER_SATOSHI, origins } from "../records/mints.ts";
import { numberOf } from "../records/names.ts";
import type { Records } from "../records/records.ts";
import { addTo, depositKeyOf, names } from "./accounting.ts";

export interface MintRules {
  /** Whether validation against Bitcoin must be on before any mint. Otherwise sequencers could just leave it off. */
  readonly isRequired: boolean;
  /** The test coins that the first mint may create without a deposit, in gwei. */
  readonly testGwei: bigint;
  /** The script of an address on the chain of this name. */
  readonly scriptOf: (address: string, chain: string) => Bytes | undefined;
  /** Whether the withdrawal with this number, script and block must not be returned. Default: any may be. */
  readonly mustPay?: (number: bigint, script: Bytes, height: bigint) => boolean;
}

export interface StoredWithdrawal {
  readonly from: string;
  readonly gwei: string;
  readonly to: string;
  /** Of its block. Earlier versions did not store it. */
  readonly height?: string;
  readonly isReturned?: boolean;
}

/**
 * A mint is an EIP-4895 withdrawal whose `validatorIndex` holds its origin. `firstKnownWithdrawal` is the number of the
 * first withdrawal whose block this node has had.
 */
export function applyMint(draft: Draft, rules: MintRules, mint: Mint, firstKnownWithdrawal: bigint): void {
  const { index, validatorIndex: origin, address, amount } = mint;
  // Mints without an amount carry messages in their address (`records/mints.ts`).
  if (amount === 0n) {
    if (origin === origins.activation) applyActivationPiece(draft, rules, address);
    else if (origin === origins.refundMarker) draft.set(names.refundMarker, address);
    return;
  }
  const activation = activationIn(draft);
  if (!activation) {
    const isTestCoins = origin === origins.testCoins && index === 0n && amount <= rules.testGwei;
    // Nodes don't check mints' indexes, so several may have index 0. Only one counts as the test coins.
    if (isTestCoins && !draft.get(names.minted("test"))) draft.set(names.minted("test"), fromInteger(amount));
    else addTo(draft, rules.isRequired ? names.unbacked : names.unchecked, amount);
  } else if (origin === origins.bitcoin) {
    addTo(draft, names.minted(depositKeyOf(address, amount)), amount);
    draft.set(names.recheck("kind", depositKeyOf(address, amount)), PRESENT);
  } else if (origin === origins.returned) applyRefund(draft, rules, mint, activation, firstKnownWithdrawal);
  else addTo(draft, names.unbacked, amount);
}

function applyActivationPiece(draft: Draft, rules: MintRules, piece: Bytes): void {
  if (activationIn(draft)) return;
  draft.set(...appendActivationPiece(draft, piece));
  const activation = activationIn(draft);
  if (!activation) return;
  const after = activation.withdrawal > 0 ? { after: names.withdrawal(BigInt(activation.withdrawal - 1)) } : {};
  for (const [, value] of [...draft.list("withdrawal/", after)])
    addWithdrawn(draft, rules, activation, decodeJson(value));
}

function applyRefund(
  draft: Draft,
  rules: MintRules,
  mint: Mint,
  activation: Activation,
  firstKnownWithdrawal: bigint,
): void {
  const { address, amount } = mint;
  const marker = draft.get(names.refundMarker);
  draft.delete(names.refundMarker);
  // The marker, a zero mint just before, names the refunded withdrawal. -1 matches none.
  const number = marker ? toInteger(marker) : -1n;
  const encoded = number >= activation.withdrawal ? draft.get(names.withdrawal(number)) : undefined;
  const withdrawal = encoded && decodeJson<StoredWithdrawal>(encoded);
  if (
    !withdrawal ||
    withdrawal.isReturned ||
    !areEqual(Buffer.from(withdrawal.from, "hex"), address) ||
    BigInt(withdrawal.gwei) !== amount
  ) {
    const isPruned = number >= activation.withdrawal && number < firstKnownWithdrawal;
    addTo(draft, isPruned ? names.unchecked : names.unbacked, amount);
    return;
  }
  draft.set(names.withdrawal(number), encodeJson({ ...withdrawal, isReturned: true }));
  const script = scriptFor(rules, activation, withdrawal);
  if (script === undefined) return;
  if (rules.mustPay?.(number, fromHex(script), BigInt(withdrawal.height ?? 0))) {
    addTo(draft, names.unbacked, amount);
    return;
  }
  addTo(draft, names.returned(script), amount);
  draft.set(names.recheck("script", script), PRESENT);
}

export function applyWithdrawal(
  draft: Draft,
  rules: MintRules,
  { number, from, satoshis, to, height }: IncludedWithdrawal,
): void {
  const withdrawal = { from: Buffer.from(from).toString("hex"), gwei: String(satoshis * GWEI_PER_SATOSHI), to };
  draft.set(names.withdrawal(number), encodeJson({ ...withdrawal, height }));
  const activation = activationIn(draft);
  if (activation) addWithdrawn(draft, rules, activation, withdrawal);
}

function addWithdrawn(draft: Draft, rules: MintRules, activation: Activation, withdrawal: StoredWithdrawal): void {
  const script = scriptFor(rules, activation, withdrawal);
  if (script !== undefined) addTo(draft, names.withdrawn(script), BigInt(withdrawal.gwei));
}

function scriptFor({ scriptOf }: MintRules, { chain }: Activation, { to }: StoredWithdrawal): string | undefined {
  const script = scriptOf(to, chain.split(" ")[0] ?? "");
  return script && toHex(script);
}

/** The number of the first withdrawal in the store. Undefined if there is none. */
export function firstWithdrawal(records: Records): bigint | undefined {
  const [first] = records.list("withdrawal/", { limit: 1 });
  return first && numberOf(first[0]);
}

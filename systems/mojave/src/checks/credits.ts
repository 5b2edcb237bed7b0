/**
 * Adds the rollup's credits (mints) and withdrawals to the accounts in `accounting.ts`. It refuses nothing: `deficitOf`
 * shows what is wrong.
 */
import { areEqual, type Bytes, type Withdrawal as Credit, fromInteger, toHex, toInteger } from "@coracle/evm";
import { type Draft, decodeJson, encodeJson, PRESENT } from "../bridge/draft.ts";
import type { Withdrawal } from "../bridge/withdrawals.ts";
import { type Activation, checksIn, withPiece } from "../records/checks.ts";
import { GWEI_PER_SATOSHI, origins } from "../records/credits.ts";
import { numberOf } from "../records/names.ts";
import type { Records } from "../records/records.ts";
import { addTo, kindOf, names } from "./accounting.ts";

export interface CreditRules {
  /** Whether validation against Bitcoin must be on before any mint. Otherwise sequencers could just leave it off. */
  readonly isRequired: boolean;
  /** The test coins that the first credit may mint without a deposit, in gwei. */
  readonly testGwei: bigint;
  /** The script of an address on the chain of this name. */
  readonly scriptOf: (address: string, chain: string) => Bytes | undefined;
}

interface StoredWithdrawal {
  readonly from: string;
  readonly gwei: string;
  readonly to: string;
  readonly isReturned?: boolean;
}

/** `firstKnown` is the number of the first withdrawal whose block this node has had. */
export function enterCredit(draft: Draft, rules: CreditRules, credit: Credit, firstKnown: bigint): void {
  const { index, validatorIndex: origin, address, amount } = credit;
  if (amount === 0n) {
    if (origin === origins.activation) enterPiece(draft, rules, address);
    else if (origin === origins.label) draft.set(names.label, address);
    return;
  }
  const checks = checksIn(draft);
  if (!checks) {
    const isTestCoins = origin === origins.beginning && index === 0n && amount <= rules.testGwei;
    // Nodes don't check credits' indexes, so several may have index 0. Only one counts as the test coins.
    if (isTestCoins && !draft.get(names.credited("test"))) draft.set(names.credited("test"), fromInteger(amount));
    else addTo(draft, rules.isRequired ? names.unbacked : names.unchecked, amount);
  } else if (origin === origins.bitcoin) {
    addTo(draft, names.credited(kindOf(address, amount)), amount);
    draft.set(names.recheck("kind", kindOf(address, amount)), PRESENT);
  } else if (origin === origins.returned) enterReturn(draft, rules, credit, checks, firstKnown);
  else addTo(draft, names.unbacked, amount);
}

function enterPiece(draft: Draft, rules: CreditRules, piece: Bytes): void {
  if (checksIn(draft)) return;
  draft.set(...withPiece(draft, piece));
  const checks = checksIn(draft);
  if (!checks) return;
  const after = checks.withdrawal > 0 ? { after: names.withdrawal(BigInt(checks.withdrawal - 1)) } : {};
  for (const [, value] of [...draft.list("withdrawal/", after)]) addWithdrawn(draft, rules, checks, decodeJson(value));
}

function enterReturn(draft: Draft, rules: CreditRules, credit: Credit, checks: Activation, firstKnown: bigint): void {
  const { address, amount } = credit;
  const label = draft.get(names.label);
  draft.delete(names.label);
  const number = label ? toInteger(label) : -1n;
  const found = number >= checks.withdrawal ? draft.get(names.withdrawal(number)) : undefined;
  const withdrawal = found && decodeJson<StoredWithdrawal>(found);
  if (
    !withdrawal ||
    withdrawal.isReturned ||
    !areEqual(Buffer.from(withdrawal.from, "hex"), address) ||
    BigInt(withdrawal.gwei) !== amount
  ) {
    const isPruned = number >= checks.withdrawal && number < firstKnown;
    addTo(draft, isPruned ? names.unchecked : names.unbacked, amount);
    return;
  }
  draft.set(names.withdrawal(number), encodeJson({ ...withdrawal, isReturned: true }));
  const script = scriptFor(rules, checks, withdrawal);
  if (script === undefined) return;
  addTo(draft, names.returned(script), amount);
  draft.set(names.recheck("script", script), PRESENT);
}

export function enterWithdrawal(draft: Draft, rules: CreditRules, { number, from, satoshis, to }: Withdrawal): void {
  const withdrawal = { from: Buffer.from(from).toString("hex"), gwei: String(satoshis * GWEI_PER_SATOSHI), to };
  draft.set(names.withdrawal(number), encodeJson(withdrawal));
  const checks = checksIn(draft);
  if (checks) addWithdrawn(draft, rules, checks, withdrawal);
}

function addWithdrawn(draft: Draft, rules: CreditRules, checks: Activation, withdrawal: StoredWithdrawal): void {
  const script = scriptFor(rules, checks, withdrawal);
  if (script !== undefined) addTo(draft, names.withdrawn(script), BigInt(withdrawal.gwei));
}

function scriptFor({ scriptOf }: CreditRules, { chain }: Activation, { to }: StoredWithdrawal): string | undefined {
  const script = scriptOf(to, chain.split(" ")[0] ?? "");
  return script && toHex(script);
}

/** The number of the first withdrawal in the store. Undefined if there is none. */
export function firstWithdrawal(records: Records): bigint | undefined {
  const [first] = records.list("withdrawal/", { limit: 1 });
  return first && numberOf(first[0]);
}

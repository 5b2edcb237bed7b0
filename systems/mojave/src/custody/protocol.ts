/** The messages by which the leader asks a multisig signer to sign a bridge transaction. Neither trusts the other. */

import type { Bytes } from "@coracle/evm";
import { tagSchnorr } from "@scure/btc-signer/utils.js";
import { STRAY_ID } from "../bridge/deposits/refunds.ts";
import { MAX_PAYMENTS } from "../bridge/ledger/plan.ts";
import type { CoinSource, SigningProposal, Vault } from "../bridge/ledger/vaults.ts";
import { MojaveError } from "../errors.ts";

/** Its parameters are `[SignRequest]`, and its result is a `SignAnswer`. */
export const SIGN_METHOD = "moj_sign";
export const MAX_ANSWER_BYTES = 64 * 1024;

/** The seal is in hex (`request-seal.ts`). */
export type SignRequest = UnsealedRequest & { readonly seal?: string };

type UnsealedRequest =
  /** `txid` is what the leader has planned. It only spares a signer that plans something else the work of signing. */
  | (SigningProposal & { readonly txid: string })
  /** Asks the signer to prove that it has its key of a new multisig address (vault), before coins move there. */
  | { readonly kind: "accept"; readonly address: string };

/** There is a signature in hex for each input. It is empty where the key is not one of the input's vault. */
export type SignAnswer =
  { readonly key: string; readonly signatures: readonly string[] } | { readonly refusal: string };

export interface RemoteSigner<Request = SignRequest> {
  /** For messages. */
  readonly name: string;
  /** Should resolve with a `SignAnswer`. */
  sign(request: Request, signal: AbortSignal): Promise<unknown>;
}

/** Makes a signer's text safe for logs and terminals. */
export const printable = (text: unknown, maxLength = 500): string =>
  String(text)
    .slice(0, maxLength)
    .replace(/[^ -~]/g, "?");

/** The hash that a signer signs to accept a vault. The tag keeps it from being the hash of any transaction. */
export const acceptanceOf = ({ script }: Vault): Bytes => tagSchnorr("mojave/vault", script);

const KINDS: readonly unknown[] = [
  "payout",
  "merge",
  "move",
  "child",
  "forward",
  "refund",
] satisfies SigningProposal["kind"][];

const matches = (value: unknown, pattern: RegExp): value is string => typeof value === "string" && pattern.test(value);

const areAscending = (numbers: unknown): numbers is number[] =>
  Array.isArray(numbers) &&
  numbers.length <= MAX_PAYMENTS &&
  numbers.every((number, index) => Number.isSafeInteger(number) && number > (numbers[index - 1] ?? -1));

/** Throws `invalid`. */
export function parseRequest(value: unknown): SignRequest {
  const { seal } = (value ?? {}) as Record<string, unknown>;
  return { ...parseUnsealed(value), ...(matches(seal, /^[0-9a-f]+$/) && { seal }) };
}

function parseUnsealed(value: unknown): UnsealedRequest {
  const { kind, address, numbers, coin, child, source, feeRate, txid } = (value ?? {}) as Record<string, unknown>;
  if (kind === "accept" && matches(address, /^\w{1,90}$/)) return { kind, address };
  const isRate = typeof feeRate === "number" && feeRate > 0 && Number.isFinite(feeRate);
  const isCoin = coin === undefined || matches(coin, STRAY_ID);
  if (!KINDS.includes(kind) || !areAscending(numbers) || !isRate || !isCoin || !matches(txid, /^[0-9a-f]{64}$/))
    throw new MojaveError(
      "invalid",
      `A request to sign needs a kind, at most ${MAX_PAYMENTS} ascending numbers, a feeRate and a txid.`,
    );
  return {
    kind: kind as SigningProposal["kind"],
    numbers,
    feeRate,
    txid,
    ...(coin !== undefined && { coin }),
    ...(typeof child === "string" && { child }),
    ...(source !== undefined && { source: parseSource(source) }),
  };
}

function parseSource(value: unknown): CoinSource {
  const { height, vault, account, satoshis } = (value ?? {}) as Record<string, unknown>;
  const isIndex = (number: unknown): number is number => Number.isSafeInteger(number) && (number as number) >= 0;
  if (isIndex(height)) return { height };
  if (isIndex(vault) && matches(account, /^0x[0-9a-f]{40}$/) && matches(satoshis, /^\d{1,16}$/))
    return { vault, account, satoshis };
  throw new MojaveError("invalid", "A coin's source is a height, or a vault with an account and satoshis.");
}

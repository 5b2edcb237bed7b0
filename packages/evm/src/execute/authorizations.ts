/** Applies EIP-7702 authorizations, by which accounts delegate to a contract's code. */
import { areEqual, concat, EMPTY } from "../bytes/bytes.ts";
import type { Core } from "../core/core.ts";
import { EMPTY_CODE_HASH } from "../crypto/keccak.ts";
import type { Authorization } from "../types.ts";
import { isDelegation } from "./validate.ts";

const MAX_NONCE = (1n << 64n) - 1n;
const prefix = Uint8Array.of(0xef, 1, 0);
/** Each authorization costs 25,000 gas. This much is refunded if its account existed before. */
const REFUND = 12_500n;

/** Applies the authorizations of a transaction (EIP-7702). Invalid ones are skipped and do not stop the transaction. */
export function authorize(core: Core, list: readonly Authorization[], chainId: bigint): void {
  for (const authorization of list) apply(core, authorization, chainId);
}

function apply(core: Core, { authority, address, nonce, ...rest }: Authorization, chainId: bigint): void {
  if (!authority || nonce >= MAX_NONCE || (rest.chainId !== 0n && rest.chainId !== chainId)) return;
  core.warm(authority);
  const account = core.account(authority);
  if (account && !areEqual(account.codeHash, EMPTY_CODE_HASH) && !isDelegation(core.code(account.codeHash))) return;
  if ((account?.nonce ?? 0n) !== nonce) return;
  if (account) core.exports.refundMore(REFUND);
  core.setCode(authority, address.every((byte) => byte === 0) ? EMPTY : concat(prefix, address));
  core.setNonce(authority, nonce + 1n);
}

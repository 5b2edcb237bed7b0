/** The JSON-RPC methods that read accounts and their storage. */
import { toHex, toQuantity } from "../../bytes/hex.ts";
import { padStart, toInteger } from "../../bytes/integers.ts";
import { EMPTY_CODE_HASH } from "../../crypto/keccak.ts";
import type { Address, Hash, StateReader } from "../../types.ts";
import { blockId, isPending, latest } from "../block-id.ts";
import { blockStateAt, blockStateOrPending, withBlockState } from "../block-state.ts";
import { ResponseBudget } from "../budget.ts";
import { codes, failed, invalidParameters, RpcError } from "../errors.ts";
import { address, dictionary, hash, list, optional, readStorageKey, text } from "../parameters.ts";
import { type Methods, method } from "./method.ts";

/** Geth's limit. */
const MAX_STORAGE_SLOTS = 1_024;
/** The proof of a slot in a trie of eight full levels, in JSON. */
const PROOF_BYTES = 8_192;

const wordAt = (state: StateReader, account: Address, key: Hash): string =>
  toHex(padStart(state.storage(account, key) ?? new Uint8Array(0), 32));

export const stateMethods: Methods = {
  eth_getBalance: method([address, optional(blockId)], (context, account, id) =>
    withBlockState(context, id, ({ state }) => toQuantity(state.account(account)?.balance ?? 0n)),
  ),
  eth_getCode: method([address, optional(blockId)], (context, account, id) =>
    withBlockState(context, id, ({ state }) => toHex(state.code(state.account(account)?.codeHash ?? EMPTY_CODE_HASH))),
  ),
  eth_getTransactionCount: method([address, optional(blockId)], async (context, account, id = latest) => {
    if (isPending(id)) return toQuantity(await context.backend.pool.nonce(account));
    return toQuantity(blockStateAt(context, id).state.account(account)?.nonce ?? 0n);
  }),
  eth_getStorageAt: method([address, text, optional(blockId)], (context, account, name, id) =>
    withBlockState(context, id, ({ state }) => wordAt(state, account, readStorageKey(name).key)),
  ),
  eth_getStorageValues: method([dictionary(address, list(hash)), optional(blockId)], async (context, requested, id) => {
    const slots = requested.reduce((sum, [, keys]) => sum + keys.length, 0);
    if (slots > MAX_STORAGE_SLOTS) throw new RpcError(codes.limitExceeded, `too many slots (max ${MAX_STORAGE_SLOTS})`);
    if (slots === 0) throw invalidParameters("empty request");
    const { state } = await blockStateOrPending(context, id);
    return Object.fromEntries(
      requested.map(([account, keys]) => [toHex(account), keys.map((key) => wordAt(state, account, key))]),
    );
  }),
  eth_getProof: method([address, list(text), optional(blockId)], (context, account, names, id = latest) => {
    const { proofKeysCap } = context.limits;
    if (proofKeysCap > 0 && names.length > proofKeysCap)
      throw invalidParameters(`too many storage keys requested (max ${proofKeysCap}, got ${names.length})`);
    new ResponseBudget(context.limits, "ask for fewer keys").spend(names.length * PROOF_BYTES);
    const keys = names.map(readStorageKey);
    const { hash: block, state } = blockStateAt(context, id);
    const proof = context.chain.prove(
      block,
      account,
      keys.map(({ key }) => key),
    );
    if (proof === undefined) throw failed("proofs are not available for this block");
    const { balance = 0n, nonce = 0n, codeHash = EMPTY_CODE_HASH } = state.account(account) ?? {};
    return {
      address: toHex(account),
      accountProof: proof.account.map(toHex),
      balance: toQuantity(balance),
      codeHash: toHex(codeHash),
      nonce: toQuantity(nonce),
      storageHash: toHex(proof.storageHash),
      storageProof: proof.storage.map(({ key, value, proof: nodes }, i) => ({
        // If the client's key was shorter than 32 bytes, return it as a number, as old clients expect.
        key: keys[i]?.length === 32 ? toHex(key) : toQuantity(toInteger(key)),
        value: toQuantity(toInteger(value)),
        proof: nodes.map(toHex),
      })),
    };
  }),
};

/**
 * The chain's coin as an ERC-20 token. Balances are the normal balances of accounts. Only allowances, the nonces of
 * permits and the supply are stored here.
 */
import {
  type Address,
  concat,
  fromHex,
  type HostState,
  isLowS,
  keccak256,
  recoverAddress,
  toHex,
  toInteger,
} from "@coracle/evm";
import { MezoError } from "../errors.ts";
import { address, bool, bytes32, encodeValues, string, uint8, uint256 } from "./abi.ts";
import { addresses, isPrecompile } from "./addresses.ts";
import { event, type MethodCall, precompile, view, write } from "./precompile.ts";
import { type Slots, Word } from "./storage.ts";

const Transfer = event("Transfer", [address, address], [uint256]);
const Approval = event("Approval", [address, address], [uint256]);

const textHash = (text: string) => keccak256(Buffer.from(text));
const PERMIT_TYPE_HASH = textHash("Permit(address owner,address spender,uint256 value,uint256 nonce,uint256 deadline)");
const DOMAIN_TYPE_HASH = textHash("EIP712Domain(string name,string version,uint256 chainId,address verifyingContract)");
const UNLIMITED = 2n ** 256n - 1n;
const btcAddress = fromHex(addresses.btc);

const allowanceOf = (slots: Slots, owner: Address, spender: Address) => new Word(slots, "allowance", owner, spender);
const permitNonceOf = (slots: Slots, owner: Address) => new Word(slots, "permits", owner);
/** The total supply. Code that creates or destroys coins must update it. */
export const supplyOf = (slots: Slots) => new Word(slots, "supply");

export const balanceOf = (state: HostState, account: Address): bigint => state.account(account)?.balance ?? 0n;

function move({ state, emit }: MethodCall, from: Address, to: Address, amount: bigint): void {
  const balance = balanceOf(state, from);
  if (balance < amount)
    throw new MezoError("invalid", `transfer amount exceeds balance: ${toHex(from)} has ${balance}, not ${amount}`);
  if (isPrecompile(toHex(to))) throw new MezoError("invalid", `nobody could use BTC that ${toHex(to)} has`);
  state.setBalance(from, balance - amount);
  state.setBalance(to, balanceOf(state, to) + amount);
  emit(Transfer, from, to, amount);
}

/** Reduces an allowance, even an unlimited one, as in mezod. `slots` are those of this precompile. */
export function spendAllowance(slots: Slots, owner: Address, spender: Address, amount: bigint): void {
  if (toHex(spender) === toHex(owner)) return;
  const allowance = allowanceOf(slots, owner, spender);
  const left = allowance.number - amount;
  if (left < 0n)
    throw new MezoError("invalid", `insufficient allowance: ${toHex(spender)} may take ${allowance.number}`);
  if (amount > 0n) allowance.number = left;
}

function approve({ slots, emit }: MethodCall, owner: Address, spender: Address, amount: bigint): void {
  if (toInteger(spender) === 0n) throw new MezoError("invalid", "nobody has the address 0, so it can't spend");
  allowanceOf(slots, owner, spender).number = amount;
  emit(Approval, owner, spender, amount);
}

/** The domain separator of EIP-712, which binds signatures to this token and chain. */
const domainOf = ({ block }: MethodCall) =>
  keccak256(
    encodeValues(
      [bytes32, bytes32, bytes32, uint256, address],
      [DOMAIN_TYPE_HASH, textHash("BTC"), textHash("1"), block.chainId, btcAddress],
    ),
  );

const nonces = view([address], [uint256], ({ slots }, owner) => [permitNonceOf(slots, owner).number]);

export const btc = precompile(addresses.btc, {
  name: view([], [string], () => ["BTC"]),
  symbol: view([], [string], () => ["BTC"]),
  decimals: view([], [uint8], () => [18n]),
  totalSupply: view([], [uint256], ({ slots }) => [supplyOf(slots).number]),
  balanceOf: view([address], [uint256], ({ state }, account) => [balanceOf(state, account)]),
  allowance: view([address, address], [uint256], ({ slots }, owner, spender) => [
    toHex(owner) === toHex(spender) ? UNLIMITED : allowanceOf(slots, owner, spender).number,
  ]),
  transfer: write([address, uint256], [bool], (call, to, amount) => {
    move(call, call.caller, to, amount);
    return [true];
  }),
  transferFrom: write([address, address, uint256], [bool], (call, from, to, amount) => {
    spendAllowance(call.slots, from, call.caller, amount);
    move(call, from, to, amount);
    return [true];
  }),
  approve: write([address, uint256], [bool], (call, spender, amount) => {
    approve(call, call.caller, spender, amount);
    return [true];
  }),
  /** EIP-2612's `permit`, but with a return value, as in mezod. */
  permit: write(
    [address, address, uint256, uint256, uint8, bytes32, bytes32],
    [bool],
    (call, owner, spender, amount, deadline, v, r, s) => {
      if (deadline < call.block.timestamp) throw new MezoError("invalid", "permit expired");
      const nonce = permitNonceOf(call.slots, owner);
      const permit = encodeValues(
        [bytes32, address, address, uint256, uint256, uint256],
        [PERMIT_TYPE_HASH, owner, spender, amount, nonce.number, deadline],
      );
      const digest = keccak256(concat(Uint8Array.of(0x19, 0x01), domainOf(call), keccak256(permit)));
      const signature = { r: toInteger(r), s: toInteger(s), yParity: Number(v) - 27 };
      const signer = isLowS(signature) ? recoverAddress(digest, signature) : undefined;
      if (!signer || toHex(signer) !== toHex(owner))
        throw new MezoError("invalid", `this permit is not signed by ${toHex(owner)}, or was used`);
      nonce.number += 1n;
      approve(call, owner, spender, amount);
      return [true];
    },
  ),
  nonces,
  /** The older name of the same method in mezod. */
  nonce: nonces,
  DOMAIN_SEPARATOR: view([], [bytes32], (call) => [domainOf(call)]),
  PERMIT_TYPEHASH: view([], [bytes32], () => [PERMIT_TYPE_HASH]),
});

/** A model of Ethereum with the bridge's contract of either version, its token, and a pool of transactions. */
import { areEqual, type Bytes, concat, keccak256 } from "@coracle/evm";
import {
  fingerprintOf,
  handoverDigest,
  type PayoutContract,
  type SignatureScheme,
  withdrawalDigest,
} from "../../../src/bridge/attestation.ts";
import type { PayoutJob, Signed, TransactionTerms } from "../../../src/bridge/payout-chain.ts";
import { type Signers, thresholdOf } from "../../../src/bridge/payout-report.ts";
import type { Withdrawal } from "../../../src/precompiles/assets-bridge/state.ts";

export const GWEI = 10n ** 9n;
export const ETHEREUM_ID = 5n;
export const BRIDGE = `0x${"b1".repeat(20)}`;
export const TOKEN = `0x${"7b".repeat(20)}`;
/** The token refuses transfers to addresses that begin with this byte. */
export const BLOCKED = 0xff;
/** A block is final after this many more. */
export const FINALITY = 3;

/** A key is one byte, and a signature is the key and the digest. */
export const scheme: SignatureScheme = {
  accountOf: ([key = 0]) => `0x${(key + 1).toString(16).padStart(40, "0")}`,
  sign: (digest, key) => concat(key, digest),
  signerOf: (digest, signature) => (areEqual(signature.subarray(1), digest) ? scheme.accountOf(signature) : undefined),
};

export interface Lock {
  readonly to: string;
  readonly amount: bigint;
}
export type Transaction = TransactionTerms & { readonly job: PayoutJob };
type InBlock<T> = T & { readonly block: number };

/** The state after a block. */
export interface State {
  number: number;
  baseFee: bigint;
  locks: readonly InBlock<Lock>[];
  payouts: readonly InBlock<Withdrawal & { readonly fingerprint: bigint }>[];
  held: bigint;
  signers: Signers;
  /** The sidecar's transactions. Their number is its account's nonce. */
  transactions: readonly Transaction[];
}

export class Ethereum {
  readonly payoutContract: PayoutContract;
  readonly blocks: State[];
  /** Users' deposits and the sidecar's transactions that wait for a block. */
  deposits: Lock[] = [];
  readonly pool = new Map<number, Transaction>();
  baseFee = GWEI;
  /** Makers of blocks leave out transactions with a lower tip. */
  minTip = GWEI;
  /** The ether of the sidecar's account. */
  balance = 10n ** 20n;

  constructor(payoutContract: PayoutContract, accounts: readonly string[]) {
    this.payoutContract = payoutContract;
    const signers = { accounts, threshold: thresholdOf(accounts.length), asOf: 0n };
    this.blocks = [{ number: 0, baseFee: GWEI, locks: [], payouts: [], held: 0n, signers, transactions: [] }];
  }

  get head(): State {
    return this.blocks.at(-1) as State;
  }

  get final(): State {
    return this.blocks[Math.max(0, this.head.number - FINALITY)] as State;
  }

  mine(): void {
    let state = { ...this.head, number: this.head.number + 1, baseFee: this.baseFee };
    for (const lock of this.deposits.splice(0)) {
      state.locks = [...state.locks, { ...lock, block: state.number }];
      state.held += lock.amount;
    }
    for (;;) {
      const next = this.pool.get(state.transactions.length);
      if (!next || next.tip < this.minTip || next.maxFee < this.baseFee + this.minTip) break;
      this.pool.delete(next.nonce);
      state = { ...(this.run(state, next.job) ?? state), transactions: [...state.transactions, next] };
    }
    this.blocks.push(state);
  }

  /** Replaces the newest blocks by as many others. Their transactions come back in another order, or are lost. */
  fork(depth: number, isKept: () => boolean): void {
    const old = this.head;
    const count = this.blocks.splice(Math.max(1, this.blocks.length - depth)).length;
    const transactions = old.transactions.slice(this.head.transactions.length).filter(isKept);
    const deposits = [...this.deposits.splice(0), ...old.locks.slice(this.head.locks.length).filter(isKept)];
    const waiting = [...this.pool.values()];
    this.pool.clear();
    for (let made = 0; made < count; made++) this.mine();
    this.deposits = deposits.reverse();
    for (const transaction of [...waiting, ...transactions]) this.pool.set(transaction.nonce, transaction);
  }

  /** Returns undefined if the transaction fails. */
  run(before: State, job: PayoutJob): State | undefined {
    if ("handover" in job) {
      const { accounts, asOf, signatures } = job.handover;
      const signers = { accounts, asOf, threshold: thresholdOf(accounts.length) };
      const digest = handoverDigest(job.handover, this.payoutContract);
      const isSigned = [before.signers, signers].every((group) => hasSigned(group, digest, signatures));
      const isAllowed = this.payoutContract.mezoChainId !== undefined && asOf > before.signers.asOf;
      return isSigned && isAllowed ? { ...before, signers } : undefined;
    }
    let state: State | undefined = before;
    for (const payout of job.payouts)
      if (state && !state.payouts.some(({ sequence }) => sequence === payout.sequence)) state = this.pay(state, payout);
    return state;
  }

  /** Returns undefined if the contract or the token refuses. */
  pay(state: State, { signatures, ...withdrawal }: Signed<Withdrawal>): State | undefined {
    const { sequence, recipient, amount } = withdrawal;
    if (recipient[0] === BLOCKED || amount > state.held) return undefined;
    if (state.payouts.some((paid) => paid.sequence === sequence)) return undefined;
    if (!hasSigned(state.signers, withdrawalDigest(withdrawal, this.payoutContract), signatures)) return undefined;
    const paid = { ...withdrawal, block: state.number, fingerprint: fingerprintOf(keccak256(recipient), amount) };
    return { ...state, held: state.held - amount, payouts: [...state.payouts, paid] };
  }
}

function hasSigned({ accounts, threshold }: Signers, digest: Bytes, signatures: readonly Bytes[]): boolean {
  const signers = signatures.map((signature) => scheme.signerOf(digest, signature) ?? "");
  const isRising = signers.every((signer, index) => signer > (signers[index - 1] ?? ""));
  return isRising && signers.filter((signer) => accounts.includes(signer)).length >= threshold;
}

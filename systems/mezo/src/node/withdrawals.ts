/**
 * Reads withdrawals and the validator set from this node's chain, for `WithdrawalWatch`, which gets them paid on
 * Ethereum.
 */

import assert from "node:assert/strict";
import { type Address, type Chain, toHex, toWord } from "@coracle/evm";
import type { ChainHistory } from "../bridge/history-check.ts";
import type { ValidatorSetView } from "../bridge/signer-watch.ts";
import type { WithdrawalWatchOptions } from "../bridge/withdrawal-watch.ts";
import type { Account } from "../keys/account.ts";
import { bridgeStateAt, bridgeValidators } from "./minting.ts";
import { validatorPoolAt } from "./validators.ts";

export type WatchedChain = Pick<Chain, "state" | "head" | "reader" | "forks">;

export const withdrawalSources = (
  chain: WatchedChain,
  accounts: readonly Account[],
): Pick<WithdrawalWatchOptions, "withdrawals" | "validatorSet" | "accounts" | "privateKey"> => ({
  withdrawals() {
    const state = bridgeStateAt(chain.state);
    return {
      count: state.withdrawalCount.number,
      token: state.sourceToken.address,
      get(index) {
        const withdrawal = state.withdrawal(index);
        // A signature can't be taken back.
        assert(
          withdrawal.amount <= state.withdrawn.number,
          "A withdrawal can't exceed the coins that were burnt for all.",
        );
        return withdrawal;
      },
      cancelled: () => state.withdrawalsIn(state.cancelled),
      isSettled: (sequence) => state.settled.has(toWord(sequence)),
      timeOf: (index) => timeOf(chain, index),
    };
  },
  validatorSet: () => validatorSetOf(chain),
  accounts: accounts.map(({ address }) => toHex(address)),
  privateKey: (name) => accounts.find(({ address }) => name === undefined || toHex(address) === name)?.privateKey,
});

export function historyOf(chain: WatchedChain, isRestored: boolean): ChainHistory {
  const state = bridgeStateAt(chain.state);
  const [offset, count] = [state.sequenceOffset.number, state.withdrawalCount.number];
  return {
    offset,
    nextWithdrawal: offset + count + 1n,
    withdrawal: (sequence) => state.find(sequence),
    isCancelled: (sequence) => state.cancelled.has(toWord(sequence)) || state.settled.has(toWord(sequence)),
    lastMinted: state.lastDeposit.number,
    bridged: state.minted.number - state.withdrawn.number,
    isNew: !isRestored && state.withdrawal(count).sequence <= offset,
  };
}

const sorted = (accounts: readonly Address[]): readonly string[] => accounts.map((account) => toHex(account)).sort();

export const validatorSetOf = (chain: WatchedChain): ValidatorSetView => ({
  chainId: chain.forks.chainId,
  time: chain.head.timestamp,
  validators: sorted(validatorPoolAt(chain.state).validators.operators()),
  privileged: sorted(bridgeValidators(chain.state).map(({ operator }) => operator)),
});

/** Returns the time of the first block that has the withdrawal, among those whose state is still kept. */
function timeOf({ head, reader }: WatchedChain, index: bigint): string {
  let [low, high, time] = [0n, head.number, head.timestamp];
  while (low < high) {
    const middle = (low + high) / 2n;
    const hash = reader.hashAt(middle);
    const [state, header] = hash ? [reader.state(hash), reader.header(hash)] : [];
    if (state && header && bridgeStateAt(state).withdrawalCount.number >= index)
      [high, time] = [middle, header.timestamp];
    else low = middle + 1n;
  }
  return new Date(Number(time) * 1000).toISOString();
}

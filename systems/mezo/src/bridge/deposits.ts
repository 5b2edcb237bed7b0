/** What the Ethereum sidecar reports to validators about deposits, and how users see them. All of it is plain JSON. */
import type { Transfer } from "@coracle/bridge";
import { MezoError } from "../errors.ts";
import type { LockedEvent } from "./events.ts";
import type { EthereumIdentity } from "./identity.ts";
import type { LockFollower } from "./lock-follower.ts";

export interface Deposit {
  /** The sequence number, in decimal. */
  readonly id: string;
  readonly to: string;
  /** In 1e-18 BTC, in digits. */
  readonly amount: string;
  readonly block: number;
  readonly isFinal: boolean;
  readonly transaction?: string | undefined;
  /** In seconds since 1970, if the node tells it. */
  readonly time?: number | undefined;
}

/** Includes the Ethereum identity, so that identity and deposits can't come from two different sidecars. */
export interface DepositReport {
  readonly identity: EthereumIdentity;
  /** The sequence number of the contract's newest final deposit, and its tBTC balance in the same block. */
  readonly sequence: string;
  readonly held: string;
  readonly deposits: readonly Deposit[];
  /** The number of deposits that are not final yet. */
  readonly confirming: number;
  /** Why the report may be out of date or lack deposits. */
  readonly problem?: string | undefined;
}

export interface DepositSource {
  /** Resolves with at most `limit` final deposits from number `first` on; undefined if the sidecar is too old. */
  report(first: bigint, limit: number): Promise<DepositReport | undefined>;
  /** `id` is a deposit's sequence number, or the hash of a transaction on Ethereum. */
  find(id: string): Promise<readonly Deposit[]>;
}

export const isHash = (id: string): boolean => /^0x[0-9a-f]{64}$/i.test(id);

/** Answers from the follower's memory, so that no query costs a request to Ethereum. */
export const depositsOf = (follower: LockFollower): DepositSource => ({
  async report(first, limit) {
    const { identity, final, failure, events, confirming } = follower;
    if (!identity || !final) throw new MezoError("unreachable", failure ?? "nothing read yet");
    const notReady = follower.notReady(first);
    return {
      identity,
      sequence: String(final.sequence),
      held: String(final.tbtcBalance),
      deposits: notReady ? [] : events.range(first, undefined, limit).map((event) => depositOf(event, true)),
      confirming: confirming.length,
      problem: failure ?? notReady,
    };
  },
  async find(id) {
    const { events, confirming, final, failure } = follower;
    const [hash, number] = isHash(id) ? [id.toLowerCase(), undefined] : [undefined, BigInt(id)];
    const notReady = follower.notReady();
    if (notReady) throw new MezoError("unreachable", notReady);
    const matches = ({ transaction, sequence }: LockedEvent) => (hash ? transaction === hash : sequence === number);
    const known = hash ? events.inTransaction(hash) : events.range(number, undefined, 1).filter(matches);
    const found = [
      ...known.map((event) => depositOf(event, true)),
      ...confirming.filter(matches).map((event) => depositOf(event, false)),
    ];
    if (found.length > 0 || number === undefined || number > (final?.sequence ?? 0n)) return found;
    follower.requestOlder(number);
    throw new MezoError("unreachable", failure ?? `lock ${number} is being searched for in Ethereum's logs`);
  },
});

function depositOf({ sequence, recipient, amount, block, transaction, time }: LockedEvent, isFinal: boolean): Deposit {
  return { id: String(sequence), to: `0x${recipient}`, amount: String(amount), block, isFinal, transaction, time };
}

/** `lastMinted` is a sequence number. `waitsFor` says why a final deposit is not minted yet. */
export function transferOf(deposit: Deposit, lastMinted: bigint, waitsFor: string): Transfer {
  const { id, to, amount, block, isFinal, transaction, time } = deposit;
  const progress: Pick<Transfer, "state" | "waitsFor"> =
    BigInt(id) <= lastMinted
      ? { state: "credited" }
      : isFinal
        ? { state: "waiting", waitsFor }
        : { state: "confirming", waitsFor: `Ethereum's block ${block} to be final` };
  return {
    id,
    direction: "deposit",
    ...progress,
    amount,
    to,
    ...(time !== undefined && { since: new Date(time * 1000).toISOString() }),
    ...(transaction !== undefined && { transactions: { ethereum: transaction } }),
  };
}

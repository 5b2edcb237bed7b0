/**
 * One node's part of the bridge to Ethereum, which it reaches through a separate process, the "sidecar". `LockWatch`
 * fetches deposits ("locks") for this validator's vote extensions, `WithdrawalWatch` signs withdrawals until they are
 * paid, and `IdentityPin` refuses a sidecar on another Ethereum chain or contract. The rest reports their status.
 */

import type { BftLogger } from "@coracle/bft";
import type { BridgeHealth } from "@coracle/bridge";
import { type StateReader, toHex } from "@coracle/evm";
import type { SidecarClient } from "../bridge/client.ts";
import type { DepositSource } from "../bridge/deposits.ts";
import { encodeExtension, factsExtension } from "../bridge/extension.ts";
import { HistoryCheck, type HistoryCheckOptions } from "../bridge/history-check.ts";
import { IdentityPin, type IdentityRecord } from "../bridge/identity-pin.ts";
import { LockWatch } from "../bridge/lock-watch.ts";
import { BridgeOverview } from "../bridge/overview.ts";
import { payoutsQuery } from "../bridge/payout-state.ts";
import { settledName } from "../bridge/settled.ts";
import { WithdrawalWatch } from "../bridge/withdrawal-watch.ts";
import { MezoError } from "../errors.ts";
import type { Account } from "../keys/account.ts";
import { isActive } from "../precompiles/rules.ts";
import { isEmpty } from "../precompiles/storage.ts";
import { factsToReport } from "./contract-facts.ts";
import { bridgeChainStateAfter, bridgeStateAt, supplyAfter } from "./minting.ts";
import { Transfers } from "./transfers.ts";
import { historyOf, type WatchedChain, withdrawalSources } from "./withdrawals.ts";

export interface BridgeOptions {
  readonly chain: WatchedChain;
  /** Default: no sidecar. This node's votes then contain no locks. */
  readonly sidecar?: Pick<SidecarClient, "locksFrom" | "payer" | "attest"> &
    Partial<DepositSource & Pick<SidecarClient, "read">>;
  /** Stores the identity of the first Ethereum that this node connects to. Default: in memory. */
  readonly record?: IdentityRecord;
  /** The id of Ethereum's chain, if the genesis names it. */
  readonly ethereumChainId?: number | undefined;
  /** The sequence number of the last deposit that predates this chain. Default: 0. */
  readonly depositStart?: bigint;
  /** Whether the chain goes on from a backup. Default: false. */
  readonly isRestored?: boolean;
  /** See `HistoryCheckOptions`. */
  readonly acceptedShortfall?: bigint;
  readonly whyMoved?: HistoryCheckOptions["whyMoved"];
  /** Whether this node lacks blocks. Default: false. */
  readonly isBehind?: () => boolean;
  /** The accounts whose keys this node has. Those that are signers of the contract on Ethereum sign withdrawals. */
  readonly accounts?: readonly Account[];
  /** The withdrawals that the operator has paid by hand; see `settledOf`. */
  readonly settled?: ReadonlySet<string>;
  readonly logger?: BftLogger | undefined;
  readonly pollMs?: number | undefined;
  /** Called while there are locks that the chain has not minted yet, or facts that it has not recorded. */
  readonly onLocks?: () => void;
}

const rejectWithoutSidecar = async (): Promise<never> => {
  throw new MezoError("unreachable", "This node has no Ethereum sidecar.");
};
const noSidecar = {
  locksFrom: rejectWithoutSidecar,
  payer: rejectWithoutSidecar,
  attest: rejectWithoutSidecar,
};
const silent: BftLogger = { info: () => {}, warn: () => {} };

export class Bridge {
  readonly transfers: Transfers;
  readonly #chain: BridgeOptions["chain"];
  readonly #depositStart: bigint;
  readonly #settled: readonly string[];
  readonly #identityPin: IdentityPin;
  readonly #overview: BridgeOverview;
  readonly #locks: LockWatch;
  readonly #withdrawals: WithdrawalWatch;

  constructor(options: BridgeOptions) {
    const { chain, sidecar = noSidecar, accounts = [], logger = silent, pollMs, onLocks } = options;
    this.#chain = chain;
    const polling = { logger, ...(pollMs !== undefined && { pollMs }) };
    const lastMinted = () => bridgeStateAt(chain.state).lastDeposit.number;
    this.#depositStart = options.depositStart ?? 0n;
    this.#settled = [...(options.settled ?? [])];
    this.#identityPin = identityPinOf(options);
    const onPolled = () => {
      this.#overview.update();
      if (this.#factsAfter(chain.state)) onLocks?.();
    };
    const history = historyCheckOf(options);
    this.#locks = new LockWatch({
      sidecar,
      identityPin: this.#identityPin,
      history,
      lastMinted,
      onLocks,
      onPolled,
      ...polling,
    });
    this.#withdrawals = new WithdrawalWatch({
      sidecar: guardSidecar(sidecar, () => this.#locks.requireOwnEthereum()),
      ...withdrawalSources(chain, accounts),
      ethereum: () => this.#identityPin.recorded,
      settled: options.settled,
      lostHistory: () => history?.problem,
      ...polling,
    });
    const watches = { locks: this.#locks, withdrawals: this.#withdrawals };
    this.#overview = new BridgeOverview({
      chain: () => bridgeChainStateAfter(chain.state),
      ...watches,
      isBehind: options.isBehind,
    });
    const { find = rejectWithoutSidecar } = guardSidecar<Partial<DepositSource>>(options.sidecar ?? {}, () =>
      this.#locks.requireOwnEthereum(),
    );
    this.transfers = new Transfers({
      chain,
      deposits: async (id) => (await find(id)).map((deposit) => this.#overview.transferOf(deposit)),
      withdrawal: (sequence) => this.#withdrawals.transfer(sequence),
    });
  }

  /** What this node knows of the contract that pays withdrawals. */
  get watch(): Pick<WithdrawalWatch, "contract" | "mismatch" | "signers"> {
    return this.#withdrawals;
  }

  /** Returns this validator's extension for its vote on a block. `state` is the state after that block. */
  extensionAfter(state: StateReader): Uint8Array {
    const { lastDeposit, depositsPaused } = bridgeStateAt(state);
    const locks = this.#locks.after(lastDeposit.number);
    const facts = locks.length === 0 || depositsPaused.number ? this.#factsAfter(state) : undefined;
    return facts ? factsExtension(facts) : encodeExtension(locks);
  }

  #factsAfter(state: StateReader): Uint8Array | undefined {
    if (!isActive(state, "bridge-contract", this.#chain.head.number)) return undefined;
    return factsToReport(state, this.#identityPin.recorded?.bridge, this.#withdrawals.signers.stable);
  }

  /** The number of locks that the sidecar has reported but the chain has not minted yet. At most 100. */
  get pending(): number {
    return this.#locks.pending;
  }

  /** Communicates with the sidecar until `signal` aborts. */
  async run(signal: AbortSignal): Promise<void> {
    await Promise.all([this.#locks.run(signal), this.#withdrawals.run(signal)]);
  }

  health(): BridgeHealth {
    return this.#overview.health();
  }

  status() {
    const state = bridgeStateAt(this.#chain.state);
    const settledOnChain = state
      .withdrawalsIn(state.settled)
      .map(({ sequence, recipient, amount }) => settledName(sequence, toHex(recipient), amount));
    return {
      height: this.#chain.head.number,
      supply: supplyAfter(this.#chain.state),
      ethereum: this.#identityPin.recorded,
      depositStart: this.#depositStart,
      withdrawalStart: state.sequenceOffset.number,
      lastDeposit: state.lastDeposit.number,
      lastWithdrawal: state.withdrawal(state.withdrawalCount.number).sequence,
      settled: [...new Set([...this.#settled, ...settledOnChain])],
      minted: state.minted.number,
      withdrawn: state.withdrawn.number,
      isInPaused: state.depositsPaused.number === 1n,
      isOutPaused: state.withdrawalsPaused.number === 1n,
      pending: this.pending,
      /** Why the sidecar's last answers could not be used. Undefined if everything works. */
      lockFailure: this.#locks.failure,
      withdrawalFailure: this.#withdrawals.failure,
    };
  }
}

const identityPinOf = ({ chain, record, ethereumChainId }: BridgeOptions): IdentityPin =>
  new IdentityPin({
    record,
    fromGenesis() {
      const { sourceToken } = bridgeStateAt(chain.state);
      return {
        ...(ethereumChainId !== undefined && { chainId: ethereumChainId }),
        ...(!isEmpty(sourceToken.bytes) && { token: toHex(sourceToken.address) }),
      };
    },
    isUsed: () => bridgeStateAt(chain.state).minted.number > 0n || bridgeStateAt(chain.state).withdrawn.number > 0n,
  });

function historyCheckOf({
  chain,
  sidecar,
  isRestored = false,
  acceptedShortfall,
  settled,
  whyMoved,
}: BridgeOptions): HistoryCheck | undefined {
  const read = sidecar?.read;
  if (!read) return undefined;
  return new HistoryCheck({
    chain: () => historyOf(chain, isRestored),
    acceptedShortfall,
    settled,
    whyMoved,
    readPayouts: (bridge, numbers) => payoutsQuery(read, bridge, numbers).read("latest"),
  });
}

/** Runs `check` before each call, so that a sidecar on the wrong Ethereum gets no signature and is not trusted. */
function guardSidecar<Sidecar extends object>(sidecar: Sidecar, check: () => Promise<void>): Sidecar {
  const calls = Object.entries(sidecar).map(([name, call]) => [
    name,
    (...values: readonly unknown[]) => check().then(() => call(...values)),
  ]);
  return Object.fromEntries(calls);
}

/** The product's sidecar and the bridge of a validator, put together as in sidecar.ts and node/bridge.ts. */

import { fromHex } from "@coracle/evm";
import type { Lock } from "../../../src/bridge/client.ts";
import { depositsOf } from "../../../src/bridge/deposits.ts";
import { HistoryCheck } from "../../../src/bridge/history-check.ts";
import { IdentityPin, type IdentityRecord } from "../../../src/bridge/identity-pin.ts";
import { LockFollower } from "../../../src/bridge/lock-follower.ts";
import { LockWatch } from "../../../src/bridge/lock-watch.ts";
import { BridgeOverview } from "../../../src/bridge/overview.ts";
import { Payouts } from "../../../src/bridge/payouts.ts";
import { WithdrawalWatch } from "../../../src/bridge/withdrawal-watch.ts";
import type { Withdrawal } from "../../../src/precompiles/assets-bridge/state.ts";
import { BRIDGE, ETHEREUM_ID, GWEI, scheme, TOKEN } from "./ethereum.ts";
import type { Provider } from "./provider.ts";

export const MEZO_ID = 31_611n;
export const MAX_FEE = 200n * GWEI;

/** The validators' chain after a block. */
export interface Mezo {
  readonly credits: readonly Lock[];
  readonly withdrawals: readonly Withdrawal[];
  /** What is added to a withdrawal's place to get its number. */
  readonly offset: bigint;
  /** What the pool's owner has asked to cancel. */
  readonly cancelled?: readonly Withdrawal[];
  readonly validators: readonly string[];
  readonly privileged: readonly string[];
}

/** What the members see of their world. */
export interface Surroundings {
  readonly mezo: Mezo;
  readonly sidecar: Sidecar;
  /** Whether the sidecar answers only the methods of the first release. */
  readonly isSidecarOld: boolean;
  readonly nowMs: number;
}

export const sumOf = (items: readonly { readonly amount: bigint }[]): bigint =>
  items.reduce((sum, { amount }) => sum + amount, 0n);

const logger = { info() {}, warn() {} };
const token = fromHex(TOKEN);
const { signal } = new AbortController();

/** Returns a function that begins `work`, unless that is still under way. */
function loopOf(work: () => Promise<unknown>): () => void {
  let isBusy = false;
  return () => {
    if (isBusy) return;
    isBusy = true;
    void work().finally(() => {
      isBusy = false;
    });
  };
}

export type Sidecar = ReturnType<typeof startSidecar>;

export function startSidecar(connect: () => Provider, now: () => number) {
  const [node, chain, reader] = [connect(), connect(), connect()];
  const follower = new LockFollower({ node, bridge: BRIDGE, network: "developer", batchSize: 16, logger, now });
  const chainId = () => follower.identity?.chainId;
  const payouts = new Payouts({ chain, chainId, logger, scheme, now, maxFee: MAX_FEE, intervalMs: 1 });
  const follow = loopOf(() => follower.step(signal).catch(() => undefined));
  return { providers: [node, chain, reader], reader, follower, payouts, deposits: depositsOf(follower), follow };
}

export type Validator = ReturnType<typeof startValidator>;

export function startValidator(
  world: Surroundings,
  keys: readonly number[],
  record: IdentityRecord,
  settled?: ReadonlySet<string>,
) {
  const accounts = keys.map((key) => scheme.accountOf(Uint8Array.of(key)));
  /** A sidecar of the first release calls a withdrawal paid if its number is. */
  const heard = { isFromOldSidecar: false };
  const now = () => world.nowMs;
  const lastMinted = () => BigInt(world.mezo.credits.length);
  const pool = () => ({ ...world.mezo, chainId: MEZO_ID, time: BigInt(world.nowMs / 1000) });
  const history = new HistoryCheck({
    chain() {
      const { offset, withdrawals, credits } = world.mezo;
      return {
        offset,
        nextWithdrawal: offset + BigInt(withdrawals.length + 1),
        withdrawal: (number) => withdrawals.find(({ sequence }) => sequence === number),
        lastMinted: lastMinted(),
        bridged: sumOf(credits) - sumOf(withdrawals),
        isNew: offset === 0n && withdrawals.length === 0,
      };
    },
    readPayouts: (_, numbers) => world.sidecar.reader.readContractState("latest" as never, numbers, []),
    settled,
    now,
  });
  const locks: LockWatch = new LockWatch({
    sidecar: { locksFrom: async () => [], report: (...range) => world.sidecar.deposits.report(...range) },
    identityPin: new IdentityPin({
      record,
      fromGenesis: () => ({ chainId: Number(ETHEREUM_ID), token: TOKEN }),
      isUsed: () => lastMinted() > 0n,
    }),
    history,
    lastMinted,
    logger,
    onPolled: () => overview.update(),
  });
  const payouts = () => locks.requireOwnEthereum().then(() => world.sidecar.payouts);
  const watch = new WithdrawalWatch({
    sidecar: {
      payer: async () => ({
        ...(await (await payouts()).contract()),
        ...(world.isSidecarOld && { bridge: undefined }),
      }),
      attest: async (withdrawal, signature) => (await payouts()).attest(withdrawal, signature),
      async payouts(request) {
        const report = world.isSidecarOld ? undefined : (await payouts()).exchange(request);
        heard.isFromOldSidecar = report === undefined;
        return report;
      },
    },
    withdrawals() {
      const { withdrawals, cancelled = [] } = world.mezo;
      return {
        count: BigInt(withdrawals.length),
        token,
        cancelled: () => cancelled,
        get: (place) => withdrawals[Number(place) - 1] as Withdrawal,
      };
    },
    validatorSet: pool,
    accounts,
    privateKey: (account) =>
      keys.length > 0 ? Uint8Array.of(keys[account ? accounts.indexOf(account) : 0]) : undefined,
    settled,
    logger,
    scheme,
    now,
  });
  const chain = () => {
    const { credits, withdrawals, validators, privileged } = world.mezo;
    const groups = { privileged: privileged.length, others: validators.length - privileged.length };
    return {
      lastMinted: lastMinted(),
      minted: sumOf(credits),
      withdrawn: sumOf(withdrawals),
      areDepositsPaused: false,
      areWithdrawalsPaused: false,
      ...groups,
    };
  };
  const overview = new BridgeOverview({ chain, locks, withdrawals: watch, now });
  return {
    locks,
    history,
    watch,
    overview,
    pool,
    heard,
    loops: [loopOf(() => locks.poll()), loopOf(() => watch.poll())],
  };
}

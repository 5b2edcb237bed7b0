/** A signer of the bridge's multisig: it follows Bitcoin, and answers signing requests from what it finds there. */

import { setImmediate } from "node:timers/promises";
import { pause } from "@coracle/base/async";
import type { Address } from "@coracle/evm";
import { createSerialQueue, type Logger } from "@coracle/pod";
import { withBlockCache } from "../bitcoin/block-cache.ts";
import type { Bitcoin } from "../bitcoin/client.ts";
import { BitcoinError } from "../bitcoin/errors.ts";
import { confirmed } from "../bitcoin/follow.ts";
import type { SignerStatus, VaultStatus } from "../custody/client.ts";
import { Cosigner, type CosignerOptions } from "../custody/cosigner.ts";
import { isSignersToPay } from "../custody/liabilities.ts";
import type { SignAnswer, SignRequest } from "../custody/protocol.ts";
import { VaultReader } from "../custody/reader.ts";
import { isFromPresentSequencers } from "../custody/request-seal.ts";
import { parseCustody } from "../custody/setting.ts";
import { settledTransfers } from "../custody/transfers.ts";
import { MojaveError } from "../errors.ts";
import { blocksUntilTakeover } from "../exit/grounds.ts";
import { oldestUnpaidBlock } from "../exit/payout.ts";
import type { ExitService } from "../exit/protocol.ts";
import { hasGenesisCoins, type Network } from "../network/network.ts";
import { BitcoinFollower, NO_COMMITMENT } from "../node/from-bitcoin.ts";
import type { NodeGuard } from "../node/guard.ts";
import type { MojaveNode } from "../node/open.ts";
import { Journal } from "../records/journal.ts";
import { finalityOf } from "../settlement/finality.ts";
import { type ExitContext, exitService, type WithContext } from "./exit.ts";
import type { SignerKey } from "./key.ts";

export interface SignerOptions
  extends Pick<CosignerOptions, "approvedRefund" | "feeLimitBlocks">,
    Pick<ExitContext, "approvedRefundIds"> {
  /** Of the folder for the chain. */
  readonly guard: NodeGuard;
  readonly network: Network;
  readonly key: SignerKey;
  readonly custody: string;
  readonly bitcoin: Bitcoin;
  readonly confirmations: number;
  /** Bitcoin's height when the rollup began. Default: that in `custody`. */
  readonly fromHeight: number | undefined;
  readonly firstReveal: string | undefined;
  /** The sequencers' account; see `BitcoinFollowerOptions`. */
  readonly sealer: Address | undefined;
  /** The account whose takeover its operator agrees to. */
  readonly successor?: Address | undefined;
  /** How often it asks Bitcoin. Default: 5 s. */
  readonly pollMs?: number;
  readonly maxFeeRate: number;
  /** Whether test coins may be withdrawn on the main network too. */
  readonly allowsUnbacked: boolean;
  /** How many of the newest blocks to keep at least. Default: all. */
  readonly retainedBlocks?: number | undefined;
  readonly logger: Logger;
}

const POLL_MS = 5_000;
/** Until Bitcoin's node has answered once. It often starts at the same time. */
const FIRST_POLL_MS = 1_000;
/** A leader has one request at a time. A second may be from the leader before it, or one that it has given up. */
const MAX_PENDING = 4;
const MAX_PENDING_EXITS = 16;
const READING_BITCOIN = "it is reading Bitcoin's blocks";
const DEPOSED = "signers have named new sequencers, and the request is not signed with their present key";
const GENESIS_COINS =
  "The genesis has coins, which could be withdrawn as the depositors' bitcoin. To sign for them, set BRIDGE_ALLOW_UNBACKED=true.";

export class Signer {
  readonly #options: SignerOptions;
  /** A mutex for reading and signing, so that a decision sees one state. */
  readonly #serially = createSerialQueue();
  #node: MojaveNode | undefined;
  #follower: BitcoinFollower | undefined;
  #exitContext: ExitContext | undefined;
  #cosigner: Cosigner | undefined;
  /** Brings the cosigner up to date with both chains. Call it only inside the serial queue. */
  #read: (() => Promise<unknown>) | undefined;
  /** As of the last complete reading. */
  #vault: VaultStatus | undefined;
  #unpaidBlock: bigint | undefined;
  #failure: string | undefined = READING_BITCOIN;
  #pending = 0;
  #running: Promise<unknown> = Promise.resolve();

  constructor(options: SignerOptions) {
    this.#options = { ...options, bitcoin: withBlockCache(options.bitcoin) };
  }

  /** Why it does not know all that is on Bitcoin. Undefined if it does, even if that is nothing yet. */
  get lag(): string | undefined {
    const lag = this.#follower?.payoutLag;
    return this.#failure ?? (lag === NO_COMMITMENT ? undefined : lag);
  }

  status(): SignerStatus {
    const { key, custody } = this.#options;
    const { lag, payoutLag, progress } = this.#follower ?? {};
    const problem = this.lag ?? problemOf(this.#vault, payoutLag);
    return {
      key: key.publicKey,
      custody,
      ...(this.#node && { height: Number(finalityOf(this.#node.node.chain).finalized) }),
      ...(this.#vault && { vault: this.#vault }),
      ...(progress && {
        lastCommitment: {
          txid: progress.lastValid.txid,
          blocksUntilTakeover: blocksUntilTakeover(progress, this.#unpaidBlock),
        },
      }),
      ...(lag !== undefined && payoutLag === undefined && { censorship: lag }),
      ...(problem !== undefined && { problem }),
    };
  }

  async sign(request: SignRequest): Promise<SignAnswer> {
    if (this.#pending >= MAX_PENDING) return { refusal: "it has too many requests" };
    this.#pending++;
    try {
      return await this.#serially(() => this.#decide(request));
    } finally {
      this.#pending--;
    }
  }

  /** Its requests have a queue of their own, so the leader waits for one at most. `damage` says why none is answered. */
  exitService(damage: () => string | undefined = () => undefined): ExitService {
    const oneByOne = createSerialQueue();
    let pending = 0;
    return exitService(async (work) => {
      if (pending >= MAX_PENDING_EXITS) return { refusal: "it has too many requests" };
      pending++;
      const answer = await oneByOne(() => this.#serially(() => this.#withExitContext(work))).finally(() => pending--);
      const refusal = damage();
      return refusal === undefined ? answer : { refusal };
    });
  }

  readonly #withExitContext: WithContext = async (work) => {
    if (this.#failure === undefined) await this.#read?.();
    // The details may name the Bitcoin node, which is not for strangers.
    const notReady = { refusal: `${READING_BITCOIN}, or its Bitcoin node fails` };
    if (this.#failure !== undefined || !this.#exitContext) return notReady;
    if (!this.#follower?.progress) return this.#follower?.lag === NO_COMMITMENT ? { refusal: NO_COMMITMENT } : notReady;
    try {
      return await work(this.#exitContext);
    } catch (error) {
      if (!(error instanceof MojaveError)) throw error;
      return error instanceof BitcoinError ? notReady : { refusal: error.message };
    }
  };

  /** Follows Bitcoin until the signal aborts. Rejects with `config`, or if this signer fails, as with a full disk. */
  run(signal: AbortSignal): Promise<void> {
    const running = this.#run(signal);
    this.#running = running;
    return running;
  }

  /** Call this after the signal of `run` has aborted. */
  async close(): Promise<void> {
    // Ignore an error here: the caller of `run` gets it.
    await this.#running.catch(() => undefined);
    await this.#serially(async () => this.#node?.close());
  }

  async #decide(request: SignRequest): Promise<SignAnswer> {
    // Read again: the last read may be seconds old, and after a refusal the leader waits as long before it retries.
    if (this.#failure === undefined) await this.#read?.();
    // Without a commitment, it may follow the wrong rollup. It must then not accept a vault either.
    const lag = this.#failure ?? this.#follower?.payoutLag;
    const progress = this.#follower?.progress;
    if (lag !== undefined || !progress || !this.#cosigner) return { refusal: lag ?? READING_BITCOIN };
    if (!isFromPresentSequencers(request, this.#options.network.chainId, progress)) return { refusal: DEPOSED };
    return this.#cosigner.sign(request);
  }

  async #run(signal: AbortSignal): Promise<void> {
    const chain = await this.#bitcoinChainName(signal);
    if (chain === undefined) return;
    const { guard, network, key, sealer, confirmations, maxFeeRate } = this.#options;
    const allowsUnbacked = chain !== "main" || this.#options.allowsUnbacked;
    if (!allowsUnbacked && hasGenesisCoins(network)) throw new MojaveError("config", GENESIS_COINS);
    const custody = parseCustody(this.#options.custody, chain);
    const fromHeight = this.#options.fromHeight ?? custody.fromHeight;
    // A rollup that began with a vault must be validated against Bitcoin from the start, or sequencers could opt out.
    const isRequired = custody.vaults[0].quorum !== undefined;
    const mustPay = (number: bigint, script: Uint8Array): boolean =>
      isSignersToPay(reader.state, !isRequired, { number, script });
    const checks = { testCoins: network.testCoins, isRequired, mustPay };
    // Appending a vault to CUSTODY changes nothing that was read.
    const vaultSettings = [custody.vaults[0].address, custody.fromHeight, confirmations];
    const vaultBefore = (height: number): Promise<Uint8Array> => this.#serially(() => reader.vaultBefore(height));
    const beforeChecks = (): Promise<void> => this.#serially(() => reader.update());
    const following = { ...this.#options, fromHeight, checks, beforeChecks, vaultBefore, vaultSettings };
    const node = await guard.open(
      {
        network,
        sealer,
        bootnodes: [],
        retainedBlocks: this.#options.retainedBlocks,
        // The journal of transfers has all that is needed of the blocks that it has read.
        neededFrom: (): readonly bigint[] => [follower.oldestNeeded, rollup.journal.position?.[0] ?? 0n],
        fromBitcoin: (node, records) => {
          this.#follower = new BitcoinFollower({ ...following, node, records });
          return this.#follower;
        },
      },
      () =>
        this.#options.bitcoin
          .until(signal)
          .tip()
          .then(Boolean, () => false),
      signal,
    );
    this.#node = node;
    const { chain: derived, records } = node.stores;
    const follower = this.#follower as BitcoinFollower;
    const bitcoin = this.#options.bitcoin.until(signal);
    const blocks = confirmed(bitcoin, confirmations);
    const reader = new VaultReader(
      blocks,
      custody.vaults[0].script,
      custody.fromHeight,
      new Journal(records, "vault", vaultSettings),
    );
    const rollup = settledTransfers(derived, () => follower.payableHeight, new Journal(records, "transfers", []));
    const yieldNow = () => setImmediate(undefined, { signal });
    const cosigner = new Cosigner({
      ...{ key: key.privateKey, custody, chain, maxFeeRate, allowsUnbacked },
      bitcoin: blocks,
      reader,
      approvedRefund: this.#options.approvedRefund,
      rollup,
      feeLimitBlocks: this.#options.feeLimitBlocks,
      committedBy: (height) => follower.progress?.committedBy(height),
      yieldNow,
    });
    this.#cosigner = cosigner;
    this.#exitContext = { ...this.#options, bitcoin, cosigner, follower, chain: derived };
    const readChains = () => reader.update().then(() => rollup.update(yieldNow));
    const reading = this.#follow(cosigner, readChains, signal);
    await Promise.all([node.run(signal), reading, guard.watch(() => !this.lag, signal)]);
  }

  /** The name of the node's chain, on which the vault's addresses depend. Undefined if the signal aborts first. */
  async #bitcoinChainName(signal: AbortSignal): Promise<string | undefined> {
    for (; !signal.aborted; await pause(FIRST_POLL_MS, signal)) {
      const tip = await this.#attempt(() => this.#options.bitcoin.until(signal).tip(), signal);
      if (!tip) continue;
      this.#failure = READING_BITCOIN;
      return tip.chain;
    }
    return undefined;
  }

  async #follow(cosigner: Cosigner, readChains: () => Promise<void>, signal: AbortSignal): Promise<void> {
    const { pollMs = POLL_MS } = this.#options;
    const read = async () => {
      // Without the rollup's blocks, every deposit and payout of the past would be open in the ledger.
      if (!this.#follower?.hasRead) {
        await readChains();
        this.#failure = this.#follower?.lag ?? READING_BITCOIN;
        return;
      }
      await cosigner.update();
      this.#vault = vaultOf(cosigner);
      this.#unpaidBlock = oldestUnpaidBlock(cosigner.view);
      this.#failure = undefined;
    };
    this.#read = () => this.#attempt(read, signal);
    const pauseMs = () => (this.#vault ? pollMs : Math.min(pollMs, FIRST_POLL_MS));
    for (; !signal.aborted; await pause(pauseMs(), signal)) await this.#serially(this.#read);
  }

  /** Resolves with undefined after a failure that may pass, which the status then shows. */
  async #attempt<T>(work: () => Promise<T>, signal: AbortSignal): Promise<T | undefined> {
    try {
      return await work();
    } catch (error) {
      if (signal.aborted) {
        // The read has stopped halfway, so a queued request must not be decided on it.
        this.#failure = READING_BITCOIN;
        return undefined;
      }
      if (!(error instanceof MojaveError)) throw error;
      if (error.message !== this.#failure) this.#options.logger.warn("not signing", { reason: error.message });
      this.#failure = error.message;
      return undefined;
    }
  }
}

/** Undefined if the coins are in a vault that this signer does not know. */
function vaultOf(cosigner: Cosigner): VaultStatus | undefined {
  const { address, height = 0, held, shortfall, isMember } = cosigner.status();
  return address === undefined ? undefined : { address, bitcoinHeight: height, held, shortfall, isMember };
}

function problemOf(vault: VaultStatus | undefined, nodeLag: string | undefined): string | undefined {
  if (!vault) return "the coins have moved to a vault that its CUSTODY lacks";
  if (vault.shortfall !== "0") return `the vault lacks ${vault.shortfall} satoshis of what the rollup owes`;
  // A new rollup has no commitment, and nothing to sign. Once there are coins, it may be the wrong rollup.
  return vault.held === "0" ? undefined : nodeLag;
}

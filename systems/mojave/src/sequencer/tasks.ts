/** Builds the list of background tasks that a sequencer runs while it is the leader. */

import { fromHex } from "@coracle/evm";
import { type Logger, podIdentity } from "@coracle/pod";
import { bitcoinAddress } from "../bitcoin/access.ts";
import { connectBitcoin, newestBlockTime } from "../bitcoin/client.ts";
import { findLag } from "../bitcoin/lag.ts";
import { connectSigner } from "../custody/client.ts";
import { checkCustody, scriptsOf } from "../custody/setting.ts";
import { createSignerCheck } from "../custody/signer-check.ts";
import { createCustodyBridge } from "../custody/task.ts";
import { isUpgrading } from "../deposits/service.ts";
import { MojaveError } from "../errors.ts";
import { awaitsBridge } from "../forced/takeovers.ts";
import { createForcedTask } from "../forced/task.ts";
import { chainDirIn } from "../integrity/stores.ts";
import { batchLimits, createBatchProducer } from "../leader/batches.ts";
import { ChainClock } from "../leader/clock.ts";
import { createPolicyTask } from "../leader/policy.ts";
import type { LeaderTask } from "../leader/task.ts";
import { hasGenesisCoins, type Network } from "../network/network.ts";
import { readSecret } from "../options/token.ts";
import { proofTask } from "../prover/task.ts";
import { createBacklogTask } from "../settlement/backlog.ts";
import { createCommitter } from "../settlement/committer.ts";
import { boundedScan, skippedScan } from "../settlement/earlier-rollup.ts";
import { createDataFeeTask } from "../settlement/fees.ts";
import { createTestCoins } from "../settlement/test-coins.ts";
import { createBlockProducer } from "./block-producer.ts";
import { POLICY_VERSION } from "./command.ts";
import { TIME_TIMEOUT_MS } from "./methods.ts";
import type { Sequencer } from "./open.ts";
import type { SequencerSettings } from "./settings.ts";
import { currentSite } from "./site.ts";
import { createUpgradeTask } from "./version-floor.ts";

/** As long as a restart takes. */
const MAX_JUMP_MS = 60_000;
/** Outside Kubernetes there is no other sequencer to ask, and a machine may be off for days. */
const MAX_STANDALONE_JUMP_MS = 7 * 24 * 3_600_000;

export interface TaskSources {
  readonly sequencer: Sequencer;
  readonly settings: SequencerSettings;
  readonly network: Network;
  /** The clocks of the other sequencers. */
  readonly times: () => Promise<readonly number[]>;
  readonly logger: Logger;
}

/** Throws `config`. */
export function leaderTasks(sources: TaskSources): readonly LeaderTask[] {
  const { sequencer, settings, network } = sources;
  const { block_time: blockMs, batch_time: batchMs, datadir: dir, "prover.address": provers } = settings;
  const clock = clockOf(sources);
  return [
    createBlockProducer({ sequencer, blockMs, clock, idleTracker: sequencer.idleTracker }),
    createBatchProducer({ batchMs, limits: batchLimits(batchMs, blockMs) }),
    proofTask({
      provers,
      dir,
      chainDir: chainDirIn(dir),
      chain: sequencer.node.chain,
      checkpoints: sequencer.state.checkpoints,
      network,
    }),
    createUpgradeTask(sequencer.log),
    ...policyTasks(sources),
    ...bitcoinTasks(sources),
  ];
}

function clockOf({ sequencer, settings, times, logger }: TaskSources): ChainClock {
  const address = bitcoinAddress(settings);
  return new ChainClock({
    chain: sequencer.node.chain,
    others: times,
    bitcoin: address && (() => newestBlockTime(address, AbortSignal.timeout(TIME_TIMEOUT_MS))),
    maxJumpMs: settings.maxClockJump ?? (podIdentity().inKubernetes ? MAX_JUMP_MS : MAX_STANDALONE_JUMP_MS),
    logger,
  });
}

/** These tasks also run without a Bitcoin node, to clear a minimum tip or a throttle left from when there was one. */
function policyTasks({ sequencer, settings }: TaskSources): readonly LeaderTask[] {
  const { "idle.blockTime": idleBlockMs, "idle.commitTime": idleCommitMs, "bitcoin.data": dataFrom } = settings;
  const address = bitcoinAddress(settings);
  return [
    createPolicyTask({
      wanted: { idleBlockMs, idleCommitMs, dataFrom, checksFrom: settings["bitcoin.checks"] },
      hasOlderStandby: () => sequencer.log.commandsVersion() < POLICY_VERSION,
      standbys: () => sequencer.log.status().replicas,
    }),
    createBacklogTask({ maxBytes: address ? settings["bitcoin.maxBacklog"] : Number.POSITIVE_INFINITY }),
    createDataFeeTask({
      bitcoin: address && connectBitcoin(address),
      percent: settings.dataFeePercent,
      maxFeeRate: settings["bitcoin.maxFeeRate"],
    }),
  ];
}

/** Empty if no Bitcoin node is configured. Proven batches then wait. */
function bitcoinTasks({ sequencer, settings, network, logger }: TaskSources): readonly LeaderTask[] {
  const address = bitcoinAddress(settings);
  if (!address) {
    logger.warn("batches are not committed, and the bridge is off, because BITCOIN_URL is not set");
    return [];
  }
  const bitcoin = connectBitcoin(address);
  const { gate } = sequencer;
  const { "bitcoin.confirmations": confirmations, "bitcoin.maxFeeRate": maxFeeRate } = settings;
  const nodeLag = () => findLag(address, settings["bitcoin.assumeCurrent"]);
  return [
    createTestCoins(address),
    createCommitter({
      ...{ bitcoin, confirmations, maxFeeRate, gate, findLag: nodeLag, site: currentSite() },
      unspentAt: settings["bitcoin.skipScan"] ? skippedScan(logger) : boundedScan(address),
      vaults: scriptsOf(settings.custody).map((script) => fromHex(script)),
    }),
    createForcedTask(bitcoin, undefined, gate, nodeLag),
    createSignerCheck(settings["signer.urls"] ?? []),
    createCustodyBridge({
      ...custodyOf(settings),
      bitcoin,
      confirmations,
      maxFeeRate,
      hasGenesisCoins: hasGenesisCoins(network),
      hasOlderStandby: () => sequencer.log.commandsVersion() < POLICY_VERSION,
      isUpgrading: () => isUpgrading(sequencer.records),
      isHeld: () => gate.whyHeld() !== undefined,
      isAwaited: () => awaitsBridge(sequencer.records),
      allowsUnbacked: settings["bridge.allowUnbacked"],
      allowsSingleKey: settings["bridge.allowSingleKey"],
      startHeight: settings["bridge.startHeight"],
    }),
  ];
}

/** Throws `config`. */
function custodyOf({ custody, "signer.urls": urls = [] }: SequencerSettings) {
  if (custody !== undefined) checkCustody(custody);
  if (custody !== undefined && urls.length === 0)
    throw new MojaveError("config", "With CUSTODY, signers sign the payouts: name them in SIGNER_URLS.");
  const token = readSecret("SIGNER_TOKEN");
  const signers = urls.map((url) => connectSigner(url, token));
  return { signers: () => signers, wanted: async () => custody };
}

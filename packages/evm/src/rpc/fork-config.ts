import { crc32 } from "node:zlib";
import type { ChainReader } from "../backend.ts";
import { toHex, toQuantity } from "../bytes/hex.ts";
import { forkNames } from "../forks/rules.ts";
import type { ForkSchedule } from "../forks/schedule.ts";
import { precompileAddresses } from "../precompiles/precompiles.ts";
import { latest, requireHeader } from "./block-id.ts";
import type { Json } from "./format/header.ts";

const sinceCancun = { BEACON_ROOTS_ADDRESS: "0x000f3df6d732807ef1319fb7b8bb8522d0beac02" };
const sincePrague = {
  CONSOLIDATION_REQUEST_PREDEPLOY_ADDRESS: "0x0000bbddc7ce488642fb579f8b00f3a590007251",
  HISTORY_STORAGE_ADDRESS: "0x0000f90827f1c53a10cb7a02335b175320002935",
  WITHDRAWAL_REQUEST_PREDEPLOY_ADDRESS: "0x00000961ef480eb55e80d19ad83579a64c007002",
};

/**
 * Answers `eth_config` (EIP-7910): the current fork, the next one and the last one that is scheduled. Forks before
 * Shanghai have no activation time and are left out. Nor has a fork that the chain has scheduled for a height, until
 * its first block exists.
 */
export function forkConfig(chain: ChainReader): Json {
  const now = requireHeader(chain, latest).value.timestamp;
  const times = [...new Set(chain.forks.forks.filter(({ by }) => by === "time").map(({ at }) => at))];
  const describe = (time: bigint | undefined) => (time === undefined ? null : configAt(chain, time));
  const next = times.find((at) => at > now);
  return {
    current: describe(times.findLast((at) => at <= now)),
    next: describe(next),
    last: next === undefined ? null : describe(times.at(-1)),
  };
}

function configAt(chain: ChainReader, time: bigint): Json {
  // Block 0 comes first, since a loaded dump may have replaced the genesis.
  const hash = chain.hashAt(0n) ?? chain.genesisHash?.();
  const genesis = requireHeader(chain, hash ? { hash, requireCanonical: false } : { number: 0n });
  // When forks by time begin, all forks by height are active.
  const head = requireHeader(chain, latest).value.number;
  const rules = chain.forks.rules(head, time, true);
  const begun = forkNames.flatMap((name) => chain.forks.heightOf(name) ?? []).filter((height) => height <= head);
  const since = Math.max(Number(time), ...begun.map((height) => timeOf(chain, height)));
  const precompiles = precompileAddresses(rules).map(({ name, address }) => [name, toHex(address)] as const);
  return {
    activationTime: genesis.value.timestamp >= since ? 0 : since,
    blobSchedule: rules.blobs ?? null,
    chainId: toQuantity(chain.chainId),
    forkId: forkId(chain.forks, genesis.hash, genesis.value.timestamp, time, begun),
    precompiles: Object.fromEntries(precompiles),
    systemContracts: {
      ...(rules.isCancun && sinceCancun),
      ...(rules.isPrague && sincePrague),
      ...(rules.isPrague && chain.forks.depositContract && { DEPOSIT_CONTRACT_ADDRESS: chain.forks.depositContract }),
    },
  };
}

/** 0 if the block was pruned. */
function timeOf(chain: ChainReader, height: bigint): number {
  const hash = chain.hashAt(height);
  return Number((hash && chain.header(hash))?.timestamp ?? 0);
}

/** Returns the fork id of EIP-2124: a checksum of the genesis hash and of all forks up to this time. */
function forkId(
  schedule: ForkSchedule,
  genesis: Uint8Array,
  genesisTime: bigint,
  time: bigint,
  begun: readonly bigint[],
): string {
  const heights = schedule.forks
    .filter(({ by }) => by === "block")
    .map(({ at }) => at)
    .concat(begun);
  if (schedule.mergedFrom !== undefined) heights.push(schedule.mergedFrom);
  const times = schedule.forks
    .filter(({ by, at }) => by === "time" && at > genesisTime && at <= time)
    .map(({ at }) => at);
  const passed = [...new Set(heights.filter((at) => at > 0n).sort((a, b) => (a < b ? -1 : 1))), ...new Set(times)];
  const sum = passed.reduce((before, at) => {
    const bytes = Buffer.alloc(8);
    bytes.writeBigUInt64BE(at);
    return crc32(bytes, before);
  }, crc32(genesis));
  return toHex(Buffer.from(sum.toString(16).padStart(8, "0"), "hex"));
}

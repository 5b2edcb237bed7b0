/** A miner and a webserver of blockchain, on regtest. The miner mines to its own wallet on demand, and pays from it. */
import { randomBytes } from "node:crypto";
import { join } from "node:path";
import { type Cluster, podAddress } from "../cluster.ts";
import { callRpc } from "../http.ts";
import { adjust, readKustomization } from "../manifests.ts";
import { MIB, RESOURCES } from "../resources.ts";
import type { System, Workload } from "../system.ts";
import { CHAIN_AGENT, CHAIN_LAWS } from "./chain.ts";

const [MINER, WEBSERVER] = ["miner-0", "webserver-0"];
const BLOCK_SECONDS = 10;
const BLOCKS_PER_PAYMENT = 200;
const COINBASE_MATURITY = 100;
const PAYMENT_BTC = 0.001;
/** The arguments of `sendtoaddress` between the amount and the fee rate. */
const DEFAULTS = Array.from({ length: 7 }, () => null);
/** The script OP_TRUE, which no wallet has. */
const RECIPIENT = "bcrt1qft5p2uhsdcdc3l2ua4ap5qqfg4pjaqlp250x7us7a8qqhrxrxfsqseac85";
const RPC = { RPC_HOST: "0.0.0.0", RPC_USER: "lifetime", RPC_PASSWORD: randomBytes(16).toString("hex") };
/**
 * A block's time must be above the median of the last eleven, and at most two hours ahead. So a fast chain must begin in
 * the past, but by less than the day after which nodes take it for stale. These leave room for 350,000 blocks.
 *
 * The miner's timeouts follow its clock. So that runs at the real pace, and only rarely jumps ahead: if it kept pace
 * with the blocks, the miner would disconnect every peer that takes two seconds to answer.
 */
const HEAD_START_SECONDS = 20 * 3600;
const CLOCK_JUMP = { everyBlocks: 10_000, seconds: 2000 };

/**
 * A node at rest, and what fills up to its bound: LevelDB's cache, its two write buffers, and V8's young generation.
 * The cache of coins does not count, since it takes no rewards.
 */
const MEMORY_ALLOWANCE_MIB = 80 + 16 + 2 * 8 + 48;

const minerSeconds = (height: number): number =>
  Math.floor(Date.now() / 1000) - HEAD_START_SECONDS + Math.floor(height / CLOCK_JUMP.everyBlocks) * CLOCK_JUMP.seconds;

async function connect(cluster: Cluster): Promise<Workload> {
  const rpcOf = async (pod: string) => {
    const url = `http://${RPC.RPC_USER}:${RPC.RPC_PASSWORD}@${await podAddress(cluster, pod)}:18443`;
    return <T>(method: string, ...params: unknown[]) => callRpc<T>(url, method, ...params);
  };
  const address = await (await rpcOf(MINER))<string>("getnewaddress");
  const height = async () => (await rpcOf(MINER))<number>("getblockcount");
  let [payments, goal] = [0, 0];
  const step = async (): Promise<void> => {
    const miner = await rpcOf(MINER);
    const blocks = await miner<number>("getblockcount");
    await miner("setmocktime", minerSeconds(blocks));
    const sincePayment = blocks % BLOCKS_PER_PAYMENT;
    if (blocks > COINBASE_MATURITY && sincePayment === 0) {
      await miner("sendtoaddress", RECIPIENT, PAYMENT_BTC, ...DEFAULTS, 2);
      payments++;
    }
    await miner("generatetoaddress", blocks < goal ? BLOCKS_PER_PAYMENT - sincePayment : 1, address);
  };
  return {
    step,
    height,
    aimAt(blocks) {
      goal = blocks;
    },
    async growTo(blocks) {
      goal = blocks;
      while ((await height()) < blocks) await step();
    },
    async check() {
      const tip = await (await rpcOf(MINER))("getbestblockhash");
      for (const pod of [WEBSERVER, MINER]) {
        const node = await rpcOf(pod);
        if ((await node("getbestblockhash")) !== tip) throw new RangeError(`${pod} lacks the miner's last block.`);
        const { unspents } = await node<{ unspents: unknown[] }>("scantxoutset", "start", [`addr(${RECIPIENT})`]);
        if (unspents.length !== payments) return `${pod} has ${unspents.length} of ${payments} payments`;
      }
      return undefined;
    },
  };
}

export const blockchain: System = {
  name: "blockchain",
  namespace: "blockchain",
  manifests({ checkout }) {
    // Autoscalers would add members, and the network policies keep JSON-RPC closed.
    const manifests = readKustomization(
      join(checkout, "systems/blockchain/k8s"),
      (file) => !/hpa|redis|policy/.test(file),
    );
    for (const name of ["miner", "webserver"])
      adjust(manifests, name, { replicas: 1, env: { BLOCKCHAIN_NETWORK: "regtest", ...RPC } });
    return manifests;
  },
  agentSettings: CHAIN_AGENT,
  connect,
  stepMs: 200,
  victim: WEBSERVER,
  replaceFlags: ["--claim", `webserver-data-${WEBSERVER}`],
  scaled: "webserver",
  laws: { ...CHAIN_LAWS, memory: { ...RESOURCES.memory.law, allowance: MEMORY_ALLOWANCE_MIB * MIB } },
  ageSeconds: ({ height }) => height * BLOCK_SECONDS,
};

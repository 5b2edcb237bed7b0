/** JSON-RPC methods that report soft forks and the chain's validation state, and that verify the chain. */
import type { Network } from "../../consensus/params.ts";
import type { SoftFork } from "../../consensus/soft-forks.ts";
import { hashText } from "../../primitives/hash.ts";
import { type RpcContext, type RpcMethod, rpc } from "../context.ts";
import { entryOf } from "../entries.ts";
import { optional, param, withDefault } from "../method.ts";
import { chainStates } from "./snapshots.ts";

/** The default activation height of each soft fork. */
const DEPLOYMENTS = { bip34: 1, bip66: 1, bip65: 1, csv: 1, segwit: 0, taproot: 0 } as const;
/** From the names in `getdeploymentinfo` to those of `-testactivationheight`. */
const NAMES: Readonly<Record<string, SoftFork>> = {
  bip34: "bip34",
  bip66: "dersig",
  bip65: "cltv",
  csv: "csv",
  segwit: "segwit",
};

/** As in Bitcoin Core, a soft fork is active once the next block must follow it. */
function deployments({ softForks }: Network, height: number): object {
  return Object.fromEntries(
    Object.entries(DEPLOYMENTS).map(([name, fallback]) => {
      const fork = NAMES[name];
      const from = (fork && softForks?.[fork]) ?? fallback;
      return [name, { type: "buried", active: height + 1 >= from, height: from }];
    }),
  );
}

export const verificationProgress = ({ chain: { tip, bestHeader } }: Pick<RpcContext, "chain">): number =>
  bestHeader.height === 0 ? 1 : Math.min(1, tip.height / bestHeader.height);

export const chainStateMethods: readonly RpcMethod[] = [
  rpc(
    "getdeploymentinfo",
    "Blockchain",
    "soft forks and their activation heights",
    { blockhash: optional(param.hash("block; the tip if left out")) },
    (context, { blockhash }) => {
      const { hash, height } = blockhash ? entryOf(context, blockhash) : context.chain.tip;
      return { hash: hashText(hash), height, deployments: deployments(context.chain.network, height) };
    },
  ),
  rpc("getchainstates", "Blockchain", "height and validation status of each chainstate", {}, ({ chain }) => ({
    headers: chain.bestHeader.height,
    chainstates: chainStates(chain),
  })),
  rpc(
    "verifychain",
    "Blockchain",
    "checks the newest blocks again, as they are stored",
    {
      checklevel: withDefault(param.integer("from 0, can be read, to 4, with scripts"), 3),
      nblocks: withDefault(param.integer("how many; 0: all"), 6),
    },
    async ({ chain }, { checklevel: level, nblocks }, { signal }) => {
      const blocks = nblocks > 0 ? nblocks : Number.POSITIVE_INFINITY;
      return (await chain.inspect({ level, blocks, signal })) === undefined;
    },
  ),
];

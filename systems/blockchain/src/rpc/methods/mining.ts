/** JSON-RPC methods for block templates, for blocks from other miners, and for generating blocks. */
import type { ChainEntry, Rejection } from "../../chain/types.ts";
import { nextBits } from "../../consensus/difficulty.ts";
import { isActiveAt } from "../../consensus/soft-forks.ts";
import { difficultyOf } from "../../consensus/target.ts";
import { DescriptorError } from "../../descriptors/errors.ts";
import { BlockchainError } from "../../errors.ts";
import { BlockRefused } from "../../miner/generate.ts";
import { type Block, blockHash, decodeBlockSteps, decodeHeader, encodeBlock } from "../../primitives/block.ts";
import { bytesFromHex } from "../../primitives/bytes.ts";
import { hashFromText, hashText, zeroHash } from "../../primitives/hash.ts";
import { committedWitness } from "../../primitives/merkle.ts";
import type { Transaction } from "../../primitives/transaction.ts";
import { inSlices, mapNestedSteps, runToEnd, type Steps } from "../../time-slices.ts";
import { type RpcContext, type RpcMethod, rpc } from "../context.ts";
import { RpcError } from "../errors.ts";
import { optional, param, withDefault } from "../method.ts";
import { readDescriptors } from "../scan-objects.ts";
import { addressScript } from "../values.ts";
import { bitsText, targetText } from "../views/numbers.ts";
import { blockTemplate } from "./block-template.ts";
import { decodeOr } from "./transactions.ts";

const DEFAULT_TRIES = 1_000_000;
const MAX_BLOCKS = 10_000;

/** The coinbase's output script for a descriptor. */
function scriptOfDescriptor({ chain }: RpcContext, text: string): Buffer {
  const [descriptor, another] = readDescriptors(text, chain.network);
  if (another) throw new RpcError("invalidParameter", "Multipath descriptor not accepted");
  if (descriptor.isRange)
    throw new RpcError("invalidParameter", "Ranged descriptor not accepted. Maybe pass through deriveaddresses first?");
  const { scripts } = descriptor.expand(0) ?? {};
  if (!scripts) throw new RpcError("invalidAddressOrKey", "Cannot derive script without private keys");
  // Only `combo()` has several scripts: P2PK, P2PKH and, if its key is compressed, P2WPKH. Prefer the newest kind.
  const [first, p2pkh, p2wpkh] = scripts;
  return (p2wpkh ?? p2pkh ?? first) as Buffer;
}

function scriptOfDescriptorOrAddress(context: RpcContext, text: string): Buffer {
  try {
    return scriptOfDescriptor(context, text);
  } catch (error) {
    if (!(error instanceof RpcError && error.cause instanceof DescriptorError)) throw error;
  }
  return addressScript(text, context.chain.network, "Error: Invalid address or descriptor");
}

async function generate(
  { miner }: RpcContext,
  script: Buffer,
  count: number,
  maxTries: number,
  signal: AbortSignal,
): Promise<string[]> {
  const hashes = await miner.generate(count, script, { maxTries, signal });
  return hashes.map(hashText);
}

async function generateBlock(
  context: RpcContext,
  output: string,
  transactions: readonly string[],
  submit: boolean,
): Promise<object> {
  const script = scriptOfDescriptorOrAddress(context, output);
  const picked = await inSlices(mapNestedSteps(transactions, (text) => lookUpOrDecode(context, text)));
  const block = await context.miner.generateBlock(script, picked, { submit }).catch((cause: unknown) => {
    if (!(cause instanceof BlockRefused)) throw cause;
    throw new RpcError("verify", `TestBlockValidity failed: ${cause.reason}`, { cause });
  });
  return {
    hash: hashText(blockHash(block.header)),
    ...(!submit && { hex: encodeBlock(block).toString("hex") }),
  };
}

/** A transaction, given as its id in the mempool or in hexadecimal. */
function* lookUpOrDecode({ mempool }: RpcContext, text: string): Steps<Transaction> {
  const hash = hashFromText(text);
  if (hash === undefined)
    return yield* decodeOr(bytesFromHex(text) ?? Buffer.alloc(0), `Transaction decode failed for ${text}`);
  const entry = mempool.get(hash);
  if (entry === undefined) throw new RpcError("invalidAddressOrKey", `Transaction ${text} not in mempool.`);
  return entry.tx;
}

/** Hashes per second: the last blocks' work over their time span. Leaves out genesis, whose time is far older. */
function* networkHashRate({ chain }: Pick<RpcContext, "chain">, blocks: number, height: number): Steps<number> {
  if (blocks < -1 || blocks === 0)
    throw new RpcError("invalidParameter", "Invalid nblocks. Must be a positive number or -1.");
  if (height < -1 || height > chain.tip.height)
    throw new RpcError("invalidParameter", "Block does not exist at specified height");
  const last = (height >= 0 && chain.at(height)) || chain.tip;
  const first = chain.ancestor(
    last,
    Math.max(Math.min(1, last.height), last.height - (blocks > 0 ? blocks : last.height)),
  );
  if (first === undefined || first === last) return 0;
  let [earliest, latest] = [last.time, last.time];
  for (let entry: ChainEntry | undefined = last; entry && entry.height >= first.height; entry = entry.parent) {
    earliest = Math.min(earliest, entry.time);
    latest = Math.max(latest, entry.time);
    yield;
  }
  return latest > earliest ? Number(last.work - first.work) / (latest - earliest) : 0;
}

/** A miner may leave out the coinbase's witness, as with Bitcoin Core: it is always the same. */
function withReservedValue(block: Block): Block {
  const [coinbase, ...others] = block.transactions;
  const [input] = coinbase?.inputs ?? [];
  if (!coinbase || !input || input.witness.length > 0 || !committedWitness(block)) return block;
  return { ...block, transactions: [{ ...coinbase, inputs: [{ ...input, witness: [zeroHash] }] }, ...others] };
}

async function submitBlock({ chain }: RpcContext, bytes: Buffer): Promise<string | null> {
  const block = await inSlices(readBlock(bytes));
  if (chain.entry(blockHash(block.header))?.hasBlock) return "duplicate";
  const parent = chain.entry(block.header.previous);
  const isSegwit = parent !== undefined && isActiveAt(chain.network.softForks, "segwit", parent.height + 1);
  const result = await chain.addBlock(isSegwit ? withReservedValue(block) : block, { moreFollow: false });
  if (result.ok) return chain.isActive(result.entry) ? null : "inconclusive";
  return bip22Reason(result);
}

const bip22Reason = ({ fault, reason }: Rejection): string => (fault === "unknown" ? "prev-blk-not-found" : reason);

function* readBlock(bytes: Buffer): Steps<Block> {
  try {
    return yield* decodeBlockSteps(bytes);
  } catch (cause) {
    if (!(cause instanceof BlockchainError)) throw cause;
    throw new RpcError("deserialization", "Block decode failed", { cause });
  }
}

async function submitHeader({ chain }: RpcContext, bytes: Buffer): Promise<null> {
  if (bytes.length !== 80) throw new RpcError("deserialization", "Block header decode failed");
  const header = decodeHeader(bytes);
  if (chain.entry(header.previous) === undefined)
    throw new RpcError("verify", `Must submit previous header (${hashText(header.previous)}) first`);
  const result = await chain.addHeaders([header]);
  if (!result.ok) throw new RpcError("verify", result.reason);
  return null;
}

function miningInfo(context: RpcContext): object {
  const { chain, mempool, miner } = context;
  const { lastTemplate, hashRate, isHashing, workers } = miner.status;
  const bits = nextBits(chain.network, chain.tip);
  return {
    blocks: chain.tip.height,
    ...(lastTemplate && {
      currentblockweight: lastTemplate.weight,
      currentblocktx: lastTemplate.transactionCount,
    }),
    bits: bitsText(chain.tip.bits),
    difficulty: difficultyOf(chain.tip.bits),
    target: targetText(chain.tip.bits),
    networkhashps: runToEnd(networkHashRate(context, 120, -1)),
    pooledtx: mempool.size,
    chain: chain.network.name,
    next: {
      height: chain.tip.height + 1,
      bits: bitsText(bits),
      difficulty: difficultyOf(bits),
      target: targetText(bits),
    },
    generate: isHashing,
    genproclimit: workers,
    hashespersec: hashRate,
    warnings: "",
  };
}

const count = param.integer("blocks", 1, MAX_BLOCKS);
const maxtries = withDefault(param.integer("hashes over all blocks", 1), DEFAULT_TRIES);

export const miningMethods: readonly RpcMethod[] = [
  rpc("getmininginfo", "Mining", "state of mining", {}, miningInfo),
  rpc(
    "getnetworkhashps",
    "Mining",
    "hashes per second of all miners, estimated",
    {
      nblocks: withDefault(param.integer("blocks to look at; -1: all"), 120),
      height: withDefault(param.integer("up to this height; -1: the tip"), -1),
    },
    (context, values, { signal }) => inSlices(networkHashRate(context, values.nblocks, values.height), signal),
  ),
  rpc(
    "getblocktemplate",
    "Mining",
    "a block to be mined (BIP 22, BIP 23)",
    { template_request: withDefault(param.object("what is wanted"), { rules: ["segwit"] }) },
    (context, values, call) => blockTemplate(context, values.template_request, call),
  ),
  rpc(
    "submitblock",
    "Mining",
    "submits a block",
    { hexdata: param.hex("the block", "deserialization", "Block"), dummy: optional(param.json("ignored")) },
    (context, values) => submitBlock(context, values.hexdata),
  ),
  rpc(
    "submitheader",
    "Mining",
    "submits a block header",
    { hexdata: param.hex("the header", "deserialization", "Block header") },
    (context, values) => submitHeader(context, values.hexdata),
  ),
  rpc(
    "generatetoaddress",
    "Generating",
    "mines blocks to an address at once",
    { nblocks: count, address: param.string("where the coins go"), maxtries },
    (context, values, { signal }) => {
      const script = addressScript(values.address, context.chain.network, "Error: Invalid address");
      return generate(context, script, values.nblocks, values.maxtries, signal);
    },
  ),
  rpc(
    "generatetodescriptor",
    "Generating",
    "mines blocks to a descriptor at once",
    { num_blocks: count, descriptor: param.string("where the coins go"), maxtries },
    (context, values, { signal }) =>
      generate(context, scriptOfDescriptor(context, values.descriptor), values.num_blocks, values.maxtries, signal),
  ),
  rpc(
    "generateblock",
    "Generating",
    "mines a block with only the given transactions",
    {
      output: param.string("address or descriptor"),
      transactions: param.list("ids or hexadecimal", param.string("transaction")),
      submit: withDefault(param.boolean("false: return the block instead of adding it to the chain"), true),
    },
    (context, values) => generateBlock(context, values.output, values.transactions, values.submit),
  ),
];

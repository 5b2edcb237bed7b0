/** The routes of CometBFT's RPC that return blocks, headers, commits and validators. */
import type { ValidatorSet } from "@coracle/bft";
import { MezoError } from "../../errors.ts";
import { type Environment, heightFrom } from "../environment.ts";
import { blockIdJson, blockJson, commitJson, headerJson, metaJson } from "../format/block.ts";
import { base64 } from "../format/encodings.ts";
import { blockEvents, resultJson } from "../format/transaction.ts";
import { inOrder as membersInOrder, validatorJson } from "../format/validators.ts";
import { type Paging, pageOf } from "./paging.ts";

interface AtHeight {
  readonly height?: number;
}

const MAX_METAS = 20;
const NO_BLOCK = { block_id: blockIdJson(undefined), block: null };

/** Returns undefined if this node does not have the block. */
export async function wholeBlock({ blocks, nodeInfo }: Environment, height: number) {
  const decided = await blocks.decided(height);
  if (!decided) return undefined;
  const transactions = blocks.executed(height).block.transactions.map(({ encoded }) => base64(encoded));
  const item = {
    block_id: blockIdJson(decided.commit.hash),
    block: blockJson(decided, transactions, nodeInfo.chainId),
  };
  return { item, bytes: decided.payloadBytes };
}

export async function block(environment: Environment, { height }: AtHeight) {
  return (await wholeBlock(environment, await heightFrom(environment, height)))?.item ?? NO_BLOCK;
}

/** The height of the block with this hash. The index also has transactions, whose hashes must not match here. */
async function heightOf({ index, blocks }: Environment, hash: Uint8Array): Promise<number | undefined> {
  const position = index.find(hash);
  const decided = position && (await blocks.decided(position.height));
  return decided?.commit.hash === Buffer.from(hash).toString("hex") ? position?.height : undefined;
}

interface ByHash {
  readonly hash?: Uint8Array;
}

export async function blockByHash(environment: Environment, { hash = new Uint8Array(0) }: ByHash) {
  const height = await heightOf(environment, hash);
  return height === undefined ? NO_BLOCK : block(environment, { height });
}

export async function headerByHash(environment: Environment, { hash = new Uint8Array(0) }: ByHash) {
  const height = await heightOf(environment, hash);
  return height === undefined ? { header: null } : header(environment, { height });
}

export async function header(environment: Environment, { height }: AtHeight) {
  const decided = await environment.blocks.decided(await heightFrom(environment, height));
  return { header: decided ? headerJson(decided.header, environment.nodeInfo.chainId) : null };
}

/** The next block contains the final list of signatures. Until it exists, return those that this node has. */
export async function commit(environment: Environment, { height }: AtHeight) {
  const { blocks, nodeInfo } = environment;
  const blockHeight = await heightFrom(environment, height);
  const decided = await blocks.decided(blockHeight);
  if (!decided) return null;
  // Consensus may be executing the next block, and would answer only afterwards.
  const next = blockHeight < blocks.executedHeight ? await blocks.decided(blockHeight + 1) : undefined;
  return {
    signed_header: {
      header: headerJson(decided.header, nodeInfo.chainId),
      commit: commitJson(next?.lastCommit ?? decided.commit, decided.validators),
    },
    canonical: next !== undefined,
  };
}

export async function blockchain(
  { blocks, nodeInfo }: Environment,
  { minHeight = 0, maxHeight = 0 }: { readonly minHeight?: number; readonly maxHeight?: number },
) {
  const { height, firstHeight } = await blocks.status();
  if (minHeight < 0 || maxHeight < 0) throw new MezoError("usage", "heights must be non-negative");
  const last = Math.min(height, maxHeight || height);
  const first = Math.max(firstHeight, minHeight || 1, last - MAX_METAS + 1);
  if (first > last) throw new MezoError("usage", `min height ${first} can't be greater than max height ${last}`);
  const metas: object[] = [];
  for (let blockHeight = last; blockHeight >= first; blockHeight--) {
    const decided = await blocks.decided(blockHeight);
    if (decided)
      metas.push(metaJson(decided, blocks.executed(blockHeight).block.transactions.length, nodeInfo.chainId));
  }
  return { last_height: String(height), block_metas: metas };
}

export async function blockResults(environment: Environment, { height }: AtHeight) {
  const { blocks } = environment;
  const blockHeight = await heightFrom(environment, height);
  const executed = blocks.executed(blockHeight);
  const [decided, after] = [await blocks.decided(blockHeight), await validatorsAt(environment, blockHeight + 1)];
  return {
    height: String(blockHeight),
    txs_results: executed.block.transactions.map((_, index) => resultJson(executed, index)),
    finalize_block_events: blockEvents(executed),
    validator_updates: decided ? changes(decided.validators, after) : [],
    consensus_param_updates: null,
    app_hash: base64(executed.hash),
  };
}

/** The status has the next block's validators, so consensus is not asked for a block that it may be executing. */
async function validatorsAt({ blocks }: Environment, height: number): Promise<ValidatorSet> {
  const status = await blocks.status();
  const decided = height <= status.height ? await blocks.decided(height) : undefined;
  return (decided ?? status).validators;
}

/** Returns the changes that the application made to the validators, by comparing the sets before and after. */
function changes(before: ValidatorSet, after: ValidatorSet) {
  const powers = (set: ValidatorSet) => new Map(set.members.map(({ publicKey, power }) => [publicKey, power]));
  const [powersBefore, powersAfter] = [powers(before), powers(after)];
  return [...new Set([...powersBefore.keys(), ...powersAfter.keys()])]
    .filter((key) => powersBefore.get(key) !== powersAfter.get(key))
    .map((key) => ({
      pub_key: {
        Sum: {
          type: "tendermint.crypto.PublicKey_Ed25519",
          value: { ed25519: Buffer.from(key, "hex").toString("base64") },
        },
      },
      power: String(powersAfter.get(key) ?? 0),
    }));
}

export async function validators(environment: Environment, { height, ...paging }: AtHeight & Paging) {
  const blocksAhead = 1; // The next block's validators are known already.
  const blockHeight = await heightFrom(environment, height, blocksAhead);
  const members = membersInOrder(await validatorsAt(environment, blockHeight));
  const page = pageOf(members, paging);
  return {
    block_height: String(blockHeight),
    validators: page.map(validatorJson),
    count: String(page.length),
    total: String(members.length),
  };
}

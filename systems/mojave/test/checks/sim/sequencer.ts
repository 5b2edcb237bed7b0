/** The product's bridge and forced transactions on a real chain, with Bitcoin's model. */
import { type Block, type BlockTemplate, type Bytes, encodeBlock, fromHex, hashHeader, keccak256 } from "@coracle/evm";
import { silentLogger } from "@coracle/pod";
import { RawTx } from "@scure/btc-signer";
import { readBlock, readTransaction } from "../../../src/bitcoin/block.ts";
import type { Bitcoin } from "../../../src/bitcoin/client.ts";
import { BitcoinError } from "../../../src/bitcoin/errors.ts";
import { Bridge } from "../../../src/bridge/bridge.ts";
import { rollupOf } from "../../../src/bridge/ledger/rollup.ts";
import { fieldsOf } from "../../../src/bridge/transactions/wallet.ts";
import { dataOf, templateOf } from "../../../src/data/blocks.ts";
import { PayloadWriter } from "../../../src/data/payload.ts";
import { forcedScript } from "../../../src/forced/envelope.ts";
import { planBlock } from "../../../src/forced/inclusion.ts";
import { forcedQueueChanges } from "../../../src/forced/queue.ts";
import { readForced } from "../../../src/forced/task.ts";
import { epochData } from "../../../src/leader/epoch.ts";
import { sealBlock } from "../../../src/leader/seal.ts";
import { changesAfterMints, mintsDue } from "../../../src/records/mints.ts";
import type { RecordChange } from "../../../src/records/records.ts";
import { commitmentScript } from "../../../src/settlement/commitment.ts";
import { onSameChain } from "../../../src/settlement/same-chain.ts";
import { encode, MAX_INPUTS, type Network } from "../../bridge/sim/bitcoin.ts";
import { KEY, SEQUENCER, type TestRollup } from "../../support/rollup.ts";

export const CONFIRMATIONS = 3;
export const OWN = fromHex(`0x5120${"bb".repeat(32)}`);
/** In the model, an address is its script in hex. */
export const scriptOf = (address: string) => (address.startsWith("0x") ? fromHex(address) : undefined);
export const yieldNow = async () => undefined;
export const named = (account: Bytes) => ({ amount: 0n, script: Buffer.concat([Buffer.from("6a14", "hex"), account]) });
export const sealed = (block: Block) => ({
  block: encodeBlock(block),
  seal: sealBlock(hashHeader(block.header), 1729n, KEY),
});

const { signal } = new AbortController();
const SOME_KEY = new Uint8Array(32).fill(1);

/** A Bitcoin node that may be away, or lack the newest blocks. */
export function bitcoinNode(network: Network) {
  const is = { away: false, lagging: undefined as Network["chain"] | undefined };
  const calls = Object.entries(network.answers(() => is.lagging)).map(([name, call]) => [
    name,
    (argument) => (is.away ? Promise.reject(new BitcoinError("away", "No Bitcoin node answers.")) : call(argument)),
  ]);
  const bitcoin: Bitcoin = { ...Object.fromEntries(calls), until: () => bitcoin };
  return { is, bitcoin };
}

function revealOf(script: Bytes, index: number): Bytes {
  const inputs = [{ txid: new Uint8Array(32), index, finalScriptSig: new Uint8Array(), sequence: 0 }];
  const witnesses = [[new Uint8Array(64), script, new Uint8Array(33).fill(0xc0)]];
  return RawTx.encode({ version: 2, segwitFlag: true, inputs, outputs: [], witnesses, lockTime: 0 });
}

export function force(network: Network, raw: Bytes): void {
  const sent = readTransaction(revealOf(forcedScript(raw, SOME_KEY), network.seen.size));
  const post = { ...sent, spends: [], fee: 10n ** 6n, size: 200 };
  network.seen.set(post.id, post);
  network.pool.push(post);
}

export class Sequencer {
  readonly rollup: TestRollup;
  readonly is: ReturnType<typeof bitcoinNode>["is"];
  readonly blocks: Block[] = [];
  readonly #network: Network;
  readonly #bitcoin: Bitcoin;

  constructor(rollup: TestRollup, network: Network) {
    this.rollup = rollup;
    this.#network = network;
    ({ is: this.is, bitcoin: this.#bitcoin } = bitcoinNode(network));
  }

  /** Each call is the work of a new leader, who has nothing but the records. */
  async work(): Promise<void> {
    const { records, chain } = this.rollup;
    const record = async (changes: readonly RecordChange[]) => records.write(changes);
    const bitcoin = onSameChain(this.#bitcoin, { records, record, signal });
    const wallet = { address: "the bridge", script: OWN, scriptOf, sign: async (planned) => encode(fieldsOf(planned)) };
    const bridge = new Bridge({
      ...{ records, record, bitcoin, wallet, yieldNow, rollup: rollupOf(chain), logger: silentLogger, startHeight: 1 },
      ...{ confirmations: CONFIRMATIONS, maxFeeRate: 90, maxInputs: MAX_INPUTS, settled: () => chain.head.number },
    });
    try {
      while (await bridge.round());
      while (await readForced({ records, record, bitcoin, yieldNow, chainId: 1729n }));
    } catch (error) {
      if (!(error instanceof BitcoinError)) throw error;
    }
  }

  /** The next block as an honest leader makes it, or with these changes. */
  build(changes?: Partial<BlockTemplate>) {
    const { node, chain, records } = this.rollup;
    const now = BigInt(600 * this.#network.chain.length);
    const timestamp = now > chain.head.timestamp ? now : chain.head.timestamp + 1n;
    const template = { ...templateOf(chain.headHash, SEQUENCER, epochData(1)), timestamp };
    if (changes) return node.build({ ...template, ...changes });
    const withdrawals = mintsDue(records);
    return node.build({ ...template, withdrawals, ...planBlock(node, records, 1, { timestamp, withdrawals }) });
  }

  mine(changes?: Partial<BlockTemplate>): Block {
    const { chain, records } = this.rollup;
    const candidate = this.build(changes);
    chain.add(candidate);
    records.write([...changesAfterMints(candidate.block, records), ...forcedQueueChanges(candidate.block.header)]);
    this.blocks.push(candidate.block);
    return candidate.block;
  }

  /** A commitment to these blocks, as if Bitcoin had mined it at this height, and the block that has its data. */
  async commitment(blocks: readonly Block[], height: number) {
    const writer = new PayloadWriter();
    for (const block of blocks) writer.add(dataOf(block, this.rollup.records));
    const data = await writer.finish();
    const [{ number: first, parentHash }, last] = [blocks[0].header, blocks.at(-1).header];
    const batch = {
      number: first,
      first,
      last: last.number,
      parentHash,
      hash: hashHeader(last),
      stateRoot: last.stateRoot,
    };
    const span = { after: first - 1n, first, parentHash, part: { id: keccak256(data), index: 0, count: 1, data } };
    const content = { chainId: 1729n, batch, proof: Buffer.from("proof"), span };
    const reveal = revealOf(commitmentScript(content, SOME_KEY, KEY), 0);
    const block = readBlock(Buffer.concat([span.part.id, Buffer.alloc(48), Buffer.of(1), reveal]), height);
    const mined = { txid: readTransaction(reveal).id, height, hash: block.hash };
    return { ...content, ...mined, sequencer: SEQUENCER, parts: [mined], block };
  }
}

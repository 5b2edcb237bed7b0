/** The two kinds of readers that must reach the same verdict: a node that follows blocks, and one that derives them. */
import type { Block } from "@coracle/evm";
import { Checker, type CheckSettings } from "../../../src/checks/checker.ts";
import { BlockRejectedError } from "../../../src/errors.ts";
import { SealedChain } from "../../../src/node/blocks.ts";
import { derive } from "../../../src/rebuild/derive.ts";
import type { Network } from "../../bridge/sim/bitcoin.ts";
import { SEQUENCER, type TestRollup } from "../../support/rollup.ts";
import { bitcoinNode, type Sequencer, scriptOf, sealed, yieldNow } from "./sequencer.ts";

export type Commitment = Awaited<ReturnType<Sequencer["commitment"]>>;

function heldIn(error: unknown): BlockRejectedError {
  if (error instanceof BlockRejectedError) return error;
  throw error;
}

export class Reader {
  readonly rollup: TestRollup;
  readonly node: ReturnType<typeof bitcoinNode>;
  checker!: Checker;
  blocks!: SealedChain;

  constructor(rollup: TestRollup, network: Network) {
    this.rollup = rollup;
    this.node = bitcoinNode(network);
  }

  get height(): number {
    return Number(this.rollup.chain.head.number);
  }

  /** Begins again with what is on its disk. */
  async start(settings: CheckSettings = { isRequired: true }): Promise<this> {
    const { node, chain, records } = this.rollup;
    this.checker = new Checker({ ...settings, node, records, bitcoin: this.node.bitcoin, scriptOf, yieldNow });
    await this.checker.resume();
    this.blocks = Object.assign(new SealedChain({ chain, records, sealer: SEQUENCER }), { checker: this.checker });
    return this;
  }

  /** Takes the blocks after its head. Resolves with why it has stopped, if it has. */
  async follow(all: readonly Block[]): Promise<BlockRejectedError | undefined> {
    await this.checker.update();
    const fetch = async (from: bigint) => all.slice(Number(from) - 1, Number(from) + 4).map(sealed);
    for (let attempt = 1; this.height < all.length; attempt++) {
      try {
        this.blocks.add(BigInt(this.height + 1), sealed(all[this.height]), BigInt(all.length));
        attempt = 0;
      } catch (error) {
        if (attempt === 3) return heldIn(error);
        await this.blocks.investigate(heldIn(error), fetch);
      }
    }
    return this.checker.rejection;
  }

  derive(commitments: readonly Commitment[], allowsOverdue = false): Promise<BlockRejectedError | undefined> {
    const block = async ({ hash }) => commitments.find((each) => each.hash === hash).block;
    const options = { bitcoin: { ...this.node.bitcoin, block }, node: this.rollup.node, checker: this.checker };
    return derive({ ...options, allowsOverdue }, commitments).then(() => undefined, heldIn);
  }
}

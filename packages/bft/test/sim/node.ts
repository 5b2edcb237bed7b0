/**
 * A simulated node: the core, a disk that loses what was not synced, and an application whose state is a hash of all
 * payloads.
 */
import { CellDisk, type Random, type Scheduler } from "@coracle/sim";
import { Core, extend } from "../../src/core/core.ts";
import type {
  Batch,
  Block,
  ChainState,
  Commit,
  CoreConfig,
  DurableState,
  Input,
  Message,
} from "../../src/core/types.ts";
import type { Validator } from "../../src/core/validators.ts";
import { simCrypto } from "./crypto.ts";

export interface Stored {
  readonly block: Block;
  readonly commit: Commit;
  /** The chain's state before the block. */
  readonly before: ChainState;
}

export class NodeDisk {
  state = new CellDisk<DurableState | undefined>(undefined);
  blocks: Stored[] = [];

  copy(): NodeDisk {
    const disk = new NodeDisk();
    disk.state = new CellDisk(this.state.value);
    disk.blocks = [...this.blocks];
    return disk;
  }
}

export interface World {
  readonly scheduler: Scheduler;
  readonly random: Random;
  readonly genesis: ChainState;
  /** The longest time between two ticks. Default: 20. */
  readonly tickMs?: number;
  /** What this node's clock shows. */
  now(id: string): number;
  send(node: SimNode, to: string | undefined, message: Message): void;
  decided(node: SimNode, height: number, hash: string): void;
  diverged(node: SimNode): void;
}

export class SimNode {
  readonly id: string;
  readonly core: Core;
  /** While set, the application answers no call. */
  isApplicationHung = false;
  /** While set, the application computes wrong hashes, as after a flipped bit that no checksum has found. */
  isApplicationWrong = false;
  readonly #world: World;
  readonly #disk: NodeDisk;
  readonly #inputs: Input[] = [];
  #isBusy = false;
  #isDead = false;

  constructor(world: World, id: string, config: CoreConfig, disk: NodeDisk, OwnCore = Core) {
    this.id = id;
    this.#world = world;
    this.#disk = disk;
    const last = disk.blocks.at(-1);
    const own = config.key?.publicKey;
    const seen = disk.blocks.filter(({ commit }) => commit.signatures.some(({ validator }) => validator === own));
    this.core = new OwnCore(config, {
      chain: last ? replay(last) : world.genesis,
      durable: disk.state.value,
      lastSeenSigning: seen.at(-1)?.block.header.height ?? -1,
    });
    this.take({ type: "start" });
    this.#tick();
  }

  crash(): void {
    this.#isDead = true;
    this.#disk.state.crash(this.#world.random);
  }

  take(input: Input): void {
    if (this.#isDead) return;
    this.#inputs.push(input);
    this.#run();
  }

  #run(): void {
    while (!this.#isBusy && !this.#isDead) {
      const input = this.#inputs.shift();
      if (!input) return;
      const batch = this.core.step(input, this.#world.now(this.id));
      if (batch.divergence) {
        this.#world.diverged(this);
        return;
      }
      if (!batch.save) {
        this.#perform(batch);
        continue;
      }
      this.#isBusy = true;
      this.#disk.state.write(batch.save);
      this.#later(0.1, 1, () => {
        this.#disk.state.synced();
        this.#isBusy = false;
        this.#perform(batch);
        this.#run();
      });
    }
  }

  #perform({ sends, timers, prepare, process, extend, commit, serve }: Batch): void {
    for (const { to, message } of sends) this.#world.send(this, to, message);
    for (const { timer, ms } of timers) this.#later(ms, ms, () => this.take({ type: "timeout", timer }));
    if (!this.isApplicationHung) this.#callApplication({ prepare, process, extend, commit });
    for (const { to, height } of serve) this.#serve(to, height);
  }

  #callApplication({
    prepare,
    process,
    extend,
    commit,
  }: Pick<Batch, "prepare" | "process" | "extend" | "commit">): void {
    const { random } = this.#world;
    if (prepare)
      this.#later(0, 1, () =>
        this.take({ type: "prepared", request: prepare, payload: Uint8Array.of(random.int(256)) }),
      );
    for (const { hash, block } of process)
      this.#later(0, 1, () => this.take({ type: "processed", hash, isAccepted: block.payload.length === 1 }));
    if (extend) this.#later(0, 1, () => this.take({ type: "extended", ...extend, data: `extension of ${this.id}` }));
    if (commit) this.#later(0.1, 1, () => this.#commit(commit));
  }

  #commit({ block, hash, commit }: NonNullable<Batch["commit"]>): void {
    const before = this.core.chain;
    this.#disk.blocks.push({ block, commit, before });
    this.#world.decided(this, block.header.height, hash);
    const height = block.header.height;
    const result = { ...applied(before, block), ...(this.isApplicationWrong && { appHash: "wrong" }) };
    this.#later(0, 1, () => this.take({ type: "committed", height, ...result }));
  }

  #serve(to: string, from: number): void {
    for (const { block, commit } of this.#disk.blocks.slice(from - 1, from + 7))
      this.#world.send(this, to, { type: "decided", block, commit });
  }

  #tick(): void {
    const { tickMs = 20 } = this.#world;
    this.#later(tickMs / 2, tickMs, () => {
      this.take({ type: "tick" });
      this.#tick();
    });
  }

  #later(minMs: number, maxMs: number, task: () => void): void {
    const run = () => {
      if (!this.#isDead) task();
    };
    this.#world.scheduler.after(this.#world.random.between(minMs, maxMs), run);
  }
}

/**
 * Applies a block. Some payloads change a validator's power, in a way that all nodes can compute. It only alternates by
 * one, so that dishonest validators never come near a third.
 */
function applied(
  before: ChainState,
  block: Block,
): { readonly appHash: string; readonly updates: readonly Validator[] } {
  const byte = block.payload[0] as number;
  const { members } = before.validators;
  const changed = members[byte % members.length];
  const isChange = changed && byte % 5 === 0;
  const updates = isChange ? [{ publicKey: changed.publicKey, power: changed.power ^ 1 }] : [];
  return { appHash: simCrypto.hash(before.appHash + byte), updates };
}

/** At start, a node applies its last block to the application again. */
const replay = ({ block, commit, before }: Stored): ChainState =>
  extend(before, { block, commit, hash: commit.hash }, applied(before, block));

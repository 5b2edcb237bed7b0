/** A node with its guard, which starts again after damage, as its pod would. */
import { damageIn, type Pace } from "@coracle/base/integrity";
import { type IntegritySource, silentLogger } from "@coracle/pod";
import { amongFeeds } from "../../src/node/find-source.ts";
import { NodeGuard } from "../../src/node/guard.ts";
import type { MojaveNode, NodeOptions } from "../../src/node/open.ts";

const fullSpeed: Pace = async () => {};

/** One check, as the monitor makes it. Resolves with whether it was complete and found nothing. */
export async function isIntact(source: IntegritySource): Promise<boolean> {
  if (source.problem()) return false;
  try {
    await source.check(fullSpeed);
    return !source.problem();
  } catch (error) {
    const damage = damageIn(error);
    if (damage) source.onDamage(damage);
    return false;
  }
}

export class GuardedNode implements AsyncDisposable {
  guard: NodeGuard;
  /** Undefined while it is stopped or waits for a source. */
  node: MojaveNode | undefined;
  readonly #options: Omit<NodeOptions, "logger">;
  #stopping = new AbortController();
  #running: Promise<void> | undefined;

  constructor(options: Omit<NodeOptions, "logger">) {
    this.#options = options;
  }

  start(): void {
    this.#stopping = new AbortController();
    this.#running = this.#run(this.#stopping.signal);
  }

  async stop(): Promise<void> {
    this.#stopping.abort();
    await this.#running;
  }

  [Symbol.asyncDispose] = () => this.stop();

  async #run(signal: AbortSignal): Promise<void> {
    const { dir, bootnodes, network } = this.#options;
    while (!signal.aborted) {
      this.guard = await NodeGuard.create({ member: "node", dir, logger: silentLogger });
      const ended = new AbortController();
      try {
        const node = await this.guard.open(this.#options, amongFeeds(bootnodes, network), signal);
        this.node = node;
        await Promise.race([node.run(ended.signal), this.guard.watch(() => !node.lag, signal)]);
      } catch (error) {
        if (!damageIn(error) && !signal.aborted) throw error;
      } finally {
        const { node } = this;
        this.node = undefined;
        ended.abort();
        await node?.close();
        await this.guard.stop();
      }
    }
  }
}

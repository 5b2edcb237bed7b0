/** The options of `openMempool`, and their defaults. */
import { type Logger, type PodClock, silentLogger, systemClock } from "@coracle/pod";
import type { Chain, ChainView } from "../chain/types.ts";
import { mempoolBytes } from "../limits/limits.ts";
import { defaultPolicy } from "./default-policy.ts";
import type { MempoolPolicy } from "./types.ts";
import type { ScriptVerifier } from "./verify.ts";

export interface MempoolOptions {
  readonly chain: MempoolChain;
  /** The folder for the pool's file. Without it, the pool is not saved. */
  readonly dir?: string;
  readonly policy?: Partial<MempoolPolicy>;
  readonly logger?: Logger;
  readonly clock?: Pick<PodClock, "wallMs">;
  /** Checks scripts. Use `scriptVerifier(verifier)`. */
  readonly scripts: ScriptVerifier;
}

export type MempoolChain = ChainView & Pick<Chain, "subscribe" | "follow" | "onSettled">;

export type ResolvedMempoolOptions = Required<Omit<MempoolOptions, "dir" | "policy">> & {
  readonly dir: string | undefined;
  readonly policy: MempoolPolicy;
};

export const resolve = (options: MempoolOptions): ResolvedMempoolOptions => ({
  chain: options.chain,
  dir: options.dir,
  policy: {
    ...defaultPolicy,
    ...options.policy,
    get maxSizeBytes() {
      return options.policy?.maxSizeBytes ?? mempoolBytes(options.chain.headersInMemory);
    },
  },
  logger: options.logger ?? silentLogger,
  clock: options.clock ?? systemClock,
  scripts: options.scripts,
});

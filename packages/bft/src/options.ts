/** A node's options and limits. */
import type { Damage } from "@coracle/base/integrity";
import type { WireLimits } from "@coracle/wire";
import type { CoreConfig, Evidence } from "./core/types.ts";
import type { Validator } from "./core/validators.ts";
import { BftError } from "./errors.ts";
import type { Application, Key, StoredBlock } from "./types.ts";

/** Must be the same on every node of a chain. */
export interface Genesis {
  readonly chainId: string;
  readonly validators: readonly Validator[];
  /** Hash of the application's state before the first block. Default: empty. */
  readonly appHash?: Uint8Array | undefined;
  /** Default 1. */
  readonly initialHeight?: number | undefined;
}

/** All times are in milliseconds. In each of its steps, a round waits for `base + round * growth`. */
export interface BftTiming {
  /** How long to wait for a proposal. Default 3000, plus 500 per round. */
  readonly proposeMs: number;
  readonly proposeGrowthMs: number;
  /** How long to wait for the other votes once two thirds have voted. Default 1000, plus 500 per round. */
  readonly voteMs: number;
  readonly voteGrowthMs: number;
  /** The same for prevotes only. Default: `voteMs` and `voteGrowthMs`. */
  readonly prevoteMs: number;
  readonly prevoteGrowthMs: number;
  /** The pause between a block and the next height's first round. Default 1000. */
  readonly pauseMs: number;
  /**
   * How much longer that pause may last while the application's `isIdle` returns true. Default 0, at most 2^31 - 1.
   * `Bft.wake` ends it.
   */
  readonly idleMs: number;
  /** How far validators' clocks may differ; default 500. */
  readonly clockPrecisionMs: number;
  /** How long a proposal may take to arrive; default 15000. */
  readonly messageDelayMs: number;
  /** How often nodes tell their peers what they have; default 200. */
  readonly tickMs: number;
  /** How long the application may take for a vote's extension. After that the vote is sent without one. Default 500. */
  readonly extensionMs: number;
}

export interface BftLimits {
  /** The maximum size of a block's payload. Default 4 MiB. Together with all extensions it may be at most 24 MiB. */
  readonly maxPayloadBytes: number;
  /** The maximum size of one vote's extension; default 4096. */
  readonly maxExtensionBytes: number;
  /** After this many heights a double vote no longer counts as evidence; default 100000. */
  readonly evidenceHeights: number;
  /**
   * The number of blocks to keep for peers that catch up; default 100000. Peers that are further behind need a
   * snapshot. Up to 100000 more are kept for a peer that got one from here, until it has fetched them.
   */
  readonly retainedBlocks: number;
}

/** Limits for connections to peers. The defaults are those of `@coracle/wire`. */
export type BftConnections = Pick<WireLimits, "maxConnections" | "handshakeMs" | "retryMaxMs">;

/** Each method takes an object and a text, as pino's do. */
export interface BftLogger {
  info(fields: object, message: string): void;
  warn(fields: object, message: string): void;
}

export interface StateSync {
  /**
   * A block that a trustworthy source names, as recent as possible. A snapshot is accepted if validators of that block
   * with more than a third of the power have signed for it. Default: the genesis, which is safe as long as the keys of
   * its validators are.
   */
  readonly trust?: { readonly height: number; readonly hash: string } | undefined;
  /** How long to look for a peer that has a snapshot, in milliseconds; default 60000. */
  readonly timeoutMs?: number | undefined;
  /** @deprecated Use `timeoutMs`. */
  readonly patienceMs?: number | undefined;
}

export interface BftOptions {
  /** The folder for blocks and the sign state. Only one process may use it at a time. */
  readonly dir: string;
  readonly genesis: Genesis;
  readonly application: Application;
  /** Proves this node's identity. */
  readonly nodeKey: Key;
  /** Signs votes. Without it the node only follows the chain. */
  readonly validatorKey?: Key | undefined;
  /** Default: `priv_validator_state.json` in `dir`. */
  readonly signStateFile?: string | undefined;
  /** Set this if the caller has locked the sign state's folder with `lockFolder`, to guard its own files as well. */
  readonly holdsLock?: boolean | undefined;
  readonly listen: { readonly host: string; readonly port: number };
  /** False turns encryption off. By default nodes use TLS, except with peers that don't support it. */
  readonly tls?: false | undefined;
  /** Each is `id@host:port`. Host names are resolved at every attempt to connect. */
  readonly peers?: readonly string[] | undefined;
  /** If set, a node without blocks begins with a peer's snapshot instead of the first block. */
  readonly stateSync?: StateSync | undefined;
  readonly timing?: Partial<BftTiming> | undefined;
  readonly limits?: Partial<BftLimits> | undefined;
  readonly connections?: Partial<BftConnections> | undefined;
  /** Whether to begin the next height without a pause once every validator has signed. */
  readonly skipsPause?: boolean | undefined;
  /**
   * Protects against a key that is accidentally used by two processes: if the key has signed one of this many last
   * blocks, the validator watches as many more before it signs again. Default 0.
   */
  readonly watchedHeights?: number | undefined;
  /** Asked at the start and at each tick. While it returns true, the validator follows the chain but signs nothing. */
  readonly abstains?: (() => boolean) | undefined;
  /**
   * The node takes part up to the first block that reaches this height or time (in milliseconds since 1970). After that
   * it only sends blocks to its peers. `isDue` is asked after each block, for a halt that the application decides.
   */
  readonly halt?:
    | {
        readonly height?: number | undefined;
        readonly time?: number | undefined;
        readonly isDue?: (height: number) => boolean;
      }
    | undefined;
  readonly logger?: BftLogger | undefined;
  /** Called for each block once the application has committed it. Must not throw. */
  readonly onBlock?: ((decided: StoredBlock) => void) | undefined;
  /** Called when a stored block turns out to be damaged, whoever has asked for it. */
  readonly onDamage?: ((damage: Damage) => void) | undefined;
  /** Called when a validator voted twice. */
  readonly onEvidence?: ((evidence: Evidence) => void) | undefined;
}

const TIMING: Omit<BftTiming, "prevoteMs" | "prevoteGrowthMs"> = {
  proposeMs: 3000,
  proposeGrowthMs: 500,
  voteMs: 1000,
  voteGrowthMs: 500,
  pauseMs: 1000,
  idleMs: 0,
  clockPrecisionMs: 500,
  messageDelayMs: 15_000,
  tickMs: 200,
  extensionMs: 500,
};
const LIMITS: BftLimits = {
  maxPayloadBytes: 4 << 20,
  maxExtensionBytes: 4096,
  evidenceHeights: 100_000,
  retainedBlocks: 100_000,
};
const MAX_BLOCK_BYTES = 24 << 20;

export interface Settings extends BftOptions {
  readonly timing: BftTiming;
  readonly limits: BftLimits;
  readonly logger: BftLogger;
}

/** Throws BftError `invalid`. */
export function resolve(options: BftOptions): Settings {
  const { voteMs: prevoteMs = TIMING.voteMs, voteGrowthMs: prevoteGrowthMs = TIMING.voteGrowthMs } =
    options.timing ?? {};
  const timing = withDefaults("timing", { ...TIMING, prevoteMs, prevoteGrowthMs }, options.timing);
  const limits = withDefaults("limits", LIMITS, options.limits);
  const extensionBytes = options.genesis.validators.length * limits.maxExtensionBytes;
  if (limits.maxPayloadBytes + 1.5 * extensionBytes > MAX_BLOCK_BYTES)
    throw new BftError(
      "invalid",
      `maxPayloadBytes and every validator's maxExtensionBytes must fit into ${MAX_BLOCK_BYTES} bytes: a block travels as one message`,
    );
  if (!/^[\w.-]{1,64}$/.test(options.genesis.chainId))
    throw new BftError(
      "invalid",
      `"${options.genesis.chainId}" can't be a chain's id: take 1 to 64 letters, digits, "_", "." and "-"`,
    );
  const silent: BftLogger = { info: () => {}, warn: () => {} };
  return { ...options, timing, limits, logger: options.logger ?? silent };
}

function withDefaults<T extends object>(what: string, defaults: T, given: Partial<T> = {}): T {
  const entries = Object.entries(given).filter(([, value]) => value !== undefined);
  for (const [name, value] of entries)
    if (!Object.hasOwn(defaults, name) || !Number.isFinite(value) || Number(value) < 0)
      throw new BftError(
        "invalid",
        `${what}.${name} can't be ${value}: known are ${Object.keys(defaults).join(", ")}, each a number`,
      );
  return { ...defaults, ...Object.fromEntries(entries) };
}

export function coreConfigOf(
  { genesis, timing, limits, validatorKey, skipsPause, watchedHeights }: Settings,
  crypto: CoreConfig["crypto"],
): CoreConfig {
  return {
    chainId: genesis.chainId,
    crypto,
    key: validatorKey && {
      publicKey: validatorKey.publicKey,
      sign: (text) => validatorKey.sign(Buffer.from(text)).toString("base64"),
    },
    timeouts: {
      propose: { baseMs: timing.proposeMs, growthMs: timing.proposeGrowthMs },
      prevote: { baseMs: timing.prevoteMs, growthMs: timing.prevoteGrowthMs },
      precommit: { baseMs: timing.voteMs, growthMs: timing.voteGrowthMs },
    },
    pauseMs: timing.pauseMs,
    clockPrecisionMs: timing.clockPrecisionMs,
    messageDelayMs: timing.messageDelayMs,
    maxPayloadBytes: limits.maxPayloadBytes,
    maxExtensionBytes: limits.maxExtensionBytes,
    evidenceHeights: limits.evidenceHeights,
    skipsPause,
    watchedHeights,
  };
}

/**
 * Reads from the genesis the height and the validators with which consensus begins. A chain that was restored from a
 * backup continues as a new revision (the last number of its chain id). Its validators may have signed later blocks
 * before the restore, but signatures of different revisions never contradict each other.
 */
import type { Validator } from "@coracle/bft";
import { base64, hex } from "@scure/base";
import { MezoError } from "../errors.ts";
import { consensusKey } from "../keys/bech32.ts";
import type { Genesis } from "./types.ts";

export interface ConsensusStart {
  /** Height of the first block on which validators decide. */
  readonly height: number;
  /** Hash of the previous block. Undefined if that is the genesis block. */
  readonly appHash: Uint8Array | undefined;
  /** The last part of the chain id: 1 in `mezo_31611-1`. */
  readonly revision: number;
  /** The validators that vote on the first block. Blocks contain all later changes. */
  readonly validators: readonly Validator[];
}

const KEY_TYPE = "tendermint/PubKeyEd25519";

export function consensusStartOf(genesis: Genesis): ConsensusStart {
  const { chain_id, initial_height = 1, app_hash, app_state } = genesis;
  const height = Number(initial_height);
  const revision = revisionOf(chain_id);
  const validators = votersOf(genesis);
  const first = (app_state.evm.state?.height ?? 0) + 1;
  if (height === first) return { height, appHash: undefined, revision, validators };
  if (Number.isSafeInteger(height) && height > first && /^[0-9a-f]{64}$/i.test(app_hash ?? ""))
    return { height, appHash: new Uint8Array(Buffer.from(app_hash as string, "hex")), revision, validators };
  throw new MezoError(
    "invalid",
    "The genesis file's initial_height must be 1, or that of a restored chain, with the hash of the block before it in app_hash.",
  );
}

function votersOf({ consensus, app_state }: Genesis): readonly Validator[] {
  const keys =
    consensus.validators?.map(({ pub_key }) => base64.decode(pub_key.value)) ??
    app_state.poa.validators.map(({ cons_pub_key_bech32 }) => consensusKey(cons_pub_key_bech32));
  return keys.map((key) => ({ publicKey: hex.encode(key), power: 1 }));
}

/**
 * Returns `mezo_31611-2` after `mezo_31611-1`. Votes of one revision do not count in another, but wallets see no
 * difference.
 */
export const nextChainId = (id: string): string => id.replace(/\d+$/, (revision) => String(Number(revision) + 1));

const revisionOf = (id: string): number => Number(id.slice(id.lastIndexOf("-") + 1));

/**
 * Returns the genesis with the revision of the chain `id`, if that is higher. A backup may be older than the newest
 * revision. That one must not begin again, because validators have signed its blocks.
 */
export const withRevisionAtLeast = (genesis: Genesis, id: string): Genesis =>
  revisionOf(id) > revisionOf(genesis.chain_id)
    ? { ...genesis, chain_id: genesis.chain_id.replace(/\d+$/, String(revisionOf(id))) }
    : genesis;

/** The last block of a restored chain. */
export interface LastBlock {
  readonly height: number;
  readonly hash: string;
  /** Public keys in hex of the validators that vote on the next block. */
  readonly validators: readonly string[];
}

/** Returns the genesis with which the chain continues after this block. */
export const nextRevision = (genesis: Genesis, { height, hash, validators }: LastBlock): Genesis => ({
  ...genesis,
  chain_id: nextChainId(genesis.chain_id),
  initial_height: height + 1,
  app_hash: hash.replace(/^0x/, ""),
  consensus: {
    ...genesis.consensus,
    validators: validators.map((publicKey) => ({
      pub_key: { type: KEY_TYPE, value: base64.encode(hex.decode(publicKey)) },
      power: "1",
    })),
  },
});

/** Without a token, no BTC can be withdrawn. */
export const hasBridge = ({ app_state }: Genesis): boolean => BigInt(app_state.bridge.source_btc_token || 0) !== 0n;

/** For a revision that may lack blocks of the one before, whose withdrawals were paid. */
export function withPausedWithdrawals(genesis: Genesis): Genesis {
  const bridge = { ...genesis.app_state.bridge, paused_revision: String(revisionOf(genesis.chain_id)) };
  return { ...genesis, app_state: { ...genesis.app_state, bridge } };
}

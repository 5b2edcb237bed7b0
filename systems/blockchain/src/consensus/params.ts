/**
 * The networks. `regtest` is exactly Bitcoin's, so that other implementations can join. `devnet` has the same rules,
 * but its own genesis and magic, and a difficulty that follows the hash rate.
 */
import { type Block, blockHash } from "../primitives/block.ts";
import { zeroHash } from "../primitives/hash.ts";
import { txMerkleRoot } from "../primitives/merkle.ts";
import type { Transaction } from "../primitives/transaction.ts";
import type { SoftForkHeights } from "./soft-forks.ts";

export type NetworkName = "regtest" | "devnet";

/** How a block's target is determined. */
export type DifficultyRule =
  /** Every block has the target of genesis. */
  | { readonly kind: "fixed" }
  /** The target follows the hash rate: see `difficulty.ts`. */
  | { readonly kind: "follow"; readonly halfLifeBlocks: number; readonly maxStepSeconds: number };

export interface Network {
  readonly name: NetworkName;
  /** The first four bytes of every message between peers. */
  readonly magic: Buffer;
  /** Bitcoin's default port for this network. The deployment's manifests use 2001. */
  readonly defaultPort: number;
  readonly genesis: Block;
  readonly genesisHash: Buffer;
  /** The easiest allowed target, in compact form. */
  readonly powLimitBits: number;
  readonly difficulty: DifficultyRule;
  readonly targetSpacingSeconds: number;
  /** How far a header's time may be ahead of this node's clock. */
  readonly maxFutureSeconds: number;
  readonly halvingInterval: number;
  /** The number of blocks after which a coinbase may be spent, its own block included: 100 as in Bitcoin. */
  readonly coinbaseMaturity: number;
  /** Undefined: all of Bitcoin's soft forks apply from the first block on. */
  readonly softForks?: SoftForkHeights;
  readonly bech32Hrp: string;
  readonly base58: {
    readonly pubKeyHash: number;
    readonly scriptHash: number;
    readonly secretKey: number;
    readonly extPublic: number;
    readonly extPrivate: number;
  };
  /** The coin type in BIP 44 paths: 1, which all test networks share. */
  readonly coinType: number;
}

const satoshisKey = Buffer.from(
  "04678afdb0fe5548271967f1a67130b7105cd6a828e03909a67962e0ea1f61deb649f6bc3f4cef38c4f35504e51ec112de5c384df7ba0b8d578a4c702b6bf11d5f",
  "hex",
);
const OP_CHECKSIG = 0xac;

/** A coinbase like that of Bitcoin's genesis. Its input has the main network's bits, the number 4 and a text. */
function genesisCoinbase(text: string, outputScript: Buffer): Transaction {
  const message = Buffer.from(text, "latin1");
  return {
    version: 1,
    inputs: [
      {
        prevout: { hash: zeroHash, index: 0xffffffff },
        script: Buffer.concat([Buffer.from("04ffff001d0104", "hex"), pushPrefix(message.length), message]),
        sequence: 0xffffffff,
        witness: [],
      },
    ],
    outputs: [{ value: 50e8, script: outputScript }],
    lockTime: 0,
  };
}

const pushPrefix = (size: number): Buffer => Buffer.from(size < 0x4c ? [size] : [0x4c, size]);

function genesisBlock(coinbase: Transaction, time: number, bits: number, nonce: number): Block {
  const { root } = txMerkleRoot([coinbase]);
  return { header: { version: 1, previous: zeroHash, merkleRoot: root, time, bits, nonce }, transactions: [coinbase] };
}

const testPrefixes = {
  pubKeyHash: 111,
  scriptHash: 196,
  secretKey: 239,
  extPublic: 0x043587cf,
  extPrivate: 0x04358394,
} as const;

const regtestGenesis = genesisBlock(
  genesisCoinbase(
    "The Times 03/Jan/2009 Chancellor on brink of second bailout for banks",
    Buffer.concat([Buffer.from([satoshisKey.length]), satoshisKey, Buffer.from([OP_CHECKSIG])]),
  ),
  1296688602,
  0x207fffff,
  2,
);

export const regtest: Network = {
  name: "regtest",
  magic: Buffer.from("fabfb5da", "hex"),
  defaultPort: 18444,
  genesis: regtestGenesis,
  genesisHash: blockHash(regtestGenesis.header),
  powLimitBits: 0x207fffff,
  difficulty: { kind: "fixed" },
  targetSpacingSeconds: 600,
  maxFutureSeconds: 2 * 3600,
  halvingInterval: 150,
  coinbaseMaturity: 100,
  bech32Hrp: "bcrt",
  base58: testPrefixes,
  coinType: 1,
};

const devnetGenesis = genesisBlock(
  // On every network, nobody can spend the output of genesis. Here OP_RETURN in its script makes that visible.
  genesisCoinbase("Coracle devnet: a block every ten seconds", Buffer.from([0x6a])),
  1735689600,
  0x1f00ffff,
  355_681,
);

export const devnet: Network = {
  name: "devnet",
  magic: Buffer.from("c0ac1ede", "hex"),
  defaultPort: 2001,
  genesis: devnetGenesis,
  genesisHash: blockHash(devnetGenesis.header),
  // 65,536 hashes on average. One worker needs a fraction of a second, so a new network starts at once.
  powLimitBits: 0x1f00ffff,
  difficulty: { kind: "follow", halfLifeBlocks: 20, maxStepSeconds: 120 },
  targetSpacingSeconds: 10,
  // Bitcoin allows two hours. Here that would be 720 blocks, enough to lower the difficulty by setting clocks ahead.
  maxFutureSeconds: 120,
  halvingInterval: 210_000,
  coinbaseMaturity: 100,
  bech32Hrp: "cdev",
  base58: testPrefixes,
  coinType: 1,
};

export const networks: Readonly<Record<NetworkName, Network>> = { regtest, devnet };

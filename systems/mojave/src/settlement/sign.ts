/**
 * Signs the committer's Taproot commit and reveal transactions. Each is replaceable (BIP 125), and the next one spends
 * its first output.
 *
 * The commit for a single batch has only a script path, since that script can be derived from the batch. The script for
 * a span of batches is lost with the sequencers' disks, which would end the chain of transactions for good. So such a
 * commit also has a key path for the committer. Spending that needs the script's leaf hash, which a second output has.
 */
import { areEqual, type Bytes, concat } from "@coracle/evm";
import { p2tr, Transaction } from "@scure/btc-signer";
import { type BitcoinOutput, type Outpoint, REPLACEABLE } from "../bitcoin/block.ts";
import { MojaveError } from "../errors.ts";

export interface SpendableOutput extends Outpoint {
  readonly value: bigint;
  /** For the output of a span's commit: its scriptPubKey, and the leaf hash needed to spend it by the key path. */
  readonly commitScript?: Bytes | undefined;
  readonly leaf?: Bytes | undefined;
  /** The number of key rotations before the wallet that owns it; see `walletAt`. */
  readonly generation?: number | undefined;
}

/** What a reveal publishes. */
export interface Envelope {
  readonly script: Bytes;
  readonly isSpan: boolean;
}

export interface SignedTransaction {
  readonly raw: Bytes;
  readonly id: string;
  readonly inputs: readonly Outpoint[];
  /** The value of its first output. */
  readonly value: bigint;
  readonly fee: bigint;
  /** In virtual bytes, on which fees are based. */
  readonly size: number;
}

export interface Wallet {
  readonly key: Bytes;
  readonly publicKey: Bytes;
  readonly address: string;
  readonly script: Bytes;
  /** The wallets of the sequencers' earlier keys, oldest first. A rollup that was rebuilt may lack some. */
  readonly former?: readonly (Wallet | undefined)[];
}

/** The wallet after this many rotations of the sequencers' key. Undefined if this rollup lacks that key. */
export const findWallet = (wallet: Wallet, generation = 0): Wallet | undefined =>
  [...(wallet.former ?? []), wallet][generation];

export function walletAt(wallet: Wallet, generation = 0): Wallet {
  const found = findWallet(wallet, generation);
  if (!found) throw new MojaveError("missing", `The records lack the sequencers' key number ${generation + 1}.`);
  return found;
}

/** Returns the fee in satoshis for a transaction of this many virtual bytes. */
export type FeeForSize = (size: number) => bigint;

type Input = NonNullable<Parameters<Transaction["addInput"]>[0]>;

const SIGNATURE = new Uint8Array(64);
/** A placeholder with the size of the control block for a tree with one script. */
const CONTROL_BLOCK = new Uint8Array(33);
/** Nodes do not relay a taproot output with a lower value. */
const MIN_OUTPUT = 330n;
/** OP_RETURN and a push of 32 bytes. */
const LEAF_PREFIX = Uint8Array.of(0x6a, 32);

/** The wallet whose key the script begins with. In the pair that moves the coins to a new wallet, it is the old one. */
const signingWalletOf = ({ script }: Envelope, wallet: Wallet): Wallet =>
  wallet.former?.find((each) => each && areEqual(each.publicKey, script.subarray(1, 33))) ?? wallet;

const commitPayment = (envelope: Envelope, wallet: Wallet) =>
  p2tr(
    envelope.isSpan ? signingWalletOf(envelope, wallet).publicKey : undefined,
    { script: envelope.script },
    undefined,
    true,
  );

export const commitOutput = (envelope: Envelope, wallet: Wallet): Bytes => commitPayment(envelope, wallet).script;

/** The hash of the script that a span's commit is for. Undefined for all other transactions of the commitment chain. */
export function leafIn([, second]: readonly BitcoinOutput[]): Bytes | undefined {
  const isLeaf = second?.script.length === 34 && areEqual(second.script.subarray(0, 2), LEAF_PREFIX);
  return isLeaf ? Uint8Array.from(second.script.subarray(2)) : undefined;
}

/** Undefined if the coins are not sufficient. */
export function signCommit(
  funds: readonly SpendableOutput[],
  envelope: Envelope,
  wallet: Wallet,
  fee: FeeForSize,
): SignedTransaction | undefined {
  const { script, tapMerkleRoot } = commitPayment(envelope, wallet);
  const spent = funds.map(({ commitScript, leaf, ...coin }) => {
    const { script, publicKey, key } = walletAt(wallet, coin.generation);
    const taprootFields = { tapInternalKey: publicKey, ...(leaf && { tapMerkleRoot: leaf }) };
    return { ...coin, script: commitScript ?? script, taprootFields, key };
  });
  const scripts = [script, ...(envelope.isSpan ? [concat(LEAF_PREFIX, tapMerkleRoot)] : [])];
  return signInputs(spent, [SIGNATURE], scripts, fee);
}

export function signReveal(
  commit: SpendableOutput,
  envelope: Envelope,
  wallet: Wallet,
  fee: FeeForSize,
): SignedTransaction | undefined {
  const { script, tapLeafScript } = commitPayment(envelope, wallet);
  const witness = [SIGNATURE, envelope.script, CONTROL_BLOCK];
  const { key } = signingWalletOf(envelope, wallet);
  return signInputs([{ ...commit, script, taprootFields: { tapLeafScript }, key }], witness, [wallet.script], fee);
}

interface SignableInput extends SpendableOutput {
  readonly script: Bytes;
  readonly taprootFields: Input;
  readonly key: Bytes;
}

/** Pays all `funds` minus the fee to the first script. `witness` is a placeholder for measuring each input's size. */
function signInputs(
  funds: readonly SignableInput[],
  witness: readonly Bytes[],
  scripts: readonly Bytes[],
  feeFor: FeeForSize,
): SignedTransaction | undefined {
  const total = funds.reduce((sum, { value }) => sum + value, 0n);
  const build = (amount: bigint, placeholder?: Input) => {
    // Disable the library's check of `taprootFields` against the spent script, which takes longer than signing.
    const options = { allowUnknownInputs: true, allowUnknownOutputs: true, disableScriptCheck: true };
    const transaction = new Transaction(options);
    for (const [index, script] of scripts.entries()) transaction.addOutput({ script, amount: index ? 0n : amount });
    for (const { txid, index, value, script, taprootFields } of funds) {
      const witnessUtxo = { amount: value, script };
      transaction.addInput(
        { ...(placeholder ?? taprootFields), txid, index, sequence: REPLACEABLE, witnessUtxo },
        true,
      );
    }
    return transaction;
  };
  const size = build(total, { finalScriptWitness: [...witness] }).vsize;
  const fee = feeFor(size);
  const value = total - fee;
  if (value < MIN_OUTPUT) return undefined;
  const transaction = build(value);
  for (const [index, { key }] of funds.entries()) transaction.signIdx(key, index);
  transaction.finalize();
  const inputs = funds.map(({ txid, index }) => ({ txid, index }));
  return { raw: transaction.toBytes(true, true), id: transaction.id, inputs, value, fee, size };
}

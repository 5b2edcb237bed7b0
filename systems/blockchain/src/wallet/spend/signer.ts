/** Signs with the wallet's keys: its own payments, others' raw transactions and PSBTs, and messages. */
import { signMessage } from "../../address/signed-message.ts";
import { KeyStore } from "../../descriptors/key-store.ts";
import { hashKey } from "../../primitives/hash.ts";
import { type OutPoint, outPointKey, type Transaction } from "../../primitives/transaction.ts";
import { inputField } from "../../psbt/fields.ts";
import { extractTransaction } from "../../psbt/finalize.ts";
import { createPsbt, formatPsbt, isFinal, type Psbt, parsePsbt, spentOutput } from "../../psbt/psbt.ts";
import { sigHash } from "../../script/signature-encoding.ts";
import { SpendContext } from "../../script/spend-context.ts";
import { type Lookups, sighashTypeOf, signPsbt, withSpentOutputs } from "../../signing/psbt.ts";
import { type SignResult, type SpentOutput, signTransaction } from "../../signing/transaction.ts";
import { inSlices, mapSteps, type Steps } from "../../time-slices.ts";
import { WalletError } from "../../wallet-error.ts";
import { type KeyPool, type OwnedScript, solutionOf } from "../keys/key-pool.ts";
import type { Keychain } from "../keys/keychain.ts";
import { type KeySource, privateKeys } from "../keys/private-keys.ts";
import type { BuiltTransaction } from "./build.ts";
import { unlockWithKey } from "./sign.ts";
import type { SpendView } from "./spender.ts";

export interface ProcessOptions {
  readonly sign?: boolean | undefined;
  readonly sighashType?: number | undefined;
  readonly finalize?: boolean | undefined;
  /** Whether to include the derivation paths of our keys. */
  readonly withPaths?: boolean | undefined;
}

export interface ProcessedPsbt {
  readonly psbt: string;
  readonly complete: boolean;
  readonly transaction: Transaction | undefined;
}

export interface SignerDependencies {
  readonly view: () => SpendView;
  readonly keychain: Keychain;
  readonly keyPool: KeyPool;
}

/** The key is derived anew for each step, so that it is never held across a yield to the event loop. */
const INPUTS_PER_STEP = 25;

export class WalletSigner {
  readonly #deps: SignerDependencies;

  constructor(deps: SignerDependencies) {
    this.#deps = deps;
  }

  /** An unsigned transaction as PSBT, with everything that this wallet knows. */
  async psbtOf(transaction: Transaction, withPaths = true): Promise<string> {
    const { psbt } = await this.#process(createPsbt(transaction), { sign: false, finalize: false, withPaths });
    return psbt;
  }

  /** Signs a payment of this wallet. Rejects with `locked`, or `no-private-keys` if other signers are needed. */
  sign(built: BuiltTransaction): Promise<Transaction> {
    return inSlices(this.#sign(built));
  }

  *#sign({ transaction, coins }: BuiltTransaction): Steps<Transaction> {
    const { keychain, keyPool } = this.#deps;
    keychain.requireOpen();
    // Many coins may be of one address, whose key takes long to derive.
    const inputIndexesByScript = new Map<OwnedScript, number[]>();
    for (const [index, { script }] of coins.entries()) {
      const owned = keyPool.ownerOf(script);
      // The fast path is only for single-key account scripts. Imported descriptors need the general solver.
      if (!owned?.branch.account) return yield* this.#signWithSolver({ transaction, coins });
      const inputIndexes = inputIndexesByScript.get(owned);
      if (inputIndexes) inputIndexes.push(index);
      else inputIndexesByScript.set(owned, [index]);
    }
    const spending = new SpendContext(transaction, coins);
    const inputs = [...transaction.inputs];
    for (const [{ branch, index }, inputIndexes] of inputIndexesByScript)
      for (let from = 0; from < inputIndexes.length; from += INPUTS_PER_STEP) {
        keychain.withKey(branch.account!, index, (key) => {
          for (const at of inputIndexes.slice(from, from + INPUTS_PER_STEP))
            inputs[at] = { ...inputs[at]!, ...unlockWithKey(spending, at, key) };
        });
        yield;
      }
    return { ...transaction, inputs };
  }

  *#signWithSolver({ transaction, coins }: Pick<BuiltTransaction, "transaction" | "coins">): Steps<Transaction> {
    const spent = new Map(coins.map((coin) => [outPointKey(coin.outpoint), coin]));
    const signed = yield* this.signTransaction(transaction, (outpoint) => spent.get(outPointKey(outpoint)));
    if (signed.errors.length === 0) return signed.transaction;
    throw new WalletError("no-private-keys", "Signing transaction failed");
  }

  /** Signs a message with the key behind a P2PKH address. The result is in base64. */
  signMessage(message: string, script: Buffer): string {
    const { keychain, keyPool } = this.#deps;
    if (keychain.hasSecret) keychain.requireOpen();
    const publicKey = keychain.hasSecret ? keyPool.ownerOf(script)?.publicKey : undefined;
    const signature =
      publicKey &&
      this.#keySource(publicKey, (privateKey) =>
        signMessage(message, { privateKey, compressed: publicKey.length === 33 }),
      );
    if (signature) return signature.toString("base64");
    throw new WalletError("no-private-keys", "Private key not available");
  }

  /** Adds what this wallet knows and, unless `sign` is false, its signatures. Rejects with `bad-psbt` or `locked`. */
  process(text: string, options: ProcessOptions = {}): Promise<ProcessedPsbt> {
    return this.#process(parsePsbt(text), options);
  }

  async #process(original: Psbt, options: ProcessOptions): Promise<ProcessedPsbt> {
    const { sign = true, sighashType = sigHash.default, finalize = true, withPaths = true } = options;
    const { keychain } = this.#deps;
    // A watch-only wallet leaves signing to others.
    const hashType = sign && keychain.hasSecret ? sighashType : undefined;
    if (hashType !== undefined) {
      keychain.requireOpen();
      for (const map of original.inputs) if (!isFinal(map)) requireSighashType(hashType, sighashTypeOf(map));
    }
    const lookups = this.#lookups();
    const { inputs, outputs } = original.transaction;
    const store = new KeyStore();
    await inSlices(mapSteps(outputs, ({ script }) => this.#addSolvingData(store, script)));
    const ourPublicKeys = await inSlices(
      mapSteps(inputs, ({ prevout }, index) => {
        const output = spentOutput(original, index) ?? lookups.outputOf(prevout);
        return output ? this.#addSolvingData(store, output.script) : [];
      }),
    );
    const psbt = await withSpentOutputs(original, store, lookups);
    if (!withPaths) store.dropOrigins();
    const process = (): Steps<Psbt> => signPsbt(psbt, store, { hashType, finalize });
    const derivationFields = psbt.inputs.flatMap((map) => [
      ...map.all(inputField.derivation),
      ...map.all(inputField.tapDerivation),
    ]);
    const keys = [...ourPublicKeys.flat(), ...derivationFields.map(({ keyData }) => keyData)];
    const processed = await inSlices(hashType === undefined ? process() : this.#withPrivateKeys(store, keys, process));
    const transaction = extractTransaction(processed);
    return { psbt: formatPsbt(processed), complete: transaction !== undefined, transaction };
  }

  /** If the script is ours, adds its inner scripts and public keys to the store, and returns these keys. */
  #addSolvingData(store: KeyStore, script: Buffer): readonly Buffer[] {
    const owned = this.#deps.keyPool.ownerOf(script);
    const solution = owned && solutionOf(owned);
    if (!solution) return [];
    store.addExpansion(solution);
    return solution.keys.map(({ publicKey }) => publicKey);
  }

  /** Adds our private keys for `publicKeys` to the store, calls `use`, then zeroes them. Throws `locked`. */
  *#withPrivateKeys<T>(store: KeyStore, publicKeys: readonly Buffer[], use: () => Steps<T>): Steps<T> {
    const copies: Buffer[] = [];
    const source = this.#keySource;
    // Many inputs may have one key, and it takes long to derive.
    const distinctKeys = new Map(publicKeys.map((key) => [hashKey(key), key])).values();
    try {
      for (const publicKey of distinctKeys) {
        source(publicKey, (key) => {
          const copy = Buffer.from(key);
          copies.push(copy);
          store.addPrivateKey(copy, publicKey.length !== 65);
        });
        yield;
      }
      return yield* use();
    } finally {
      for (const key of copies) key.fill(0);
    }
  }

  /**
   * Signs our inputs, and keeps valid signatures that are there already. The caller may know scripts that this wallet
   * does not, and puts them into `store`. Throws `locked`.
   */
  *signTransaction(
    transaction: Transaction,
    spentBy: (outpoint: OutPoint) => SpentOutput | undefined,
    { store = new KeyStore(), hashType = sigHash.default }: { store?: KeyStore; hashType?: number } = {},
  ): Steps<SignResult> {
    const { keychain } = this.#deps;
    if (keychain.hasSecret) keychain.requireOpen();
    const spent = transaction.inputs.flatMap(({ prevout }) => spentBy(prevout) ?? []);
    const keys = yield* mapSteps(spent, ({ script }) => this.#addSolvingData(store, script));
    return yield* this.#withPrivateKeys(store, keychain.hasSecret ? keys.flat() : [], () =>
      signTransaction(transaction, spentBy, store, hashType),
    );
  }

  get #keySource(): KeySource {
    const { keyPool, keychain, view } = this.#deps;
    return privateKeys(keyPool, keychain, view().config.network);
  }

  #lookups(): Lookups {
    const { txStore, config } = this.#deps.view();
    return {
      outputOf: (outpoint) => {
        const credit = txStore.coin(outPointKey(outpoint))?.credit;
        return credit && { value: credit.value, script: credit.owner.script };
      },
      transactionOf: async (txid) => txStore.wtx(hashKey(txid))?.transaction ?? config.chain.transaction(txid),
    };
  }
}

/** BIP 174: a signer must fail if it does not accept the sighash type that the PSBT asks for. */
function requireSighashType(accepted: number, asked: number | undefined): void {
  const isAll = (type: number): boolean => type === sigHash.all || type === sigHash.default;
  if (asked === undefined || asked === accepted || (isAll(asked) && isAll(accepted))) return;
  throw new WalletError("bad-psbt", "Specified sighash value does not match value stored in PSBT, or is not accepted");
}

/** Takeovers and other transactions for a `FakeBitcoin`, which runs no scripts. */
import { addressOfKey, type Bytes, EMPTY } from "@coracle/evm";
import { schnorr } from "@noble/curves/secp256k1.js";
import { RawTx } from "@scure/btc-signer";
import { readTransaction } from "../../src/bitcoin/block.ts";
import { custodyText, parseCustody, publicKeyOf } from "../../src/custody/setting.ts";
import { committerWallet } from "../../src/settlement/committer.ts";
import { type TakeoverTerms, takeoverId, takeoverScript } from "../../src/settlement/takeover.ts";
import { signatureOf } from "../../src/signature.ts";
import type { FakeBitcoin } from "../support/bitcoin.ts";
import { ROLLUP } from "../support/rollup.ts";

export const keyOf = (byte: number): Bytes => new Uint8Array(32).fill(byte);
export const ANY_KEY = keyOf(1);

/** Two of these keys spend it. */
export function vaultOf(...bytes: number[]) {
  const keys = bytes
    .map((byte) => ({ privateKey: keyOf(byte), publicKey: publicKeyOf(keyOf(byte)) }))
    .sort((a, b) => (a.publicKey < b.publicKey ? -1 : 1));
  const custody = custodyText(
    0,
    2,
    keys.map(({ publicKey }) => publicKey),
  );
  return { ...parseCustody(custody, "regtest").vaults[0], keys, custody };
}

export function takeoverBy(
  vault: ReturnType<typeof vaultOf>,
  key: Bytes,
  changes: Partial<TakeoverTerms> = {},
  signers = 2,
) {
  const terms: TakeoverTerms = {
    ...{ chainId: ROLLUP.chainId, first: ROLLUP.sequencer, number: 1, account: addressOfKey(key), expiry: 1_000 },
    ...{ wallet: committerWallet(key, "regtest").script, threshold: 2, keys: vault.quorum.keys, ...changes },
  };
  const id = takeoverId(terms);
  const consent = signatureOf(id, key);
  const signatures = vault.keys.map(({ privateKey }, index) =>
    index < signers ? schnorr.sign(id, privateKey) : EMPTY,
  );
  return { ...terms, id, key, vault, consent, script: takeoverScript(terms, consent, signatures, ANY_KEY) };
}

interface Spend {
  /** The transaction whose first output is spent. Default: a new coin. */
  readonly from?: string;
  readonly reveals?: Bytes;
  readonly lockTime?: number;
  readonly sequence?: number;
}

/** Resolves with the id, or with undefined if the coin is gone. */
export async function spend(bitcoin: FakeBitcoin, to: Bytes, { from, reveals, lockTime = 0, sequence = 0 }: Spend) {
  const txid = from ?? bitcoin.pay([{ satoshis: 1_000n, script: Uint8Array.of(0x51) }]);
  const raw = RawTx.encode({
    ...{ version: 2, segwitFlag: true, lockTime, outputs: [{ amount: 1_000n, script: to }] },
    inputs: [{ txid: Buffer.from(txid, "hex"), index: 0, finalScriptSig: EMPTY, sequence }],
    witnesses: [[new Uint8Array(64), reveals ?? EMPTY, new Uint8Array(33).fill(0xc0)]],
  });
  return (await bitcoin.send(raw)) === undefined ? readTransaction(raw).id : undefined;
}

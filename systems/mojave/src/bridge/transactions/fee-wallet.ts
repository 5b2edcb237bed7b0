/** The committer's spare coins (`settlement/reserve.ts`), as the sponsors of a payout's child. */
import { areEqual, type Bytes } from "@coracle/evm";
import { schnorr } from "@noble/curves/secp256k1.js";
import { taprootTweakPrivKey } from "@scure/btc-signer/utils.js";
import { outpointOf, readTransaction } from "../../bitcoin/block.ts";
import type { Records } from "../../records/records.ts";
import { type Wallet, walletAt } from "../../settlement/sign.ts";
import { spareCoins } from "../../settlement/status.ts";
import type { UnsignedTransaction } from "../ledger/plan.ts";
import type { FeeFunds } from "./child.ts";
import { signatureHashes, withWitnesses } from "./wallet.ts";

export interface FeeWallet extends FeeFunds {
  readonly address: string;
  /** Adds the sponsors' signatures to a child that has the vault's. */
  sign(child: UnsignedTransaction, partlySigned: Bytes): Bytes;
}

export const feeWalletOf = (records: Records, wallet: Wallet): FeeWallet => ({
  address: wallet.address,
  script: wallet.script,
  coins: spareCoins(records).map((coin) => ({
    outpoint: outpointOf(coin),
    satoshis: coin.value,
    script: walletAt(wallet, coin.generation).script,
  })),
  sign(child, partlySigned) {
    const hashFor = signatureHashes(child, wallet.script);
    const witnesses = readTransaction(partlySigned).inputs.map(({ witness }, index) => {
      const sponsor = child.sponsors?.[index - child.coins.length];
      if (!sponsor) return [...witness];
      const { key } = wallet.former?.find((each) => each && areEqual(each.script, sponsor.script)) ?? wallet;
      return [schnorr.sign(hashFor(index), taprootTweakPrivKey(key))];
    });
    return withWitnesses(child, witnesses);
  },
});

import { type Bytes, EMPTY, randomAccounts, signTransaction } from "@coracle/evm";

export const [payer, payee] = randomAccounts(2);

const DEFAULTS = { type: 2, chainId: 1729n, nonce: 0n, to: payee.address, value: 1n, data: EMPTY } as const;
const FEES = { gasLimit: 21_000n, maxFeePerGas: 10n ** 10n, maxPriorityFeePerGas: 0n };

/** A payment of one wei to `payee`, except for the given fields. */
export const signedBy = (key: Bytes, fields: object): Bytes =>
  signTransaction({ ...DEFAULTS, ...FEES, ...fields }, key).encoded;

/** A payment of one wei from `payer` to `payee`. */
export const payment = (nonce: number | bigint): Bytes => signedBy(payer.privateKey, { nonce: BigInt(nonce) });

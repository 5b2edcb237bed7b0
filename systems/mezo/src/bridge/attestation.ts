/**
 * The EIP-712 signatures with which validators authorize the bridge contract on Ethereum to pay out a withdrawal, or to
 * change its signers. Each is valid for one contract, one Ethereum chain and one Mezo chain. Version 1 of the contract
 * uses the format of mezod's MezoBridge instead, which names only Ethereum's chain and the token.
 *
 * @format mezo: The bridge's contract on Ethereum
 * @since 0.1.0: a newly deployed contract has version 2, with `handOver` and EIP-712 signatures. Older releases mint
 * coins for its deposits, but sign withdrawals in a format that the contract refuses.
 */
import {
  type Address,
  addressOfKey,
  type Bytes,
  concat,
  fromHex,
  isLowS,
  keccak256,
  recoverAddress,
  sign,
  toHex,
  toInteger,
  toWord,
} from "@coracle/evm";
import { address, array, bool, bytes, encodeValues, struct, uint8, uint256 } from "../precompiles/abi.ts";
import type { Withdrawal } from "../precompiles/assets-bridge/state.ts";

/** Identifies the contract that pays out withdrawals. */
export interface PayoutContract {
  readonly chainId: bigint;
  /** Address of the tBTC contract. */
  readonly token: Address;
  /** The contract's own address. Older sidecars don't report it. */
  readonly bridge?: Address | undefined;
  /** The EVM chain id of the chain that it serves. Undefined in the first version, whose signers never change. */
  readonly mezoChainId?: bigint | undefined;
}

/** Tells the contract who its signers are from now on. */
export interface SignerHandover {
  /** In lower-case hex, sorted ascending. */
  readonly accounts: readonly string[];
  /**
   * A Mezo block time at which these accounts had the bridge privilege, in Unix seconds. The contract accepts only
   * increasing times, so neither an old signature nor one of a node that replays old blocks restores former signers.
   */
  readonly asOf: bigint;
}

const assetsUnlocked = struct({
  unlockSequenceNumber: uint256,
  recipient: bytes,
  token: address,
  amount: uint256,
  chain: uint8,
});

/** The methods of contracts/BitcoinBridge.sol that are called here. */
export const bitcoinBridge = (contractAddress: string) => ({
  address: fromHex(contractAddress),
  methods: {
    sequence: { inputs: [], outputs: [uint256] },
    tbtcToken: { inputs: [], outputs: [address] },
    attestationThreshold: { inputs: [], outputs: [uint256] },
    isBridgeValidator: { inputs: [address], outputs: [bool] },
    confirmedUnlocks: { inputs: [uint256], outputs: [bool] },
    attestBridgeOutWithSignatures: { inputs: [assetsUnlocked, bytes], outputs: [] },
    handOver: { inputs: [array(address), uint256, bytes], outputs: [] },
  } as const,
});

/** Converts a withdrawal to the contract's format. Chain 0 is Ethereum. */
export const entryOf = ({ sequence, recipient, amount }: Withdrawal, token: Address) =>
  ({ unlockSequenceNumber: sequence, recipient, token, amount, chain: 0n }) as const;

const hashOf = (text: string): Bytes => keccak256(Buffer.from(text));
const hashWords = (...words: readonly (Bytes | bigint)[]): Bytes =>
  keccak256(concat(...words.map((word) => (typeof word === "bigint" ? toWord(word) : address.encode(word)))));

const DOMAIN_HASHES = [
  "EIP712Domain(string name,string version,uint256 chainId,address verifyingContract,bytes32 salt)",
  "BitcoinBridge",
  "2",
].map(hashOf);
const WITHDRAWAL_TYPE_HASH = hashOf("Withdrawal(uint256 number,address recipient,uint256 amount)");
const HANDOVER_TYPE_HASH = hashOf("Handover(address[] validators,uint256 asOf)");

const typedDigest = (
  { chainId, bridge = new Uint8Array(20), mezoChainId = 0n }: PayoutContract,
  message: Bytes,
): Bytes =>
  keccak256(concat(Uint8Array.of(0x19, 1), hashWords(...DOMAIN_HASHES, chainId, bridge, mezoChainId), message));

export function withdrawalDigest(withdrawal: Withdrawal, payoutContract: PayoutContract): Bytes {
  const { sequence, recipient, amount } = withdrawal;
  if (payoutContract.mezoChainId !== undefined)
    return typedDigest(payoutContract, hashWords(WITHDRAWAL_TYPE_HASH, sequence, recipient, amount));
  const hash = keccak256(
    encodeValues([uint256, assetsUnlocked], [payoutContract.chainId, entryOf(withdrawal, payoutContract.token)]),
  );
  return keccak256(concat(Buffer.from("\x19Ethereum Signed Message:\n32"), hash));
}

export const handoverDigest = ({ accounts, asOf }: SignerHandover, payoutContract: PayoutContract): Bytes =>
  typedDigest(
    payoutContract,
    hashWords(HANDOVER_TYPE_HASH, hashWords(...accounts.map((account) => fromHex(account))), asOf),
  );

/** The hash of recipient and amount that the contract stores for each payout. Logs have only the recipient's hash. */
export const fingerprintOf = (recipientHash: Bytes, amount: bigint): bigint =>
  toInteger(hashWords(recipientHash, amount));

/** Accounts are in lower-case hex. The simulation has a cheaper scheme. */
export interface SignatureScheme {
  accountOf(privateKey: Bytes): string;
  sign(digest: Bytes, privateKey: Bytes): Bytes;
  /** Returns undefined if the signature is not valid. */
  signerOf(digest: Bytes, signature: Bytes): string | undefined;
}

const SIGNATURE_BYTES = 65;

/** A signature is r, s and v. */
export const ecdsa: SignatureScheme = {
  accountOf: (privateKey) => toHex(addressOfKey(privateKey)),
  sign(digest, privateKey) {
    const { r, s, yParity } = sign(digest, privateKey);
    return concat(toWord(r), toWord(s), Uint8Array.of(27 + yParity));
  },
  signerOf(digest, signature) {
    const yParity = (signature[64] ?? 0) - 27;
    if (signature.length !== SIGNATURE_BYTES || (yParity !== 0 && yParity !== 1)) return undefined;
    const parts = { r: toInteger(signature.subarray(0, 32)), s: toInteger(signature.subarray(32, 64)), yParity };
    const signer = isLowS(parts) ? recoverAddress(digest, parts) : undefined;
    return signer && toHex(signer);
  },
};

export const signWithdrawal = (withdrawal: Withdrawal, payoutContract: PayoutContract, privateKey: Bytes): Bytes =>
  ecdsa.sign(withdrawalDigest(withdrawal, payoutContract), privateKey);

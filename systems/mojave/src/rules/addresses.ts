import { type Address, fromHex } from "@coracle/evm";

/** Where the genesis has the contract BitcoinWithdrawals. */
export const WITHDRAWALS_ADDRESS: Address = fromHex("0x00000000000000000000000000000000000b17c0");

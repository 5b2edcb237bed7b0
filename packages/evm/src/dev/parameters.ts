/**
 * Parameters of the development methods. Scripts for Hardhat and Foundry write numbers as JSON numbers, in decimal, or
 * in hex with leading zeros. All of these are accepted.
 */
import { toWord } from "../bytes/integers.ts";
import { bytes, type Parameter, ParameterTypeError, readBytes } from "../rpc/parameters.ts";
import type { Bytes, Hash } from "../types.ts";

export const number: Parameter<bigint> = {
  read(value) {
    if (typeof value === "number" && Number.isSafeInteger(value) && value >= 0) return BigInt(value);
    if (typeof value === "string" && /^(0x[0-9a-f]{1,64}|[0-9]{1,78})$/i.test(value)) return BigInt(value);
    throw new ParameterTypeError(`${JSON.stringify(value) ?? "undefined"} is not a whole number from 0`);
  },
};

export const unsignedOfBits = (count: bigint): Parameter<bigint> => ({
  read(value) {
    const read = number.read(value);
    if (read >> count !== 0n) throw new ParameterTypeError(`${read} has more than ${count} bits`);
    return read;
  },
});

/** A slot's key or value. Leading zeros may be left out. */
export const word: Parameter<Hash> = {
  read(value) {
    if (typeof value === "number") return toWord(number.read(value));
    const digits = typeof value === "string" ? value.replace(/^0x/i, "") : undefined;
    if (digits === undefined || digits.length > 64) throw new ParameterTypeError("a word has at most 32 bytes in hex");
    return readBytes(`0x${digits.padStart(64, "0")}`, "common.Hash", 32);
  },
};

/** A signed transaction, and the index of the new block that shall contain it. */
export const transactionWithBlockIndex: Parameter<readonly [raw: Bytes, index: bigint]> = {
  read(value) {
    if (!Array.isArray(value) || value.length !== 2 || typeof value[0] !== "string")
      throw new ParameterTypeError(
        "expected pairs of a transaction, signed and in hex, and the index of its new block",
      );
    return [bytes.read(value[0]), number.read(value[1])];
  },
};

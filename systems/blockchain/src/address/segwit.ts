/** Segwit addresses: bech32 for version 0 (BIP 173), bech32m for all others (BIP 350). */
import { bech32, bech32m } from "@scure/base";
import { AddressError } from "./errors.ts";

/** BIP 173: an address has at most 90 characters. */
const MAX_LENGTH = 90;

export interface WitnessProgram {
  /** From 0 to 16. */
  readonly version: number;
  /** 2 to 40 bytes; in version 0, 20 or 32 bytes. */
  readonly program: Buffer;
}

export function encodeSegwit(prefix: string, { version, program }: WitnessProgram): string {
  const coder = version === 0 ? bech32 : bech32m;
  return coder.encode(prefix, [version, ...coder.toWords(program)], MAX_LENGTH);
}

/** Throws `AddressError` for a wrong checksum, network, version, length or encoding. */
export function decodeSegwit(prefix: string, text: string): WitnessProgram {
  if (text.length > MAX_LENGTH) throw new AddressError("it is too long for a segwit address");
  const [v0, later] = [bech32.decodeUnsafe(text, MAX_LENGTH), bech32m.decodeUnsafe(text, MAX_LENGTH)];
  const decoded = v0 ?? later;
  if (!decoded) throw new AddressError("its bech32 checksum is wrong: a character is wrong or missing");
  if (decoded.prefix !== prefix)
    throw new AddressError(`it is for the network ${decoded.prefix}, where this is ${prefix}`);
  const [version, ...words] = decoded.words;
  if (version === undefined) throw new AddressError("Empty Bech32 data section");
  if (version > 16) throw new AddressError("Invalid Bech32 address witness version");
  if ((version === 0) !== (v0 !== undefined))
    throw new AddressError(
      version === 0
        ? "Version 0 witness address must use Bech32 checksum"
        : "Version 1+ witness address must use Bech32m checksum",
    );
  const bytes = bech32.fromWordsUnsafe(words);
  if (!bytes) throw new AddressError("Invalid padding in Bech32 data section");
  const program = Buffer.from(bytes);
  checkLength(version, program.length);
  return { version, program };
}

function checkLength(version: number, length: number): void {
  if (version === 0 && length !== 20 && length !== 32)
    throw new AddressError(`Invalid Bech32 v0 address program size (${length} bytes), per BIP141`);
  if (length < 2 || length > 40) throw new AddressError(`Invalid Bech32 address program size (${length} bytes)`);
}

/**
 * Output descriptors (BIP 380 to 386, 389): text that says which scripts to watch, and with which keys to spend from them.
 *
 *     const descriptor = parseDescriptor("wpkh([d34db33f/84h/1h/0h]tpub.../0/*)#...", network);
 *     descriptor.expand(0)?.scripts;
 */
import { descriptorChecksum, isDescriptorText, withChecksum } from "../address/descriptor.ts";
import { DescriptorError } from "./errors.ts";
import { type Expression, keysOf, type TaprootExpression, withKeys } from "./expression.ts";
import { inferDescriptor } from "./infer.ts";
import { KeyWithOrigin, PlainKey, type TextForm } from "./key.ts";
import { KeyStore } from "./key-store.ts";
import { singlePaths } from "./multipath.ts";
import { type OutputType, outputTypeOf } from "./output-type.ts";
import { parseExpression } from "./parse.ts";
import type { DescriptorPrefixes } from "./parse-key.ts";
import { type Expansion, expand } from "./scripts.ts";
import { expressionText } from "./text.ts";

export interface Descriptor {
  readonly expression: Expression;
  /** Whether it stands for a sequence of scripts, one for each index. */
  readonly isRange: boolean;
  /** Whether it tells how to spend, apart from private keys. `addr()` and `raw()` don't. */
  readonly isSolvable: boolean;
  /** Whether the text contained at least one private key. */
  readonly hasPrivateKeys: boolean;
  /** Whether it has one script at each index, as all but `combo()` do. */
  readonly isSingleType: boolean;
  /** Undefined if its scripts have no address, or different kinds. */
  readonly outputType: OutputType | undefined;
  /** The text with its checksum. Undefined if the form needs a private key that is not known. */
  text(form?: TextForm): string | undefined;
  /** The scripts and keys at an index below 2^31. Undefined if a key can't be derived without its private key. */
  expand(index: number): Expansion | undefined;
  /** A descriptor for one of the scripts at an index: without ranges, with its keys and their origins. */
  describe(script: Buffer, index: number): string;
  /** The private keys at an index that are known, as copies that the caller may overwrite. */
  privateKeys(index: number): readonly Buffer[];
}

/** The descriptors that a multipath descriptor (BIP 389) expands to. */
export type Descriptors = readonly [Descriptor, ...Descriptor[]];

export interface ParseOptions {
  /** Refuse text without a checksum. */
  readonly requireChecksum?: boolean;
}

/** Reads a descriptor of one path, with or without its checksum. Throws `DescriptorError` with Bitcoin Core's words. */
export function parseDescriptor(text: string, prefixes: DescriptorPrefixes, options: ParseOptions = {}): Descriptor {
  return parseBody(withoutChecksum(text, options), prefixes);
}

const parseBody = (text: string, prefixes: DescriptorPrefixes): Descriptor =>
  descriptorOf(parseExpression({ text, context: "top", prefixes }) as Expression, prefixes);

/** The descriptors of one path that a text stands for, without checksums: see multipath.ts. Throws `DescriptorError`. */
export const splitDescriptor = (text: string, options: ParseOptions = {}): readonly string[] =>
  singlePaths(withoutChecksum(text, options), MAX_LENGTH);

/** As `parseDescriptor`, for a text that may have several paths. */
export const parseDescriptors = (text: string, prefixes: DescriptorPrefixes, options?: ParseOptions): Descriptors =>
  splitDescriptor(text, options).map((body) => parseBody(body, prefixes)) as unknown as Descriptors;

/** The checksum that belongs to a descriptor, which may have it already. Throws `DescriptorError`. */
export const checksumOf = (text: string): string => descriptorChecksum(withoutChecksum(text, {}));

/** Enough for thousands of keys. Longer trees could keep the node busy for seconds. */
const MAX_LENGTH = 500_000;

function withoutChecksum(text: string, { requireChecksum = false }: ParseOptions): string {
  if (text.length > MAX_LENGTH) throw new DescriptorError(`The descriptor has more than ${MAX_LENGTH} characters`);
  const [body = "", checksum, ...more] = text.split("#");
  if (more.length > 0) throw new DescriptorError("Multiple '#' symbols");
  if (checksum === undefined && requireChecksum) throw new DescriptorError("Missing checksum");
  if (checksum !== undefined && checksum.length !== 8)
    throw new DescriptorError(`Expected 8 character checksum, not ${checksum.length} characters`);
  if (!isDescriptorText(body)) throw new DescriptorError("Invalid characters in payload");
  const computed = descriptorChecksum(body);
  if (checksum !== undefined && checksum !== computed)
    throw new DescriptorError(`Provided checksum '${checksum}' does not match computed checksum '${computed}'`);
  return body;
}

function descriptorOf(expression: Expression, prefixes: DescriptorPrefixes): Descriptor {
  const keys = keysOf(expression);
  return {
    expression,
    isRange: keys.some((key) => key.isRange),
    isSolvable: expression.name !== "addr" && expression.name !== "raw",
    hasPrivateKeys: keys.some((key) => key.hasPrivateKey),
    isSingleType: expression.name !== "combo",
    outputType: outputTypeOf(expression),
    text(form = "public") {
      const text = expressionText(expression, form);
      return text === undefined ? undefined : withChecksum(text);
    },
    expand: (index) => expand(expression, index),
    describe(script, index) {
      if (expression.name === "tr") return taprootText(expression, index, prefixes);
      const known = new KeyStore();
      const expansion = expand(expression, index);
      if (expansion) known.addExpansion(expansion);
      return inferDescriptor(script, prefixes, known);
    },
    privateKeys: (index) => keys.flatMap((key) => key.derivePrivate(index) ?? []),
  };
}

/** The script of a taproot output does not show its keys, so they are put into the descriptor itself. */
function taprootText(expression: TaprootExpression, index: number, prefixes: DescriptorPrefixes): string {
  const fixed = withKeys(expression, (key) => {
    const derived = key.derive(index);
    return derived ? new KeyWithOrigin(derived, new PlainKey(derived.publicKey, true, prefixes), "h") : key;
  });
  return withChecksum(expressionText(fixed, "public") as string);
}

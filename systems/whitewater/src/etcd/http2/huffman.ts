/** HPACK's Huffman code (RFC 7541, appendix B). It is canonical, so the lengths of the codes determine all of them. */
import { HpackError } from "./hpack-error.ts";

/** Lengths of the codes for the 256 bytes and the end symbol, each as a digit in base 36. */
const CODE_LENGTHS =
  "dnsssssssoussussssssssusssssssss6aacd68baa8b8666555666666678f6ca" +
  "d67777777777777777777777878djde6f56565666577666567655677777fbeds" +
  "kmkkmmmnmnnnnnonoomnonnnnlmnmnnomlkmmnnlnmmolmnnllmlnmnnkmmmnmmn" +
  "qqkjmnmpqqqrrqopjlqrrqrollqqsrrrkoklmllnmmppooqnqrqqrrrrrsrrrrrq" +
  "u";

const END_SYMBOL = 256;
/** A tree in two arrays: the next node after a 0, and after a 1. A negative number is the complement of a symbol. */
const childOnZero: number[] = [0];
const childOnOne: number[] = [0];

function buildTree(): void {
  const symbols = Array.from(CODE_LENGTHS, (digit, symbol) => ({ symbol, length: Number.parseInt(digit, 36) }));
  symbols.sort((a, b) => a.length - b.length || a.symbol - b.symbol);
  let code = 0;
  let previousLength = 0;
  for (const { symbol, length } of symbols) {
    code *= 2 ** (length - previousLength);
    previousLength = length;
    insert(code, length, symbol);
    code++;
  }
}

function insert(code: number, length: number, symbol: number): void {
  let node = 0;
  for (let bit = length - 1; bit > 0; bit--) {
    const children = (code >>> bit) & 1 ? childOnOne : childOnZero;
    if (children[node] === 0) {
      children[node] = childOnZero.length;
      childOnZero.push(0);
      childOnOne.push(0);
    }
    node = children[node]!;
  }
  (code & 1 ? childOnOne : childOnZero)[node] = ~symbol;
}

buildTree();

/**
 * Throws HpackError if the input is not valid: the padding must be ones, fewer than eight, and the end symbol must not
 * occur.
 */
export function decodeHuffman(input: Uint8Array): string {
  const bytes: number[] = [];
  let node = 0;
  let trailingOnes = 0;
  let depth = 0;
  for (const byte of input) {
    for (let bit = 7; bit >= 0; bit--) {
      const isOne = ((byte >>> bit) & 1) === 1;
      const next = (isOne ? childOnOne : childOnZero)[node]!;
      trailingOnes = isOne ? trailingOnes + 1 : 0;
      depth++;
      if (next >= 0) {
        node = next;
        continue;
      }
      if (~next === END_SYMBOL) throw new HpackError("a header's text holds the end");
      bytes.push(~next);
      node = 0;
      depth = 0;
    }
  }
  if (depth > 7 || trailingOnes < depth) throw new HpackError("a header's text is badly padded");
  return Buffer.from(bytes).toString("latin1");
}

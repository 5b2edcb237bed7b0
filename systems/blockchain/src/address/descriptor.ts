/** The checksum that output descriptors end with (BIP 380). */

const CHARACTERS = "0123456789()[],'/*abcdefgh@:$%{}IJKLMNOPQRSTUVWXYZ&+-.;<=>?!^_|~ijklmnopqrstuvwxyzABCDEFGH`#\"\\ ";
const CHECKSUM_CHARACTERS = "qpzry9x8gf2tvdw0s3jn54khce6mua7l";
const CHARACTER_INDEXES = new Map([...CHARACTERS].map((character, index) => [character, index]));
const HALF_BITS = 20;
const HALF_MASK = 2 ** HALF_BITS - 1;
/**
 * The generators of BIP 380's BCH code, each in two halves: the state has 40 bits, and JavaScript's bit operations have
 * 32.
 */
const GENERATORS = [0xf5dee51989, 0xa9fdca3312, 0x1bab10e32d, 0x3706b1677a, 0x644d626ffd].map(
  (generator) => [Math.floor(generator / 2 ** HALF_BITS), generator % 2 ** HALF_BITS] as const,
);
/** For each value of the five bits that are shifted out of the state, the XOR of the generators that they select. */
const GENERATOR_XORS = Array.from({ length: 32 }, (_, top) =>
  GENERATORS.filter((_, bit) => (top >>> bit) & 1).reduce(([a, b], [high, low]) => [a ^ high, b ^ low], [0, 0]),
);

/** The running checksum, `descsum_polymod` in BIP 380: a state of 40 bits, fed with symbols of 5 bits. */
class Polymod {
  #high = 0;
  #low = 1;

  add(symbol: number): void {
    const generator = GENERATOR_XORS[this.#high >>> 15]!;
    this.#high = (((this.#high << 5) & HALF_MASK) | (this.#low >>> 15)) ^ generator[0];
    this.#low = ((this.#low << 5) & HALF_MASK) ^ symbol ^ generator[1];
  }

  /** The eight symbols of the sum, the highest first. */
  symbols(): number[] {
    const low = this.#low ^ 1;
    return [this.#high, low].flatMap((half) => [15, 10, 5, 0].map((shift) => (half >>> shift) & 31));
  }
}

/** Whether a text has only characters that BIP 380 allows. */
export const isDescriptorText = (text: string): boolean =>
  [...text].every((character) => CHARACTER_INDEXES.has(character));

/**
 * The checksum of a descriptor that is given in pieces. It must have none yet, and only characters that BIP 380 allows.
 *
 * Each character contributes its place in a group of 32, and every three characters contribute their groups.
 */
export class DescriptorChecksum {
  readonly #sum = new Polymod();
  #groups = 0;
  #count = 0;

  add(piece: string): this {
    for (const character of piece) {
      const index = CHARACTER_INDEXES.get(character) ?? 0;
      this.#sum.add(index & 31);
      this.#groups = this.#groups * 3 + (index >>> 5);
      if (++this.#count < 3) continue;
      this.#sum.add(this.#groups);
      this.#groups = this.#count = 0;
    }
    return this;
  }

  /** The eight characters. Call this once, at the end. */
  finish(): string {
    if (this.#count > 0) this.#sum.add(this.#groups);
    for (let i = 0; i < 8; i++) this.#sum.add(0);
    return this.#sum
      .symbols()
      .map((symbol) => CHECKSUM_CHARACTERS[symbol])
      .join("");
  }
}

export const descriptorChecksum = (descriptor: string): string => new DescriptorChecksum().add(descriptor).finish();

export const withChecksum = (descriptor: string): string => `${descriptor}#${descriptorChecksum(descriptor)}`;

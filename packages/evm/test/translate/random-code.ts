import * as fc from "fast-check";

type Part = string | ((at: number) => string);

const push = (digits: string) => (0x5f + digits.length / 2).toString(16) + digits;
const place = (at: number) => push(at.toString(16).padStart(4, "0"));
const small = fc.nat(255).map((value) => push(value.toString(16).padStart(2, "0")));

/** Words from the stack, which the translator cannot know, and constants, which it can. */
const unknown = fc.nat(15).map((depth) => (0x80 + depth).toString(16));
const known = fc.oneof(
  small,
  fc
    .constantFrom(
      "ff".repeat(32),
      "80".padEnd(64, "0"),
      "ff".repeat(20),
      "ffffffffffffffff",
      "0100000000",
      "010000000000000000",
    )
    .map(push),
);
const word = fc.oneof({ weight: 6, arbitrary: unknown }, { weight: 3, arbitrary: known });
/** Offsets and sizes in memory. Larger ones would use up all gas. */
const near = fc.oneof(
  { weight: 3, arbitrary: small },
  { weight: 3, arbitrary: unknown.map((value) => `${value}60ff16`) },
  { weight: 1, arbitrary: fc.constantFrom("03e7", "1fff").map(push) },
);

/** The arguments of each instruction, with the top of the stack last, and whether it returns a word. */
const instructions: readonly (readonly [opcodes: string, takes: readonly fc.Arbitrary<string>[], gives: boolean])[] = [
  ["01 01 02 02 03 03 04 04 05 06 06 07 0b 10 11 12 13 14 16 17 18", [word, word], true],
  ["1a 1b 1b 1c 1c 1d", [word, near], true],
  ["08 09", [word, word, word], true],
  ["0a", [near, word], true],
  ["15 15 19 31 3b 3f 40 49 5c", [word], true],
  ["35 51 51 51 54", [near], true],
  ["30 32 33 34 36 38 3a 3d 41 42 43 44 45 46 47 48 4a 58 59 5a 5f", [], true],
  ["52 52 52 53 5d", [word, near], false],
  ["55", [word, small], false],
  ["37 39 5e", [near, near, near], false],
  ["20", [near, near], true],
  ["a0", [near, near], false],
  ["a2", [word, word, near, near], false],
];

/** A result either replaces a word further down, so that the stack keeps its height, or stays on top. */
const keep = fc.oneof(
  { weight: 50, arbitrary: fc.integer({ min: 1, max: 15 }).map((depth) => `${(0x90 + depth).toString(16)}50`) },
  { weight: 1, arbitrary: fc.constant("") },
);

const plain = fc
  .constantFrom(
    ...instructions.flatMap(([opcodes, takes, gives]) =>
      opcodes.split(" ").map((opcode) => ({ opcode, takes, gives })),
    ),
  )
  .chain(({ opcode, takes, gives }) =>
    fc.tuple(fc.tuple(...takes), gives ? keep : fc.constant("")).map(([given, kept]) => given.join("") + opcode + kept),
  );

const call = fc
  .tuple(
    fc.constantFrom("f1", "f2", "f4", "fa"),
    fc.constantFrom("beef", "cafe", "c0de", "0004", "dead"),
    near,
    fc.nat(2),
    keep,
  )
  .map(([opcode, to, size, value, kept]) => {
    const amount = opcode < "f4" ? push(`0${value}`) : "";
    return `${size}6020${size}6040${amount}${push(to)}5a${opcode}${kept}`;
  });

const create = fc.tuple(plain, fc.constantFrom("f0", "f5"), keep).map(([code, opcode, kept]) => {
  const init = `5f355f355f355f35${code}600160005360015ff3`.slice(0, 64).padEnd(64, "0");
  return `${push(init)}5f52${opcode === "f5" ? push("07") : ""}60205f${push("01")}${opcode}${kept}`;
});

/** Instructions that may end the program at once, or break the stack. */
const rude = fc.oneof(
  fc.constantFrom(
    "50",
    "5050",
    "56",
    "57",
    "00",
    "0c",
    "fe",
    "5f5ffd",
    "60205ff3",
    "5f5f5f3e",
    "60015f5f3e",
    "5aff",
    "5b5b",
  ),
  fc.nat(15).map((depth) => (0x90 + depth).toString(16)),
);

const bodyAt = (parts: readonly Part[], start: number) =>
  parts.reduce<string>((code, part) => code + (typeof part === "string" ? part : part(start + code.length / 2)), "");

const skip = fc
  .tuple(word, fc.array(plain, { minLength: 1, maxLength: 4 }))
  .map(([condition, skipped]) => (at: number) => {
    const body = skipped.join("");
    return `${condition}${place(at + condition.length / 2 + 4 + body.length / 2)}57${body}5b`;
  });

const statement: fc.Arbitrary<Part> = fc.oneof(
  { weight: 100, arbitrary: plain },
  { weight: 15, arbitrary: skip },
  { weight: 6, arbitrary: call },
  { weight: 2, arbitrary: create },
  { weight: 1, arbitrary: rude },
);
const block = fc.array(statement, { minLength: 1, maxLength: 8 });

/** A loop that counts down from a small number. */
const loop = fc.tuple(fc.integer({ min: 1, max: 9 }), block).map(([times, parts]) => (at: number) => {
  const head = at + 2;
  return `${push(`0${times}`)}5b${bodyAt(parts, head + 1)}6001900380${place(head)}57`;
});

/**
 * Calls a function that follows directly. It returns by a jump to an address that is on the stack, or that was kept in
 * memory.
 */
const subroutine = fc.tuple(block, fc.boolean()).map(([parts, isKnown]) => (at: number) => {
  const [before, after] = isKnown ? ["", ""] : ["6102c052", "6102c051"];
  const entry = at + 7;
  const body = bodyAt(parts, entry + 1 + before.length / 2);
  const back = entry + 2 + (before.length + body.length + after.length) / 2;
  return `${place(back)}${place(entry)}565b${before}${body}${after}565b`;
});

const fill = Array.from({ length: 20 }, (_, index) => `${place(index * 32)}35`).join("");
/** Returns the top 16 words of the stack, and all memory. */
const dump = `${Array.from({ length: 16 }, (_, index) => `${place(index * 32 + 768)}52`).join("")}595ff3`;

/** Code with loops, branches and subroutines. At its end it returns what it did to the stack. */
export const code = fc
  .array(
    fc.oneof({ weight: 6, arbitrary: statement }, { weight: 2, arbitrary: loop }, { weight: 2, arbitrary: subroutine }),
    { minLength: 2, maxLength: 12 },
  )
  .map((parts) => bodyAt([fill, ...parts, dump], 0));

/** The input that `fill` reads: words with few bits set, with long runs of them, short and long. */
export const input = fc
  .array(
    fc.oneof(
      fc.bigInt(0n, 300n),
      fc.bigInt(0n, (1n << 64n) - 1n),
      fc.bigInt(0n, (1n << 256n) - 1n),
      fc.tuple(fc.nat(255), fc.bigInt(0n, 2n)).map(([bits, less]) => BigInt.asUintN(256, (1n << BigInt(bits)) - less)),
    ),
    { minLength: 20, maxLength: 20 },
  )
  .map((words) =>
    Uint8Array.from(Buffer.from(words.map((value) => value.toString(16).padStart(64, "0")).join(""), "hex")),
  );

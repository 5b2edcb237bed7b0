import * as fc from "fast-check";

/**
 * How many words an instruction takes, and whether it returns one. Whether it does anything of interest depends on its
 * arguments.
 */
const instructions: readonly (readonly [opcode: string, takes: number, gives: boolean])[] = [
  ...["01", "02", "03", "04", "05", "06", "07", "0a", "0b"].map((opcode) => [opcode, 2, true] as const),
  ...["10", "11", "12", "13", "14", "16", "17", "18", "1a", "1b", "1c", "1d"].map(
    (opcode) => [opcode, 2, true] as const,
  ),
  ...["08", "09"].map((opcode) => [opcode, 3, true] as const),
  ...["15", "19", "35", "40", "51", "54", "54", "5c"].map((opcode) => [opcode, 1, true] as const),
  ...["30", "32", "33", "34", "36", "38", "3a", "3d", "41", "42", "43", "45", "46"].map(
    (opcode) => [opcode, 0, true] as const,
  ),
  ...["47", "48", "58", "59", "5a", "5f"].map((opcode) => [opcode, 0, true] as const),
  ...["52", "53", "55", "55", "55", "5d", "a0"].map((opcode) => [opcode, 2, false] as const),
  ...["37", "39", "3e", "5e", "a1"].map((opcode) => [opcode, 3, false] as const),
  ["20", 2, true],
  ["a2", 4, false],
  ["fd", 2, false],
  ["f3", 2, false],
  ["fe", 0, false],
];

const push = (digits: string) => (0x5f + digits.length / 2).toString(16) + digits;
const argument = fc.oneof(
  { weight: 8, arbitrary: fc.nat(3).map((value) => push(`0${value}`)) },
  { weight: 3, arbitrary: fc.nat(255).map((value) => push(value.toString(16).padStart(2, "0"))) },
  { weight: 1, arbitrary: fc.constantFrom("ff".repeat(32), "80".padEnd(64, "0"), "010000").map(push) },
);
const args = (count: number) => fc.array(argument, { minLength: count, maxLength: count }).map((all) => all.join(""));

/** An instruction's result goes to memory, to a slot, or stays on the stack. */
const keeps = fc.oneof(
  fc.nat(7).map((index) => `${push((index * 32).toString(16).padStart(2, "0"))}52`),
  fc.nat(3).map((slot) => `${push(`0${slot}`)}55`),
  fc.constant(""),
);

const plain = fc
  .constantFrom(...instructions)
  .chain(([opcode, takes, gives]) =>
    fc.tuple(args(takes), gives ? keeps : fc.constant("")).map(([given, kept]) => given + opcode + kept),
  );

/** Contracts that may be called: the program itself, other programs, a precompile, and an address without code. */
export const callable = ["c0de", "beef", "cafe", "0004", "dead"] as const;

const call = fc
  .tuple(
    fc.constantFrom("f1", "f1", "f2", "f4", "fa"),
    fc.constantFrom(...callable),
    args(4),
    fc.nat(2),
    keeps,
    fc.boolean(),
  )
  .map(([opcode, to, areas, value, kept, isGenerous]) => {
    const amount = opcode === "f1" || opcode === "f2" ? push(`0${value}`) : "";
    return `${areas}${amount}${push(to)}${isGenerous ? "5a" : push("0bb8")}${opcode}${kept}`;
  });

const look = fc
  .tuple(fc.constantFrom("31", "3b", "3f"), fc.constantFrom(...callable), keeps)
  .map(([opcode, of, kept]) => push(of) + opcode + kept);

const destroy = fc.constantFrom(...callable).map((heir) => `${push(heir)}ff`);

/** Either skips the next statement or does not. */
const branch = plain.map((skipped) => (at: number) => {
  const target = at + 6 + skipped.length / 2;
  return `600154${push(target.toString(16).padStart(4, "0")).slice(0, 6)}57${skipped}5b`;
});

const statement: fc.Arbitrary<string | ((at: number) => string)> = fc.oneof(
  { weight: 20, arbitrary: plain },
  { weight: 4, arbitrary: call },
  { weight: 2, arbitrary: look },
  { weight: 2, arbitrary: branch },
  { weight: 1, arbitrary: destroy },
);

const assemble = (parts: readonly (string | ((at: number) => string))[]) =>
  parts.reduce<string>((code, part) => code + (typeof part === "string" ? part : part(code.length / 2)), "");

const create = fc
  .tuple(fc.array(plain, { maxLength: 3 }), fc.constantFrom("f0", "f5"), keeps)
  .map(([parts, opcode, kept]) => {
    const code = `${parts.join("")}600160005360015ff3`.slice(0, 64).padEnd(64, "0");
    return `${push(code)}5f52${opcode === "f5" ? push("07") : ""}60205f${push("01")}${opcode}${kept}`;
  });

/** The code of a contract, which ends by returning its memory. */
export const program = fc
  .array(fc.oneof({ weight: 15, arbitrary: statement }, { weight: 1, arbitrary: create }), {
    minLength: 3,
    maxLength: 25,
  })
  .map((parts) => `${assemble(parts)}6101006000f3`);

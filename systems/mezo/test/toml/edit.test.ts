import * as fc from "fast-check";
import { describe, expect, it } from "vitest";
import { withValue } from "../../src/toml/edit.ts";
import { allSpecs, FILE_NAMES, FILES } from "../../src/toml/keys.ts";
import { flatKeys } from "../../src/toml/parse.ts";
import { fileText } from "../../src/toml/write.ts";

const text = `# first
moniker = "a" # its name

[rpc]
  laddr = "tcp://x" # where
  cors_allowed_methods = ["GET", # a ] in a comment
    "POST", ] # both
  pprof_laddr = ''

# about peers
[p2p]
seeds = """
[rpc]
laddr = "no"
"""
`;

const awkward = fc.string({ unit: fc.constantFrom(..."\"'\\#\n\r\t[]{}=,. a€\u007f\u0001") });

describe("setting a TOML value", () => {
  it.each([
    ["moniker", "b", 'moniker = "a" #', 'moniker = "b" #'],
    ["rpc.laddr", "tcp://y", 'laddr = "tcp://x"', 'laddr = "tcp://y"'],
    ["rpc.cors_allowed_methods", ["PUT"], '["GET", # a ] in a comment\n    "POST", ] #', '["PUT"] #'],
    ["rpc.pprof_laddr", 'q"#', "''", '"q\\"#"'],
    ["p2p.seeds", "", '"""\n[rpc]\nladdr = "no"\n"""', '""'],
  ])("of %s leaves the rest as it was", (key, value, from, to) => {
    expect(withValue(text, key, value, "f")).toBe(text.replace(from, () => to));
  });

  it("for a new key appends it to its section, which is created if necessary", () => {
    expect(withValue(text, "rpc.unsafe", true, "f")).toBe(text.replace("''\n", "''\nunsafe = true\n"));
    expect(withValue(text, "version", "1", "f")).toBe(text.replace("its name\n", 'its name\nversion = "1"\n'));
    expect(withValue("a = 1", "b.c", 2, "f")).toBe("a = 1\n\n[b]\nc = 2\n");
    expect(withValue("", "a", 2, "f")).toBe("a = 2\n");
  });

  it("in an inline table is refused, and does not damage the file", () => {
    expect(() => withValue("rpc = { laddr = 'x' }\n", "rpc.laddr", "y", "config.toml")).toThrow(
      /config.toml is not valid TOML|unusual way/,
    );
  });

  it("works for every key of every file, with any text", async () => {
    const keys = FILE_NAMES.flatMap((name) => Object.keys(FILES[name]).map((key) => [name, key] as const));
    const strings = [...allSpecs()].filter(([, row]) => typeof row.default === "string").length;
    expect(strings).toBeGreaterThan(50);
    await fc.assert(
      fc.property(fc.constantFrom(...keys), awkward, ([name, key], value) => {
        expect(flatKeys(withValue(fileText(name), key, value, name), name).get(key)).toBe(value);
      }),
      { numRuns: 20 },
    );
  });
});

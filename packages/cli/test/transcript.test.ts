import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { root } from "@coracle/testing";
import { describe, expect, it } from "vitest";
import { mismatchOf, stepsOf, withWholeNumbers } from "./e2e/transcript.ts";

const block = (text: string, varies?: string) =>
  `${varies ? `   <!-- varies: ${varies} -->\n` : ""}   \`\`\`console\n   ${text}\n   \`\`\`\n`;

const compare = (shown: string, output: string, varies?: string) =>
  mismatchOf(stepsOf(block(`$ command\n${shown}`, varies))[0], { code: 0, output });

describe("a command's output", () => {
  it.each([
    ["kvstore: 3/3 pods ready", "kvstore: 0/3 pods ready"],
    ["short of 0.5 BTC.", "short of 500 BTC."],
    ["short of 0.5 BTC.", "short of 015 BTC."],
    ["2 keys", "0 keys"],
    ["(2 keys as of revision 3)", "(2 keys as of revision 30)"],
    ["8192 slots", "8191 slots"],
    ["version 0.2.0", "version 0.3.0"],
    ["mezo_31611-2", "mezo_31611-1"],
    ["kvstore-2 repaired itself", "kvstore-1 repaired itself"],
    ["50000000 sat", "50000001 sat"],
    ["balance 0x8ac7230489e80000", "balance 0x1ac7230489e80000"],
    ["... 2 of 3 signers", "12 of 3 signers"],
    ["signers: 3 ...", "signers: 30"],
    ["up to 1 s ago", "up to NaN s ago"],
    ["as of 2027-01-05T11:59:58.411Z: 1 key.", "as of undefined: 1 key."],
    ["Store d5f5b89d8d9a6fc7", "Store 0"],
    ["127.10.240.1:5555", "undefined:5555"],
    ["a 27d3ae272e48\nb 27d3ae272e48", "a 0123456789ab\nb 0123456789ac"],
    ["first\nsecond", "second\nfirst"],
    ["OK\nOK", "OK"],
    ["paid", "unpaid"],
  ])("differs from %j if it is %j", (shown, output) => {
    expect(compare(shown, output)).toContain("lacks this line");
  });

  it.each([
    ["as of 2027-01-05T11:59:58.411Z: 1 key.", "as of 2031-12-31T00:00:00.000Z: 1 key."],
    ["up to 1 s ago, in ...", "up to 3 min ago, in s3://bucket"],
    ["(took 1.5s)", "(took 900ms)"],
    ["redis://127.10.240.1:5555/0", "redis://127.0.0.1:40123/0"],
    ["store=d5f5b89d8d9a6fc7,", "store=1234567890123456,"],
    ["The key is 5f1c9a... Done.", "The key is 0123456789abcdef. Done."],
    ["pvc-0a1b2c3d-0000-4000-8000-0123456789ab", "pvc-ffffffff-1111-4111-9111-ba9876543210"],
    [`to 0x${"1".repeat(40)}.`, `to 0x${"aB".repeat(20)}.`],
    ["a 27d3ae272e48\nb 27d3ae272e48", "a 0123456789ab\nb 0123456789ab"],
    ["POD   READY\n...\nlast", "before\n  POD READY\nbetween\nlast\nafter"],
    ["... Nothing was changed. ...", "Nothing was changed."],
  ])("agrees with %j if it is %j", (shown, output) => {
    expect(compare(shown, output)).toBeUndefined();
  });

  it("may have other numbers only in the phrases that are said to vary", () => {
    const [shown, varies] = ["kvstore-1 has block 3 and 3 wallets", '"kvstore-1", "block 3"'];
    expect(compare(shown, "kvstore-0 has block 112 and 3 wallets", varies)).toBeUndefined();
    expect(compare(shown, "kvstore-0 has block 112 and 2 wallets", varies)).toContain("lacks this line");
    expect(compare(shown, "kvstore-0 has block NaN and 3 wallets", varies)).toContain("lacks this line");
  });
});

describe("a command that is marked with # fails", () => {
  const [step] = stepsOf(block("$ kvstore read order # fails\nNOT_FOUND"));

  it("passes with exit code 1 and the page's error", () => {
    expect(mismatchOf(step, { code: 1, output: "NOT_FOUND\n" })).toBeUndefined();
  });

  it.each([
    ["success", 0, "NOT_FOUND", "exit code 0"],
    ["another error", 1, "Connection refused", "lacks this line"],
    ["wrong usage", 2, "NOT_FOUND", "exit code 2"],
    ["a missing program", 127, "NOT_FOUND", "exit code 127"],
    ["a timeout", null, "NOT_FOUND", "a signal"],
    ["a crash", 1, "NOT_FOUND\nTypeError: x\n    at read (file:///cli.js:3:14)", "crashed"],
  ])("does not pass with %s", (_, code, output, reason) => {
    expect(mismatchOf(step, { code, output })).toContain(reason);
  });

  it("does not pass if the page shows no error", () => {
    const [bare] = stepsOf(block("$ kvstore read order # fails\n..."));
    expect(mismatchOf(bare, { code: 1, output: "NOT_FOUND" })).toBe("The page must show the error.");
  });
});

it("a command without that mark must succeed", () => {
  expect(mismatchOf(stepsOf(block("$ command"))[0], { code: 1, output: "" })).toContain("exit code 1");
});

describe("a comment on what varies", () => {
  it("applies only to the next block", () => {
    const steps = stepsOf(block("$ first\nblock 3", '"block 3"') + block("$ second\nblock 3"));
    expect(steps.map(({ varies }) => varies)).toEqual([["block 3"], []]);
  });

  it("is refused if the block lacks its phrase", () => {
    expect(() => stepsOf(block("$ command\nblock 4", '"block 3"'))).toThrow('"block 3" is said to vary');
  });

  it("fits its block everywhere in the manual", () => {
    const docs = join(root, "docs");
    const pages = readdirSync(docs, { recursive: true, encoding: "utf8" });
    for (const page of pages.filter((name) => name.endsWith(".md")))
      expect(() => stepsOf(readFileSync(join(docs, page), "utf8")), page).not.toThrow();
  });
});

it("a pattern with whole numbers matches no part of a longer number", () => {
  const pattern = withWholeNumbers(/3\/3 ready, limit 7/i);
  expect("3/3 ready, LIMIT 7.").toMatch(pattern);
  expect("13/3 ready, limit 7").not.toMatch(pattern);
  expect("3/3 ready, limit 70").not.toMatch(pattern);
});

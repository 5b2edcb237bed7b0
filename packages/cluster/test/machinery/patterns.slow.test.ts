import { describe, expect, it } from "vitest";
import { validateCustomResourceDefinition } from "../../src/machinery/kinds/custom-resource-definition/validation.ts";
import { compilePattern, matchesPattern } from "../../src/machinery/patterns.ts";
import type { ApiObject } from "../../src/machinery/types.ts";
import { invalidObject } from "../../src/machinery/validation/field-error.ts";
import { violations } from "../../src/machinery/validation/structural.ts";
import { definitionOf, registry, useRegistry } from "./support.ts";

const crds = "customresourcedefinitions.apiextensions.k8s.io";
const definition = (url: ApiObject): ApiObject =>
  definitionOf("hooks.net.example", "Hook", { type: "object", properties: { url: { type: "string", ...url } } });
const hook = (url: string): ApiObject => ({ metadata: { name: "h", namespace: "default" }, url });

const backtracking = String.raw`^(https?:\/\/)?([\da-z\.-]+)\.([a-z\.]{2,6})([\/\w \.-]*)*\/?$`;

describe("a regular expression", () => {
  it.each([
    [backtracking, "https://hooks.example.com/services/T0000/B0000/deploy?channel=ops", false],
    [backtracking, "https://hooks.example.com/services/T0000/B0000/deploy", true],
    ["(a+)+$", `${"a".repeat(100_000)}b`, false],
    ["b", "abc", true],
    ["^\\w$", "é", false],
    ["^\\s$", "\u00a0", false],
    ["^\\d$", "٣", false],
    ["(?i)^abc\\z", "ABC", true],
    ["^\\pL$", "é", true],
    ["a$", "a\n", false],
  ])("%j matches %j exactly if it does in Go", (pattern, text, isMatch) => {
    expect(matchesPattern(pattern, text)).toBe(isMatch);
  });

  it.each([
    ["a(?=b)", "error parsing regexp: invalid or unsupported Perl syntax: `(?=`"],
    ["(a)\\1", "error parsing regexp: invalid escape sequence: `\\1`"],
    ["a{1001}", "error parsing regexp: invalid repeat count: `{1001}`"],
    ["a**", "error parsing regexp: invalid nested repetition operator: `**`"],
    [`(?:${"ab?".repeat(100)}){1000}`, "error parsing regexp: expression too large"],
    [`(?:[(]${"ab?".repeat(100)}[[:alpha:](]\\Q((\\E\\)){1000}`, "error parsing regexp: expression too large"],
  ])("%.40j is refused as in Go", (pattern, message) => {
    expect(() => compilePattern(pattern)).toThrow(message);
  });
});

describe("patterns of custom resources", () => {
  useRegistry();

  it("are matched without catastrophic backtracking", async () => {
    await registry.create(crds, definition({ pattern: backtracking }));
    await registry.create("hooks.net.example", hook("https://hooks.example.com/services"));
    await expect(
      registry.create("hooks.net.example", hook("https://hooks.example.com/services/T0000/B0000/deploy?channel=ops")),
    ).rejects.toThrow(`url in body should match '${backtracking}'`);
  });

  it("refuse a value that would take too long to match", async () => {
    await registry.create(crds, definition({ pattern: "(?:a|b|ab|ba){1000}e" }));
    await expect(registry.create("hooks.net.example", hook(`${"ab".repeat(50_000)}d`))).rejects.toThrow(
      "url in body should be shorter: it takes too long to match it with",
    );
  });

  it.each([
    [
      { pattern: "a(?!b)" },
      'url].pattern: Invalid value: "a(?!b)": must be a valid regular expression, but isn\'t: error parsing regexp: invalid or unsupported Perl syntax: `(?!`',
    ],
    [{ allOf: [{ pattern: "(" }] }, 'url].allOf[0].pattern: Invalid value: "("'],
    [
      { uniqueItems: true },
      "url].uniqueItems: Forbidden: uniqueItems cannot be set to true since the runtime complexity",
    ],
    [{ patternProperties: { a: {} } }, "url].patternProperties: Forbidden: patternProperties is not supported"],
    [
      { allOf: Array.from({ length: 300 }, (_, i) => ({ pattern: `a{1000}${i}` })) },
      "the patterns of this schema are too large together",
    ],
  ])("are checked when they are defined: %.60j", async (field, message) => {
    await expect(registry.create(crds, definition(field))).rejects.toThrow(message);
  });
});

describe("schema validation", () => {
  const numbers = Array.from({ length: 100_000 }, (_, i) => i);

  it("refuses an object that is too expensive to check", () => {
    const items = { type: "integer", enum: numbers };
    const list = numbers.map(() => 99_999);
    expect(violations({ list }, { type: "object", properties: { list: { type: "array", items } } })).toEqual([
      expect.objectContaining({ body: "Forbidden: the object is too large to be compared with its schema" }),
    ]);
  });

  it("reports the first hundred errors", () => {
    const errors = violations(
      { list: numbers },
      { properties: { list: { type: "array", items: { type: "string" } } } },
    );
    const refusal = invalidObject("Hook.net.example", "h", errors);
    expect(refusal.details?.causes).toHaveLength(100);
    expect(refusal.message).toMatch(/list\[99\] in body must be of type string: "integer", and 99900 more\]$/);
  });
});

describe("a stored definition with a pattern that RE2 refuses", () => {
  const stored = definition({ pattern: "^(?!http:)" });
  const schema = stored.spec.versions[0].schema.openAPIV3Schema;

  it("can be updated, but can't get another such pattern", () => {
    expect(validateCustomResourceDefinition({ ...stored, status: { storedVersions: ["v1"] } }, stored)).toEqual([]);
    expect(validateCustomResourceDefinition(definition({ pattern: "(?!x)" }), stored)).toHaveLength(1);
  });

  it("keeps existing values, and refuses new ones with the pattern's error", () => {
    const old = { url: "https://a", note: "a" };
    expect(violations({ ...old, note: "b" }, schema, old)).toEqual([]);
    expect(violations({ url: "https://b" }, schema, old)).toMatchObject([
      {
        field: "url",
        body: expect.stringContaining(
          "should match '^(?!http:), but pattern is invalid: error parsing regexp: invalid or unsupported Perl syntax: `(?!`'",
        ),
      },
    ]);
  });
});

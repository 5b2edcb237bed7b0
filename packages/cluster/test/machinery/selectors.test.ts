import * as fc from "fast-check";
import { describe, expect, it } from "vitest";
import {
  formatSelector,
  matchesSelector,
  parseSelector,
  type Selector,
  selectNothing,
  selectorOf,
} from "../../src/machinery/selectors.ts";

const labels = { app: "web", tier: "front", "example.com/n": "5" };

describe("a label selector in kubectl's syntax", () => {
  it.each([
    ["", true],
    ["app=web", true],
    ["app==web", true],
    ["app!=web", false],
    ["missing!=web", true],
    ["app", true],
    ["!app", false],
    ["!missing", true],
    ["app in (web, api)", true],
    ["app in (api),tier", false],
    ["app notin (api)", true],
    ["missing notin (api)", true],
    ["app=web, tier=front", true],
    ["app=web,tier=back", false],
    ["example.com/n>4", true],
    ["example.com/n<5", false],
    ["app=", false],
    ["toString", false],
  ])("%s", (text, expected) => {
    expect(matchesSelector(parseSelector(text), labels)).toBe(expected);
  });

  it.each(["app=(", "=web", "app in web", "a b", "a constructor b", "app=web,,tier", "app,"])("refuses %s", (text) => {
    expect(() => parseSelector(text)).toThrow(expect.objectContaining({ reason: "BadRequest" }));
  });

  it("round-trips through formatting and parsing", async () => {
    const word = fc.stringMatching(/^[a-z]([-a-z0-9]{0,8}[a-z0-9])?$/);
    const listed = fc.record({
      key: word,
      operator: fc.constantFrom("In" as const, "NotIn" as const),
      values: fc.uniqueArray(word, { minLength: 1, maxLength: 3 }).map((values) => values.sort()),
    });
    const bare = fc.record({
      key: word,
      operator: fc.constantFrom("Exists" as const, "DoesNotExist" as const),
      values: fc.constant([] as string[]),
    });
    await fc.assert(
      fc.property(fc.uniqueArray(fc.oneof(listed, bare), { selector: ({ key }) => key }), (requirements) => {
        const selector: Selector = requirements.toSorted((a, b) => (a.key < b.key ? -1 : 1));
        expect(parseSelector(formatSelector(selector))).toEqual(selector);
      }),
    );
  });
});

it.each([
  ["app in (", "unable to parse requirement: found '', expected: ',', ')' or identifier"],
  ["app in (a", "unable to parse requirement: found '', expected: ',' or ')'"],
  ["app in (a b)", "unable to parse requirement: found 'b', expected: ',' or ')'"],
  ["app in (a,!b)", "unable to parse requirement: found '!', expected: ',', or identifier"],
  ["app in a", "unable to parse requirement: found 'a' expected: '('"],
  ["app=(a)", "unable to parse requirement: found '(', expected: identifier"],
  ["app=a b", "found 'b', expected: ',' or 'end of string'"],
  ["a/b/c=d", /"a\/b\/c": a qualified name must consist of .* with an optional DNS subdomain prefix/],
])("the label selector %s is refused as by kube-apiserver", (text, refusal) => {
  expect(() => parseSelector(text)).toThrow(refusal);
});

describe("a LabelSelector", () => {
  it("selects everything when empty and nothing when absent", () => {
    expect(matchesSelector(selectorOf({}), labels)).toBe(true);
    expect(matchesSelector(selectorOf(undefined), labels)).toBe(false);
    expect(matchesSelector(selectNothing, undefined)).toBe(false);
  });

  it("matches only if all its labels and expressions do", () => {
    const expression = (operator: string, values?: string[]) => ({ key: "tier", operator, ...(values && { values }) });
    const matches = (...matchExpressions: ReturnType<typeof expression>[]) =>
      matchesSelector(selectorOf({ matchLabels: { app: "web" }, matchExpressions }), labels);
    expect(matches(expression("In", ["front"]), expression("Exists"))).toBe(true);
    expect(matches(expression("In", ["front"]), expression("DoesNotExist"))).toBe(false);
  });
});

describe("a long selector", () => {
  it("may have any number of values", () => {
    const values = Array.from({ length: 5_000 }, (_, i) => `v${i}`).join(",");
    expect(matchesSelector(parseSelector(`a in (${values})`), { a: "v4999" })).toBe(true);
    expect(matchesSelector(parseSelector(`a in (${values})`), { a: "v5000" })).toBe(false);
    expect(matchesSelector(parseSelector(`a notin (${values})`), { a: "v5000" })).toBe(true);
  });

  it("may have at most 1,000 requirements", () => {
    const text = (length: number) => Array.from({ length }, (_, i) => `!k${i}`).join(",");
    expect(parseSelector(text(1_000))).toHaveLength(1_000);
    expect(() => parseSelector(text(1_001))).toThrow("a selector may have 1000 requirements");
  });
});

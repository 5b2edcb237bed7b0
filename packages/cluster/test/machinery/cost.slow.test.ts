import { describe, expect, it } from "vitest";
import { type CostBudget, conditionBudget, ruleBudget } from "../../src/machinery/cel/budget.ts";
import { run, toCel } from "../../src/machinery/cel/cel.ts";

const evaluate = (expression: string, self: unknown, budget: CostBudget = ruleBudget()) =>
  run(expression, toCel({ self }) as Record<string, unknown>, budget);
const exceeded = "operation cancelled: actual cost limit exceeded";

const numbers = Array.from({ length: 20_000 }, (_, i) => i);
const keyed = Object.fromEntries(numbers.map((i) => [`key${i}`, i]));
const long = "a".repeat(300_000);

describe("a CEL expression", () => {
  it.each<[string, unknown, unknown]>([
    ["self.all(x, x >= 0)", numbers, true],
    ["self.exists(x, x == 19999)", numbers, true],
    ["self.filter(x, x < 3).map(x, x * 2).sum()", numbers, 6n],
    ["self.matches('^a+$') && matches(self, '^a')", long, true],
    ["self.findAll('[0-9]+') == ['1', '22']", "a1b22", true],
    ["self.findAll('[0-9]', 1).join(',') + self.find('b.')", "a1b22", "1b2"],
    ["self.replace('a', 'b').size()", "banana", 6n],
    ["has(self.a) && self.a.b == {'c': [1]}", { a: { b: { c: [1] } } }, true],
    ["url(self).getQuery()['19999'] == ['']", `https://a/?${numbers.join("&")}`, true],
    ["self.startsWith('(?i)') || self.matches('(?i)^B')", "banana", true],
  ])("%s stays within the cost limit", (expression, self, value) => {
    expect(evaluate(expression, self)).toEqual(value);
  });

  it.each<[string, unknown]>([
    ["self.all(x, self.all(y, true))", numbers],
    ["self.exists(x, self.exists(y, x + y < 0))", numbers],
    ["self.map(x, self.map(y, 1)).size() > 0", numbers],
    ["self.filter(x, self.filter(y, false).size() > 0).size() > 0", numbers],
    ["self.exists_one(x, self.exists_one(y, false))", numbers],
    ["self.all(x, x in self)", numbers],
    ["self.a.all(x, self == {'a': self.a, 'b': self.a})", { a: numbers, b: numbers }],
    ["self.contains(self.substring(0, 100000) + 'b' + self.substring(0, 100000))", long],
    ["self.lastIndexOf(self.substring(0, 100000) + 'b' + self.substring(0, 100000)) > 0", long],
    ["self.split(self.substring(0, 100000) + 'b' + self.substring(0, 100000)).size() > 0", long],
    ["self.replace('a', self).size() > 0", long],
    ["self.findAll('a*b|a').size() > 0", long.slice(0, 50_000)],
    ["self.matches('(a|aa|aaa){300}b')", long],
    ["self.all(x, url(x).getHost() == 'a')", Array(50).fill(`https://a/?${long}`)],
    ["self.all(x, !isIP(x) && !isCIDR(x))", Array(50).fill(`fe80::1%${long}`)],
    ["[1, 2].exists(i, self.all(x, self.all(y, true))) || true", numbers],
    ["sets.intersects(self, self.map(x, -1))", numbers],
    ["self.a.all(x, optional.of(self.a) == optional.of(self.b))", { a: numbers, b: numbers }],
    ["cel.bind(all, self.map(x, optional.of(x)), self.all(x, optional.unwrap(all) != []))", numbers],
    // Whatever asks for the keys of a map has to list them all.
    ["self.all(x, self.exists(y, true))", keyed],
    ["self.all(x, v, self.exists(y, w, true))", keyed],
    ["self.all(x, x in self)", keyed],
    ["self.all(x, self != {})", keyed],
    ["self.all(x, self.size() > 0)", keyed],
    ["self.all(x, optional.ofNonZeroValue(self).hasValue())", keyed],
    ["cel.bind(s, self + self, cel.bind(t, s + s, cel.bind(u, t + t, u + u + u + u + u))).size() > 0", long],
  ])("%s is stopped at the cost limit", (expression, self) => {
    expect(() => evaluate(expression, self)).toThrow(exceeded);
  });
});

it("CEL expressions share a cost budget, and none runs once it is exhausted", () => {
  const budget = conditionBudget();
  const runs = () => evaluate("self.all(x, x >= 0 && x < 100000 && x != -1 && x != -2)", numbers, budget);
  let count = 0;
  expect(() => {
    for (;;) {
      runs();
      count += 1;
    }
  }).toThrow(exceeded);
  expect(count).toBeGreaterThan(2);
  expect(budget.left).toBe(-1);
  expect(() => evaluate("true || self", 1, budget)).toThrow(exceeded);
});

/** What Kubernetes' own API server answers to these expressions. */
import { expect, it } from "vitest";
import { ruleBudget } from "../../src/machinery/cel/budget.ts";
import { run } from "../../src/machinery/cel/cel.ts";
import { withoutMessages } from "../../src/machinery/cel/messages.ts";

const answer = (expression) => run(expression, {}, ruleBudget());

it.each([
  ["'%s is %d'.format(['a', 3])", "a is 3"],
  ["'%.2f %.0f %f'.format([1.234, 2.5, 1234567.125])", "1.23 2 1,234,567.125000"],
  ["'%e'.format([0.00012])", "1.200000×10⁻⁰⁴"],
  ["'%x %X %x %b %o 100%%'.format([-255, 'Zebra', b'ab', 5, 8])", "-ff 5A65627261 6162 101 10 100%"],
  ["'%s'.format([{'b': [1, 2], 'a': 'x'}])", '{"a":"x", "b":[1, 2]}'],
  ["'%s'.format([[b'a', 1.0, duration('1s'), null]])", '[b"a", 1.000000, duration("1s"), null]'],
  ["'%s %s %s'.format([100000.0, 1234567.0, 0.00001234])", "100000 1.234567e+06 1.234e-05"],
  ["string(duration('-90m')) + string(timestamp('2020-01-01T00:00:00.5Z'))", "-5400s2020-01-01T00:00:00.5Z"],
  ["'\\U0001F600x'.charAt(1) + 'abc'.charAt(3)", "x"],
  ["'abc'.replace('', '-', 2) + 'aaa'.replace('a', 'b', -1)", "-a-bcbbb"],
  ["'aaa'.replace('a', '$&b') + 'aaa'.replace('a', '$&', 2)", "$&b$&b$&b$&$&a"],
  ["strings.quote('a\\n\"é')", '"a\\n\\"é"'],
  ["'ÉA'.lowerAscii() + 'éa'.upperAscii()", "ÉaéA"],
  ["format.uri().validate('http://a:x/').value()[0]", 'parse "http://a:x/": invalid port ":x" after host'],
  ["format.named('byte').value().validate('YQ').value()[0]", "invalid base64"],
  [
    "string(cidr('2001:db8:ffff::1/33').masked()) + string(cidr('10.255.3.4/9').masked())",
    "2001:db8:8000::/3310.128.0.0/9",
  ],
  ["[3, 4].transformList(i, v, i > 0, string(v)).join()", "4"],
  ["optional.of('a').optMap(x, x + 'b').orValue('c') + optional.none().optMap(x, 'b').orValue('c')", "abc"],
])("CEL evaluates %s", (expression, expected) => expect(answer(expression)).toBe(expected));

it.each([
  "ip.isCanonical('127.0.0.1') && !ip.isCanonical('2001:DB8::1')",
  "cidr('192.168.0.1/24') != cidr('192.168.0.1/24').masked() && !isCIDR('::ffff:0:1/96')",
  "sets.contains([1, 2], [1]) && !sets.contains([1], [1, 2]) && sets.contains([], [])",
  "sets.equivalent([1, 2, 2], [2, 1]) && sets.intersects([1], [1, 2]) && !sets.intersects([], [])",
  "[[1], [2]].indexOf([2]) == 1 && [1, 2, 1].lastIndexOf(1) == 2 && [duration('1s')].indexOf(duration('2s')) == -1",
  "[1, 2].first().value() == 1 && [1, 2].last().value() == 2 && ![].first().hasValue()",
  "[1.5].sum() == 1.5 && [].sum() == 0 && [duration('1s'), duration('2s')].sum() == duration('3s')",
  "semver('1.0.0-alpha.beta').isGreaterThan(semver('1.0.0-alpha.1')) && semver('1.0.0-2').isLessThan(semver('1.0.0-10'))",
  "semver('1.0.0-rc.1').isLessThan(semver('1.0.0')) && semver('1.2.3+b') == semver('1.2.3+a')",
  "isSemver('v01.2', true) && !isSemver('v1.2.3') && !isSemver('1.02.3') && semver('v1.2', true).minor() == 2",
  "!format.dns1123Label().validate('ab').hasValue() && !format.dns1123LabelPrefix().validate('ab-').hasValue()",
  "format.dns1123LabelPrefix().validate('-').hasValue() && format.date().validate('2021-02').hasValue()",
  "format.date().validate('2021-02-30').hasValue() && !format.datetime().validate('2021-01-01T00:00:00.1+01:00').hasValue()",
  "[1, 2].all(i, v, i < v) && [1, 2, 3].exists(i, v, i / 0 == 1 || v == 2) && ![1, 2].existsOne(i, v, v > 0)",
  "{'a': 1}.transformMap(k, v, v + 1) == {'a': 2} && {'a': 'b'}.transformMapEntry(k, v, {v: k}) == {'b': 'a'}",
  "!optional.ofNonZeroValue('').hasValue() && optional.of(1) == optional.of(1) && optional.of(1) != optional.none()",
  "optional.unwrap([optional.of(1), optional.none()]) == [1]",
])("CEL evaluates to true: %s", (expression) => expect(answer(expression)).toBe(true));

it.each([
  ["'%s'.format([])", /out of range/],
  ["'%d'.format([dyn('a')])", /whole number/],
  ["{'a': 1, 'b': 2}.transformMapEntry(k, v, {'x': v})", /already exists/],
  ["[1].all(i, v, v / 0 == 1)", /zero/],
  ["'a'.charAt(2)", /out of range/],
])("the CEL expression %s fails", (expression, reason) => expect(() => answer(expression)).toThrow(reason));

it("CEL's exists with two variables stops at the first match", () => {
  const items = [1n, 2n];
  Object.defineProperty(items, 1, { get: () => expect.unreachable() });
  expect(run("items.exists(i, v, true)", { items }, ruleBudget())).toBe(true);
});

it("CEL's loops with two variables are charged for each iteration", () => {
  const budget = { left: 2_000 };
  const items = new Array(1_000).fill(1n);
  expect(() => run("items.all(i, v, v > 0)", { items }, budget)).toThrow(/cost/);
});

it.each([
  ["message literals", 'Object.spec {a: "Object{b: 1}"},', '{"a": "Object{b: 1}"},'],
  ["type names", "Object. ", "Object. "],
  ["quotes in an unclosed string", '\\"', '\\"'],
])("rewriting a CEL expression with 100,000 %s does not hang", (_, part, rewritten) => {
  expect(withoutMessages(part.repeat(100_000)) === rewritten.repeat(100_000)).toBe(true);
});

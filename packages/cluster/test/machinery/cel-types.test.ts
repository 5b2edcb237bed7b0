/** Kubernetes' own types in CEL. */
import { expect, it } from "vitest";
import { ruleBudget } from "../../src/machinery/cel/budget.ts";
import { run, toCel } from "../../src/machinery/cel/cel.ts";

const variables = toCel({ object: { memory: "512Mi", address: "10.1.2.3" } }) as Record<string, unknown>;

it.each([
  ["quantity(object.memory).isLessThan(quantity('1Gi'))", true],
  ["quantity('1.5').add(quantity('500m')) == quantity('2')", true],
  ["quantity('200M').compareTo(quantity('0.2G'))", 0n],
  ["isQuantity('1,3')", false],
  ["quantity('50k').asInteger()", 50_000n],
  ["cidr('10.0.0.0/8').containsIP(object.address)", true],
  ["cidr('10.0.0.0/8').containsCIDR('10.1.0.0/16')", true],
  ["cidr('10.0.0.0/8').containsIP(ip('fe80::1'))", false],
  ["isIP('10.1.2.256') || isCIDR('10.0.0.0/33')", false],
  ["ip('::1').isLoopback() && ip('::1').family() == 6", true],
  ["ip('2001:DB8:0::1') == ip('2001:db8::0:1') && string(ip('::0001')) == '::1'", true],
  ["cidr('::0/64') == cidr('::/64') && cidr('::/64') != cidr('::/65')", true],
  ["url('http://a/b') == url('http://a/b') && url('http://a/b') != url('http://a/c')", true],
  ["isIP('::ffff:10.0.0.1')", false],
  ["url('https://example.com:80/a%20b?k=1&k=2').getHost()", "example.com:80"],
  ["url('https://example.com:80/a%20b?k=1&k=2').getEscapedPath()", "/a%20b"],
  ["url('https://example.com/?k=1&k=2').getQuery()['k'][1]", "2"],
  ["isURL('/path') && !isURL('../path')", true],
])("CEL evaluates %s", (expression, expected) => {
  expect(run(expression, variables, ruleBudget())).toEqual(expected);
});

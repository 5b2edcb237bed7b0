import { expect, test } from "vitest";
import { escapeControls, nameOr, oneLineEach } from "../src/quote.ts";

test("control characters become visible, and other text stays", () => {
  expect(escapeControls("\u001b[2K\r\b\u009b\u202e")).toBe("\\u001b[2K\\u000d\\u0008\\u009b\\u202e");
  expect(escapeControls("größe\t👩‍🔧\r\n日本\n")).toBe("größe\t👩‍🔧\r\n日本\n");
});

test("escaped JSON has the same value", () => {
  const all = Array.from({ length: 0x2100 }, (_, code) => `\\${String.fromCharCode(code)}`);
  expect(JSON.parse(escapeControls(JSON.stringify(all, undefined, 2)))).toEqual(all);
});

test("no string of an answer begins a line", () => {
  expect(oneLineEach({ "a\nb": [{ c: "d\r\ne" }, 1, null] })).toEqual({ "a b": [{ c: "d e" }, 1, null] });
});

test.each(["--server=x", "a b", "a;b", "a\n", "../a", "", 1])("%j is no name", (name) => {
  expect([nameOr(name, "NAME"), nameOr("kv-0.a", "NAME")]).toEqual(["NAME", "kv-0.a"]);
});

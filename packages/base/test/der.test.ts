import { expect, it } from "vitest";
import { octets, oid } from "../src/der.ts";

it("DER encodes an object identifier, and a length above 127", () => {
  expect(oid("2.5.4.3").toString("hex")).toBe("0603550403");
  expect(octets(Buffer.alloc(201)).toString("hex", 0, 3)).toBe("0481c9");
});

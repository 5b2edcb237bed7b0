/** Which certificates of the CA belong to members. */
import { readFileSync } from "node:fs";
import { createSecureContext, TLSSocket } from "node:tls";
import { program, tempDir } from "@coracle/testing";
import { afterAll, beforeAll, expect, it } from "vitest";
import { allowedNames, isAllowed } from "../../src/http/allowed-names.ts";
import { makeCertificates, makeOther } from "../certificates.ts";

const dir = tempDir(beforeAll, afterAll);

/** The certificate as the other side of a connection would get it. */
function read(files: { cert: string; key: string }) {
  const secureContext = createSecureContext({ cert: readFileSync(files.cert), key: readFileSync(files.key) });
  return new TLSSocket(undefined as never, { secureContext }).getCertificate() as never;
}

it.runIf(program("openssl") !== undefined)(
  "allowed peer names match a certificate's common name exactly, and its host names as TLS clients do",
  () => {
    makeCertificates(dir);
    const named = read(makeOther(dir, "w", "DNS:*.whitewater-headless.shop.svc,IP:127.0.0.1"));
    const allows = (cn: string | undefined, hostname?: string) => isAllowed(allowedNames(cn, hostname), named);
    expect(allows(undefined)).toBe(true);
    expect([allows("w"), allows("other, w"), allows("W"), allows("other")]).toEqual([true, true, false, false]);
    const hosts = ["whitewater-0.whitewater-headless.shop.svc", "127.0.0.1", "whitewater-headless.shop.svc", "w"];
    expect(hosts.map((host) => allows(undefined, host))).toEqual([true, true, false, false]);
    expect(allows(undefined, "a.example,127.0.0.1")).toBe(true);
  },
);

it("allowed peer names can't be empty, or be set by both common name and host name", () => {
  expect(() => allowedNames("a", "b")).toThrow(/not both/);
  for (const list of ["", "a,", " "]) expect(() => allowedNames(list, undefined)).toThrow(/empty name/);
});

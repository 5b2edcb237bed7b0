/** Multipath descriptors (BIP 389). The errors are Bitcoin Core's. */
import { expect, it } from "vitest";
import { withChecksum } from "../../src/address/descriptor.ts";
import { regtest } from "../../src/consensus/params.ts";
import { parseDescriptors } from "../../src/descriptors/descriptor.ts";
import { TPUB } from "../support/keys.ts";

const full = (text: string): string => text.replaceAll("K", TPUB);
const read = (text: string) => parseDescriptors(withChecksum(full(text)), regtest).map((path) => path.text());

it.each([
  ["wpkh(K/0/*)", ["wpkh(K/0/*)"]],
  ["wpkh([d34db33f/84h]K/<0;1>/*)", ["wpkh([d34db33f/84h]K/0/*)", "wpkh([d34db33f/84h]K/1/*)"]],
  ["pk(K/<7;7h;0>)", ["pk(K/7)", "pk(K/7h)", "pk(K/0)"]],
  ["wsh(multi(1,K/<1;2>/0,K/9,K/<3;4>))", ["wsh(multi(1,K/1/0,K/9,K/3))", "wsh(multi(1,K/2/0,K/9,K/4))"]],
  ["tr(K/<0;1>,{pk(K/<2;3>),pk(K)})", ["tr(K/0,{pk(K/2),pk(K)})", "tr(K/1,{pk(K/3),pk(K)})"]],
  ["wsh(and_v(v:pk(K/<0;1>/*),older(5)))", ["wsh(and_v(v:pk(K/0/*),older(5)))", "wsh(and_v(v:pk(K/1/*),older(5)))"]],
])("the multipath descriptor %s expands to one descriptor per path", (text, paths) => {
  expect(read(text)).toEqual(paths.map((path) => withChecksum(full(path))));
});

it.each([
  ["pkh(K/<0;1>/<2;3>)", "Multiple multipath key path specifiers found"],
  [
    "pkh([d34db33f/<0;1>]K/0)",
    "Key path value '<0;1>' specifies multipath in a section where multipath is not allowed",
  ],
  ["wsh(multi(1,K/<0;1>,K/<2;3;4>))", "Multipath derivation paths have mismatched lengths"],
  ["pkh(K/<0>)", "Multipath key path specifiers must have at least two items"],
  ["pkh(K/<>)", "Multipath key path specifiers must have at least two items"],
  ["pkh(K/<1h;1'>)", "Duplicated key path value 2147483649 in multipath specifier"],
  ["pkh(K/<0;*>)", "Key path value '*' is not a valid uint32"],
  ["pkh(K/<0;1;>)", "Key path value '' is not a valid uint32"],
  ["pkh(K/<0;1>h/*)", "Key path value '<0;1>' is not a valid uint32"],
  ["pkh(K/<0;1/*)", "Key path value '<0;1' is not a valid uint32"],
  // Each path is checked: in the second, both keys are the same.
  ["wsh(or_b(pk(K/<0;1>),s:pk(K/<2;1>)))", "duplicate public keys"],
])("the invalid multipath descriptor %s is refused", (text, message) => {
  expect(() => read(text)).toThrow(message);
});

it("a multipath descriptor is refused if its expansions together exceed the length limit", () => {
  const choices = Array.from({ length: 1_000 }, (_, index) => index);
  expect(() => read(`pk(K/<${choices.join(";")}>)`)).toThrow("more than 500000 characters");
});

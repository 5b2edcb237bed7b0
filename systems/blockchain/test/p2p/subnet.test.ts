import { expect, it } from "vitest";
import { BanList } from "../../src/p2p/bans.ts";
import { permissionsOf } from "../../src/p2p/permissions.ts";
import { anyOf, subnetText, withPrefixLength } from "../../src/p2p/subnet.ts";

it("subnets are normalised to one CIDR notation, and invalid ones are refused", () => {
  const texts = ["10.1.2.3", "10.1.2.3/32", "10.1.2.3/9", "10.1.2.3/0", "2001:db8:ff::1/33", "::1/128"];
  expect(texts.map(subnetText)).toEqual(["10.1.2.3", "10.1.2.3", "10.0.0.0/9", "0.0.0.0/0", "2001:db8::/33", "::1"]);
  for (const wrong of ["10.1.2.3/33", "10.1.2/8", "10.1.2.3/-1", "10.1.2.3/8/8", "", "example.com", "::1/129"])
    expect(subnetText(wrong)).toBeUndefined();
  expect(["10.1.2.3", "10.0.0.0/9", "::1"].map(withPrefixLength)).toEqual(["10.1.2.3/32", "10.0.0.0/9", "::1/128"]);
});

it("IPv4 and IPv6 addresses are matched against subnets", () => {
  const isIn = anyOf(["10.0.0.0/9", "2001:db8::/33", "1.2.3.4"]);
  expect(["10.127.0.1", "10.128.0.1", "2001:db8::5", "2001:db9::5", "name"].map(isIn)).toEqual([
    true,
    false,
    true,
    false,
    false,
  ]);
});

it("a subnet's ban covers its addresses until it expires or is removed", () => {
  let now = 0;
  const bans = new BanList(() => now);
  bans.add("10.0.0.0/8", 1000);
  expect(["10.1.1.1", "11.1.1.1"].map((host) => bans.isBanned(host))).toEqual([true, false]);
  now = 1000;
  expect(bans.isBanned("10.1.1.1")).toBe(false);
  bans.add("10.0.0.0/8", 1000);
  expect([bans.remove("10.0.0.0/8"), bans.isBanned("10.1.1.1")]).toEqual([true, false]);
});

it("whitelist entries grant permissions by address, including implied ones", () => {
  const permissions = permissionsOf(["noban@10.0.0.0/8", "forcerelay,in@10.0.0.1", "1.2.3.4"]);
  expect([...permissions("10.0.0.1", true)]).toEqual(["noban", "download", "forcerelay", "relay"]);
  expect([...permissions("1.2.3.4", false)]).toEqual(["noban", "mempool", "download", "relay"]);
  expect([...permissions("5.6.7.8", false)]).toEqual([]);
  const bound = permissionsOf(["noban@10.0.0.0/8"], { ofInbound: ["forcerelay@127.0.0.1:5"] });
  expect([...bound("10.0.0.1", true)]).toEqual(["noban", "download", "forcerelay", "relay"]);
  expect([...bound("10.0.0.1", false)]).toEqual(["noban", "download"]);
  expect(() => permissionsOf(["fly@1.2.3.4"])).toThrow("Invalid P2P permission: 'fly'");
  for (const subnet of ["10.0.0.1/", "10.0.0.1/ ", "10.0.0.1/33", "10.0.0.1/8/8"])
    expect(() => permissionsOf([`noban@${subnet}`]), subnet).toThrow(`'${subnet}'`);
  expect(() => permissionsOf(["noban@home"])).toThrow("Invalid netmask specified in -whitelist: 'home'");
});

it("IPv6 addresses with a dotted IPv4 part or a zone keep their value, and IPv4-mapped ones count as IPv4", () => {
  const texts = ["::ffff:1.2.3.4", "::ffff:102:304", "::ffff:1.2.3.4/24", "64:ff9b::1.2.3.4", "fe80::1%eth0"];
  expect(texts.map(subnetText)).toEqual(["1.2.3.4", "1.2.3.4", "1.2.3.0/24", "64:ff9b::102:304", "fe80::1"]);
  expect(["::ffff:1.2.3.4/120", "::ffff:102:304/120"].map(subnetText)).toEqual([undefined, undefined]);
});

it("a whitelist entry with `in` or `out` applies to that direction, and one with both or neither to both", () => {
  const inboundAndOutbound = (entry: string) =>
    [true, false].map((isInbound) => permissionsOf([entry])("10.0.0.1", isInbound).has("noban"));
  expect(inboundAndOutbound("noban,in@10.0.0.1")).toEqual([true, false]);
  expect(inboundAndOutbound("out,noban@10.0.0.1")).toEqual([false, true]);
  for (const entry of ["noban,in,out@10.0.0.1", "noban@10.0.0.1", "10.0.0.1"])
    expect(inboundAndOutbound(entry), entry).toEqual([true, true]);
});

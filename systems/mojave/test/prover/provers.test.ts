import { expect, it } from "vitest";
import { ProverPool, proverAddresses } from "../../src/prover/provers.ts";

const hosts = { several: ["10.0.0.1", "fd00::2"], "127.0.0.1": ["127.0.0.1"] };
const resolve = async (host) => {
  if (hosts[host]) return hosts[host];
  throw new Error(`${host} is not known`);
};
const of = (list) => new ProverPool(proverAddresses(list), resolve);

it("the prover pool resolves every address of a host name, and picks the least loaded prover", async () => {
  const provers = of("http://several:3900, http://127.0.0.1:3901,http://nobody:1");
  const given = [];
  const ends = [];
  for (let count = 0; count < 4; count++) {
    const address = await provers.next(0);
    given.push(address);
    void provers.use(
      address,
      () => new Promise((resolve) => void ends.push(resolve)),
      () => 0,
    );
  }
  const all = ["http://10.0.0.1:3900/", "http://[fd00::2]:3900/", "http://127.0.0.1:3901/"];
  expect(given.slice(0, 3)).toEqual(all);
  expect(all).toContain(given[3]);
  for (const end of ends) end();
});

it("the prover pool backs off from a failing prover, longer each time", async () => {
  const provers = of("http://127.0.0.1:3900");
  const fail = (now) =>
    provers
      .use(
        "http://127.0.0.1:3900/",
        () => Promise.reject(new Error("away")),
        () => now,
      )
      .catch(() => undefined);
  await fail(0);
  expect([await provers.next(999), await provers.next(1000)]).toEqual([undefined, "http://127.0.0.1:3900/"]);
  await fail(1000);
  expect([await provers.next(2999), await provers.next(3000)]).toEqual([undefined, "http://127.0.0.1:3900/"]);
  expect(provers.isAnyKnown).toBe(true);
});

it("the prover pool accepts only HTTP URLs", () => {
  expect(() => proverAddresses("mojave-prover:3900")).toThrow("--prover.address");
  expect(proverAddresses("")).toEqual([]);
});

it("the failures of a prover that has left DNS are not held against the next pod with its address", async () => {
  let addresses = ["10.0.0.1"];
  const provers = new ProverPool(proverAddresses("http://provers:3900"), async () => addresses);
  const first = await provers.next(0);
  const fail = () => Promise.reject(new Error("down"));
  await expect(provers.use(first, fail, () => 0)).rejects.toThrow("down");
  addresses = ["10.0.0.2"];
  await provers.next(60_000);
  addresses = ["10.0.0.1", "10.0.0.2"];
  expect(await provers.next(60_000)).toBe(first);
});

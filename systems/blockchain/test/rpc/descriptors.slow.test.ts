/** The expected values are Bitcoin Core's (test/functional/rpc_scantxoutset.py, rpc_deriveaddresses.py). */
import { describe, expect, it } from "vitest";
import { withChecksum } from "../../src/address/descriptor.ts";
import { regtest } from "../../src/consensus/params.ts";
import { parseDescriptor } from "../../src/descriptors/descriptor.ts";
import { TPRV, TPUB } from "../support/keys.ts";
import { openRpc } from "./support/node.ts";

const FOUND = [
  "pkh([0c5f9a1e/1/1/0]03e1c5b6e650966971d7e71ef2674f80222752740fc1dfd63bbbd220d2da9bd0fb)#cxmct4w8",
  "pkh([0c5f9a1e/1/1/1500]03832901c250025da2aebae2bfb38d5c703a57ab66ad477f9c578bfbcd78abca6f)#vchwd07g",
  "pkh([0c5f9a1e/1/1/1]030d820fc9e8211c4169be8530efbc632775d8286167afd178caaf1089b77daba7)#z2t3ypsa",
];

it("descriptor methods expand a multipath descriptor, but generatetodescriptor refuses it", async () => {
  await using rpc = await openRpc();
  const [both, ...paths] = ["<0;1>", 0, 1].map((step) => withChecksum(`wpkh(${TPUB}/${step}/*)`));
  expect(await rpc.call("getdescriptorinfo", both)).toMatchObject({
    descriptor: paths[0],
    multipath_expansion: paths,
    checksum: both.split("#")[1],
  });
  const addresses = await Promise.all(paths.map((path) => rpc.call("deriveaddresses", path, 1)));
  expect(await rpc.call("deriveaddresses", both, 1)).toEqual(addresses);
  for (const [address] of addresses) await rpc.call("generatetoaddress", 1, address);
  expect(await rpc.call("scantxoutset", "start", [{ desc: both, range: 1 }])).toMatchObject({ total_amount: 100 });
  await expect(rpc.call("generatetodescriptor", 1, `pk(${TPUB}/<0;1>)`)).rejects.toThrow("Multipath descriptor not");
});

describe("scantxoutset", { timeout: 60_000 }, () => {
  it("finds the UTXOs of descriptors, each with its inferred descriptor", async () => {
    await using rpc = await openRpc();
    const { call, node } = rpc;
    for (const descriptor of FOUND)
      await node.miner.generate(1, parseDescriptor(descriptor, regtest).expand(0).scripts[0]);
    const { scripts } = parseDescriptor(`tr(${TPUB}/7,pk(${TPUB}/8))`, regtest).expand(0);
    await node.miner.generate(1, scripts[0]);
    const scan = (desc, range) => call("scantxoutset", "start", [{ desc, range }]);
    const found = await scan(`combo(${TPUB}/1/1/*)`, 1500);
    expect(found).toMatchObject({ success: true, txouts: 4, height: 4, total_amount: 150 });
    expect(found.bestblock).toBe(await call("getbestblockhash"));
    expect(found.unspents.map(({ desc }) => desc).sort()).toEqual([...FOUND].sort());
    expect(found.unspents[0]).toMatchObject({ vout: 0, amount: 50, coinbase: true });
    expect(await scan(`combo(${TPRV}/1/1/*)`, 1499)).toMatchObject({ total_amount: 100 });
    expect(await scan(`combo(${TPRV}/1/1/*)`, [1500, 1500])).toMatchObject({ total_amount: 50 });
    expect(await scan(`combo(${TPRV}/1/1/*h)`, 10)).toMatchObject({ txouts: 4, unspents: [], total_amount: 0 });
    const { unspents } = await scan(`tr(${TPUB}/*,pk(${TPUB}/8))`, 10);
    expect(unspents).toMatchObject([
      { desc: expect.stringMatching(/^tr\(\[0c5f9a1e\/7\]\w{64},pk\(\[0c5f9a1e\/8\]\w{64}\)\)#/) },
    ]);
  });

  it("runs one scan at a time, which can be aborted", async () => {
    await using rpc = await openRpc();
    const { call, node } = rpc;
    await node.mine(3);
    expect(await call("scantxoutset", "status")).toBe(null);
    expect(await call("scantxoutset", "abort")).toBe(false);
    const scan = call("scantxoutset", "start", [{ desc: `pkh(${TPUB}/*)`, range: 2000 }]);
    expect(await call("scantxoutset", "status")).toEqual({ progress: 0 });
    await expect(call("scantxoutset", "start", [])).rejects.toThrow("Scan already in progress");
    expect(await call("scantxoutset", "abort")).toBe(true);
    expect(await scan).toMatchObject({ success: false, txouts: 0 });
    expect(await call("scantxoutset", "start", [])).toMatchObject({ success: true, txouts: 3 });
  });

  it("refuses invalid arguments with Bitcoin Core's codes and messages", async () => {
    await using rpc = await openRpc();
    const scan = (...objects) => rpc.call("scantxoutset", "start", objects);
    const range = (range) => scan({ desc: "desc", range });
    await expect(range(-1)).rejects.toMatchObject({ rpcCode: -8, message: "End of range is too high" });
    await expect(range([-1, 10])).rejects.toThrow("Range should be greater or equal than 0");
    await expect(range([2, 1])).rejects.toThrow("Range specified as [begin,end] must not have begin after end");
    await expect(range([0, 1_000_001])).rejects.toThrow("Range is too large");
    await expect(range("all")).rejects.toThrow("Range must be specified as end or as [begin,end]");
    await expect(scan("desc")).rejects.toMatchObject({ rpcCode: -5 });
    await expect(scan({})).rejects.toMatchObject({ rpcCode: -8 });
    await expect(scan(5)).rejects.toMatchObject({ rpcCode: -8 });
    await expect(scan(`pkh(${TPUB}/0h)`)).rejects.toThrow("Cannot derive script without private keys");
    await expect(rpc.call("scantxoutset", "start")).rejects.toMatchObject({ rpcCode: -1 });
    await expect(rpc.call("scantxoutset", "go")).rejects.toMatchObject({ rpcCode: -8, message: "Invalid action 'go'" });
  });
});

describe("deriveaddresses", { timeout: 60_000 }, () => {
  const descriptor = `wpkh(${TPRV}/1/1/*)#kft60nuy`;
  const addresses = ["bcrt1qhku5rq7jz8ulufe2y6fkcpnlvpsta7rq4442dy", "bcrt1qpgptk2gvshyl0s9lqshsmx932l9ccsv265tvaq"];

  it("lists the addresses of a range", async () => {
    await using rpc = await openRpc();
    const derive = (...params) => rpc.call("deriveaddresses", ...params);
    expect(await derive(descriptor, [1, 2])).toEqual(addresses);
    expect(await derive(descriptor, 2)).toEqual([expect.any(String), ...addresses]);
    const one = `wpkh(${TPRV}/1/1/0)#t6wfjs64`;
    expect(await derive(one)).toEqual(["bcrt1qjqmxmkpmxt80xz4y3746zgt0q3u3ferr34acd5"]);
    await expect(derive(descriptor)).rejects.toMatchObject({ rpcCode: -8 });
    await expect(derive(one, [0, 2])).rejects.toMatchObject({ rpcCode: -8 });
    await expect(derive(descriptor.slice(0, -9), 1)).rejects.toThrow("Missing checksum");
    await expect(derive("raw(00)#qwfjgwf6")).rejects.toThrow("Descriptor does not have a corresponding address");
    const { checksum } = await rpc.call("getdescriptorinfo", `combo(${TPRV}/1/1/0)`);
    expect(await derive(`combo(${TPRV}/1/1/0)#${checksum}`)).toEqual([
      "mtfUoUax9L4tzXARpw1oTGxWyoogp52KhJ",
      "bcrt1qjqmxmkpmxt80xz4y3746zgt0q3u3ferr34acd5",
      "2NDvEwGfpEqJWfybzpKPHF2XH3jwoQV3D7x",
    ]);
  });

  it("takes a descriptor for which getdescriptorinfo reports checksum, range and private keys", async () => {
    await using rpc = await openRpc();
    const info = await rpc.call("getdescriptorinfo", descriptor);
    expect(info).toMatchObject({ checksum: "kft60nuy", isrange: true, issolvable: true, hasprivatekeys: true });
    expect(info.descriptor).toMatch(`wpkh(${TPUB}/1/1/*)#`);
    await expect(rpc.call("getdescriptorinfo", "")).rejects.toMatchObject({ rpcCode: -5 });
  });
});

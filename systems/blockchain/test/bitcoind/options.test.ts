import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, describe, expect, it } from "vitest";
import { readOptions } from "../../src/bitcoind/read-options.ts";
import { settingsOf, tuningOf } from "../../src/bitcoind/settings.ts";
import { highFees } from "../../src/bitcoind/wallet-defaults.ts";

const root = mkdtempSync(join(tmpdir(), "bitcoind-"));
afterAll(() => rmSync(root, { recursive: true }));

const folder = (conf: string | Buffer = ""): string => {
  const dir = mkdtempSync(join(root, "node-"));
  writeFileSync(join(dir, "bitcoin.conf"), conf);
  return dir;
};
const read = (conf: string | Buffer, ...argv: string[]) =>
  readOptions([`-datadir=${folder(conf)}`, "-regtest", ...argv]);

describe("the options of bitcoind", () => {
  it("take precedence in this order: command line, the network's section, the top of bitcoin.conf", () => {
    const conf = "maxmempool=5\npar=3\nmaxorphantx=1\n[regtest]\nmaxmempool=6\npar=2\nport=7 # seven\n[main]\nport=9\n";
    const { options } = read(conf, "-maxmempool=7");
    expect(options).toMatchObject({ maxmempool: 7, par: 2, maxorphantx: 1, port: 7 });
  });

  it.each([
    ["a byte-order mark and Windows' line ends", Buffer.from("\uFEFF[regtest]\r\nport=7\r\n")],
    ["UTF-16", Buffer.from("\uFEFF[regtest]\r\nport=7\r\n", "utf16le")],
    ["an old Mac's line ends", Buffer.from("[regtest]\rport=7\r")],
  ])("are read from a bitcoin.conf with %s", (_, conf) => {
    expect(read(conf).options.port).toBe(7);
  });

  it("are also read from files named by includeconf, but not from nested includes", () => {
    const datadir = folder("uacomment=main\nincludeconf=more.conf\npar=3\n");
    writeFileSync(join(datadir, "more.conf"), "uacomment=more\npar=4\nincludeconf=third.conf\n");
    const { options, warnings } = readOptions([`-datadir=${datadir}`, "-regtest"]);
    expect(options).toMatchObject({ uacomment: ["main", "more"], par: 3 });
    expect(warnings).toEqual([
      "warning: -includeconf cannot be used from included files; ignoring -includeconf=third.conf",
    ]);
    expect(readOptions([`-datadir=${datadir}`, "-regtest", "-noincludeconf"]).options.uacomment).toEqual(["main"]);
    expect(() => read("includeconf=none.conf")).toThrow("Failed to include configuration file none.conf");
    expect(() => read("", "-includeconf=a")).toThrow('cannot be used from commandline; -includeconf="a"');
  });

  it("may have the network as a prefix, as in regtest.port", () => {
    expect(read("regtest.port=5\ntest.port=6").options.port).toBe(5);
  });

  it("yield a note if they are outside the section they need, or have no effect", () => {
    const { options, notes } = read("port=5\ndbcache=4\n");
    expect(options.port).toBeUndefined();
    expect(notes).toEqual([
      "Config setting for -port only applied on regtest network when in [regtest] section.",
      "-dbcache has no effect: it manages its memory, threads and database itself",
    ]);
  });

  it("set the wallets' address types, RBF, fee rate and gap limit", () => {
    const { options } = read("", "-addresstype=legacy", "-changetype=bech32m", "-walletrbf=0", "-wallet=w");
    expect(tuningOf(options)).toMatchObject({
      walletDefaults: { addressType: "legacy", changeType: "bech32m", replaceable: false },
      loadedWallets: ["w"],
    });
    const more = read("", "-paytxfee=0.0002", "-avoidpartialspends", "-keypool=0").options;
    expect(tuningOf(more).walletDefaults).toMatchObject({ defaultFeeRate: 20, avoidPartialSpends: true, gapLimit: 1 });
    expect(() => tuningOf(read("", "-addresstype=p2pk").options)).toThrow("Unknown address type 'p2pk'");
  });

  it("set the wallets' fee limits, and refuse invalid ones with Bitcoin Core's messages", () => {
    const defaults = (...words: string[]) => tuningOf(read("", ...words).options).walletDefaults;
    const fees = ["-fallbackfee=0", "-mintxfee=0.00002", "-maxtxfee=0.5", "-maxapsfee=-1", "-txconfirmtarget=3"];
    expect(defaults(...fees, "-spendzeroconfchange=0", "-walletrejectlongchains=0")).toMatchObject({
      ...{ fallbackFeeRate: 0, lowestFeeRate: 2, highestFee: 50_000_000, maxApsFee: -1 },
      ...{ confirmationTarget: 3, spendsUnconfirmedChange: false, rejectsLongChains: false },
    });
    expect(() => defaults("-paytxfee=0.00000999")).toThrow(
      "Invalid amount for -paytxfee=<amount>: '0.00000999' (must be at least 0.00001000 BTC/kvB)",
    );
    expect(() => defaults("-paytxfee=0.0001", "-minrelaytxfee=0.0002")).toThrow("must be at least 0.00020000 BTC/kvB");
    expect(() => defaults("-maxtxfee=0.000009")).toThrow("to prevent stuck transactions");
    expect(defaults("-paytxfee=0.000001", "-disablewallet")).toBeDefined();
  });

  it("warn of a very high -paytxfee", () => {
    expect(highFees(read("", "-paytxfee=0.01", "-maxapsfee=0.0001").options)).toEqual([]);
    expect(highFees(read("", "-paytxfee=0.01000001").options)).toEqual([
      "-paytxfee is set very high! This is the transaction fee you will pay if you send a transaction.",
    ]);
  });

  it("are negated by the prefix `no`, and repeated ones are collected in lists", () => {
    const { options } = read("[regtest]\nconnect=a\nconnect=b", "-nolisten", "-whitelist=1.2.3.4", "-whitelist=::1");
    expect(options).toMatchObject({ listen: false, connect: ["a", "b"], whitelist: ["1.2.3.4", "::1"] });
    expect(read("[regtest]\nconnect=a", "-noconnect").options.connect).toEqual([]);
    expect(read("", "-nolisten=0").options.listen).toBe(true);
  });

  it.each([
    ["-rest", true],
    ["-rest=1", true],
    ["-rest=2x", true],
    ["-rest=0", false],
    ["-rest=false", false],
    ["-rest=true", true],
    ["-norest=false", true],
  ])("read the flag %s as %s", (argument, expected) => {
    expect(read("", argument).options.rest).toBe(expected);
  });

  it.each([
    ["proxy=127.0.0.1:9050", "-proxy is not supported"],
    ["maxmempool=much", "-maxmempool=much: expected a whole number"],
    ["minrelaytxfee=1e3", "Invalid amount for -minrelaytxfee=<amount>: '1e3'"],
    ["-port=5", "parse error on line 1: -port=5"],
    ["listen", "parse error on line 1: listen"],
    ["rpcpassword=a#b", "using # in rpcpassword"],
  ])("refuse the line %s of bitcoin.conf, and say why", (line, message) => {
    expect(() => read(line)).toThrow(message);
  });

  it("accept the negation of an unsupported option, such as -noproxy", () => {
    expect(() => read("", "-noproxy")).not.toThrow();
  });

  it("require -datadir and -regtest, and refuse positional arguments", () => {
    expect(() => readOptions(["-regtest"])).toThrow("-datadir is missing");
    expect(() => readOptions([`-datadir=${folder()}`])).toThrow("-regtest");
    expect(() => readOptions(["regtest"])).toThrow("unexpected token 'regtest'");
  });
});

describe("translating bitcoind's options to the node's settings", () => {
  it("maps -bind, -rpcport, -addnode, -connect and -maxconnections", () => {
    const { options } = read(
      "",
      "-bind=127.0.0.1:5",
      "-rpcport=6",
      "-addnode=10.0.0.1",
      "-connect=10.0.0.2:7",
      "-maxconnections=19",
    );
    expect(settingsOf(options)).toMatchObject({
      network: "regtest",
      nodeAddr: "127.0.0.1:5",
      rpcHost: "127.0.0.1",
      rpcPort: 6,
      nodeConnectNodes: "10.0.0.2:7,10.0.0.1:18444",
      maxInboundPeers: 8,
    });
  });

  it("maps -whitebind to a listening address and permissions for its inbound peers", () => {
    const { options } = read("", "-whitebind=noban@127.0.0.1:5", "-whitelist=10.0.0.1");
    expect(settingsOf(options).nodeAddr).toBe("127.0.0.1:5");
    const permissions = tuningOf(options).peers?.permissions;
    expect([...permissions!("1.2.3.4", true)]).toEqual(["noban", "download"]);
    expect([...permissions!("1.2.3.4", false)]).toEqual([]);
    const fallback = tuningOf(read("", "-whitebind=127.0.0.1:5").options).peers?.permissions;
    expect([...fallback!("1.2.3.4", true)]).toEqual(["noban", "mempool", "download", "relay"]);
    const wrong = (...argv: string[]) => expect(() => settingsOf(read("", ...argv).options));
    wrong("-whitebind=noban@127.0.0.1/10").toThrow("Cannot resolve -whitebind address");
    wrong("-whitebind=noban@127.0.0.1", "-listen=0").toThrow("together with -listen=0");
  });

  it("applies -rpcbind only together with -rpcallowip", () => {
    expect(settingsOf(read("", "-rpcbind=0.0.0.0").options).rpcHost).toBe("127.0.0.1");
    const { options } = read("", "-rpcbind=0.0.0.0", "-rpcallowip=10.0.0.0/8");
    expect(settingsOf(options).rpcHost).toBe("0.0.0.0");
    expect(tuningOf(options).rpcClients).toEqual(["10.0.0.0/8"]);
  });

  it("maps the mempool's policy to satoshis and bytes", () => {
    const { options } = read("", "-minrelaytxfee=0.00002", "-maxmempool=5", "-acceptnonstdtxn", "-limitancestorsize=7");
    expect(tuningOf(options).policy).toEqual({
      minRelayFeeRate: 2000,
      maxSizeBytes: 5_000_000,
      requireStandard: false,
      maxAncestorVbytes: 7000,
    });
  });

  it("refuses a -maxmempool below 5 MB", () => {
    expect(() => tuningOf(read("", "-maxmempool=4").options)).toThrow("-maxmempool must be at least 5 MB");
  });

  it("maps -keypool to the gap limit, and refuses more than 100,000", () => {
    const gapLimit = (...words) => tuningOf(read("", ...words).options).walletDefaults.gapLimit;
    expect([gapLimit(), gapLimit("-keypool=0"), gapLimit("-keypool=5000")]).toEqual([undefined, 1, 5000]);
    expect(() => gapLimit("-keypool=100001")).toThrow("-keypool can be at most 100000 here");
  });

  it("maps -networkactive to whether peer networking is on at the start", () => {
    expect(tuningOf(read("").options).peers).toMatchObject({ isActive: true });
    expect(tuningOf(read("networkactive=0").options).peers).toMatchObject({ isActive: false });
  });

  it("maps -testactivationheight to the activation heights of soft forks", () => {
    const { options } = read("", "-testactivationheight=segwit@120", "-testactivationheight=csv@5");
    expect(tuningOf(options).softForks).toEqual({ segwit: 120, csv: 5 });
    expect(() => tuningOf(read("", "-testactivationheight=tap@1").options)).toThrow("Invalid format or name (tap@1)");
  });
});

import { describe, expect, it } from "vitest";
import { keptStates } from "../../src/node/settings.ts";
import { variableOf } from "../../src/toml/environment.ts";
import { allSpecs, FILE_NAMES, FILES, type FileName } from "../../src/toml/keys.ts";
import { flatKeys } from "../../src/toml/parse.ts";
import { settingsOf } from "../../src/toml/read.ts";
import { fileText, tomlOf } from "../../src/toml/write.ts";

const read = (texts: Partial<Record<FileName, string>>, env = {}) =>
  settingsOf(new Map(Object.entries(texts) as [FileName, string][]), env);

describe("the table of settings", () => {
  it("has every key in one file only, and a distinct environment variable for each used key", () => {
    const keys = FILE_NAMES.flatMap((name) => Object.keys(FILES[name]));
    expect(new Set(keys).size).toBe(keys.length);
    const used = [...allSpecs()].filter(([, row]) => row.isUsed).map(([key]) => variableOf(key));
    const unused = [...allSpecs()].filter(([, row]) => !row.isUsed).map(([key]) => variableOf(key));
    expect(new Set(used).size).toBe(used.length);
    expect(used.filter((name) => unused.includes(name))).toEqual([]);
  });

  it("has defaults that its own rules accept", () => {
    const wrong = [...allSpecs()].filter(([, row]) => row.read(row.default) === undefined).map(([key]) => key);
    expect(wrong).toEqual([]);
  });
});

describe("settings", () => {
  it("keep as many states as `pruning` says, and refuse a misspelt value", () => {
    const kept = (text) => keptStates(read({ "app.toml": text }).settings);
    const texts = ["", 'pruning = "nothing"', 'pruning = "custom"\npruning-keep-recent = "362880"'];
    expect(texts.map(kept)).toEqual([128, Number.POSITIVE_INFINITY, 362_880]);
    expect(() => kept('pruning = "noting"')).toThrow("must be one of default, nothing, everything, custom");
  });

  it("are the defaults without any file", () => {
    const { settings, warnings } = read({});
    expect(settings["json-rpc.gas-cap"]).toBe(25_000_000);
    expect(settings["json-rpc.http-idle-timeout"]).toBe(120_000);
    expect(settings["json-rpc.api"]).toEqual(["eth", "net", "web3"]);
    expect(warnings).toEqual([]);
  });

  it("read the files that mezod init writes, without a warning", () => {
    const files = Object.fromEntries(FILE_NAMES.map((name) => [name, fileText(name)]));
    expect(read(files)).toEqual(read({}));
  });

  it("accept numbers, booleans and lists in each spelling that mezod's own files have", () => {
    const { settings } = read({
      "app.toml": '[json-rpc]\napi = ["eth", "debug"]\ntxfee-cap = 0.5\nevm-timeout = "1m2.5s"\n',
      "config.toml": 'moniker = "a"\n[statesync]\nchunk_fetchers = "7"\n',
    });
    expect(settings["json-rpc.api"]).toEqual(["eth", "debug"]);
    expect(settings["json-rpc.txfee-cap"]).toBe(0.5);
    expect(settings["json-rpc.evm-timeout"]).toBe(62_500);
    expect(settings["statesync.chunk_fetchers"]).toBe(7);
  });

  it("warn once about changed keys that have no effect", () => {
    const text =
      'iavl-cache-size = 5\n[api]\nenable = true\nswagger = false\n[telemetry]\nglobal-labels = [["a", "b"]]\n';
    expect(read({ "app.toml": text }).warnings).toEqual(["without effect here: iavl-cache-size, api.enable"]);
  });

  it("report all unknown keys and wrong values at once, and suggest the most similar key", () => {
    const text =
      'moniker = "a"\n[json-rpc]\ngas-capp = 1\nfilter-cap = "many"\nevm-timeout = "5 apples"\n[zzz]\nqqq = 1\n';
    expect(() => read({ "app.toml": text })).toThrow(
      [
        "The settings can't be used:",
        "app.toml: moniker belongs in config.toml",
        "app.toml: unknown key json-rpc.gas-capp (did you mean json-rpc.gas-cap?)",
        "app.toml: unknown key zzz.qqq",
        'json-rpc.evm-timeout must be a duration such as "500ms", "5s" or "2m0s", and is "5 apples"',
        'json-rpc.filter-cap must be a whole number, and is "many"',
      ].join("\n  "),
    );
  });

  it("refuse a word that is not a boolean, even one that names a property of Object", () => {
    const text = '[json-rpc]\nallow-unprotected-txs = "constructor"\n';
    expect(() => read({ "app.toml": text })).toThrow('must be true or false, and is "constructor"');
  });

  it("say which file is not TOML", () => {
    expect(() => read({ "client.toml": "chain-id = \n" })).toThrow(/^client.toml is not valid TOML: /);
    expect(() => read({ "client.toml": `a = ${"[".repeat(5000)}` })).toThrow(/^client.toml is not valid TOML: /);
  });

  it("prefer environment variables to files, refuse their invalid values, and warn of unknown ones", () => {
    const env = {
      MEZOD_JSON_RPC_API: "eth,txpool",
      MEZOD_P2P_PERSISTENT_PEERS: "a@b:1,c@d:2",
      MEZOD_TX_INDEX_PSQL_CONN: "x",
      MEZOD_JSON_RPC_GAS_CAPP: "1",
      MEZOD_HOME: "/x",
      MEZOD_TESTNET_ETHEREUM: "x",
      MEZOD_ETHEREUM_NODE_ADDRESS: "x",
      MEZOD_MONIKER: "",
      OTHER: "1",
    };
    const { settings, warnings } = read({ "config.toml": 'moniker = "file"', "app.toml": 'json-rpc.api = "net"' }, env);
    expect(settings["json-rpc.api"]).toEqual(["eth", "txpool"]);
    expect(settings["p2p.persistent_peers"]).toEqual(["a@b:1", "c@d:2"]);
    expect(settings.moniker).toBe("file");
    expect(warnings).toEqual(["MEZOD_JSON_RPC_GAS_CAPP stands for no key (did you mean MEZOD_JSON_RPC_GAS_CAP?)"]);
    expect(() => read({}, { MEZOD_P2P_SEED_MODE: "perhaps" })).toThrow("MEZOD_P2P_SEED_MODE must be true or false");
  });
});

it.each([
  ["a = 2026-01-02", "2026-01-02"],
  ["[[a]]\nb = 1", '[{ "b" = 1 }]'],
])("%j, a kind of value that no setting has, is printed as %s", (text, printed) => {
  expect(tomlOf(flatKeys(text, "other.toml").get("a"))).toBe(printed);
});

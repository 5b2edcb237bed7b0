import { execFile } from "node:child_process";
import { existsSync } from "node:fs";
import { mkdir, readdir, readFile, stat, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { PassThrough } from "node:stream";
import { fileURLToPath } from "node:url";
import { promisify } from "node:util";
import { program, tempDir } from "@coracle/testing";
import { lockFolder } from "@coracle/wal";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { homeAt } from "../../src/home.ts";
import { restoreCopy, writeCopy } from "../../src/node/copies.ts";
import { resetNode } from "../../src/node/reset.ts";
import { runMezod } from "./run.ts";

const here = (path) => fileURLToPath(new URL(`../../${path}`, import.meta.url));
const run = promisify(execFile);
const kubectl = program("kubectl");
const dir = tempDir(beforeAll, afterAll);

beforeAll(async () => {
  // Run the program itself, because it is what makes its files private.
  await run(process.execPath, [
    here("bin/mezod.js"),
    "testnet",
    "init-files",
    "--v",
    "2",
    "--output-dir",
    join(dir, "net"),
  ]);
});

describe("mezod testnet init-files", () => {
  it("makes a valid genesis, and owner-only home folders for validators and a faucet", async () => {
    const names = await readdir(join(dir, "net"));
    expect(names.sort()).toEqual(["genesis.json", "mezo-faucet", "mezo-node-0", "mezo-node-1", "seeds.txt"]);
    for (const name of names) expect((await stat(join(dir, "net", name))).mode & 0o077).toBe(0);
    expect(await runMezod(["genesis", "validate", join(dir, "net", "genesis.json")])).toContain("is valid");
  });

  it("shares the same settings among all validators, with their peers in them", async () => {
    const config = (name) => readFile(join(dir, "net", name, "config", "config.toml"), "utf8");
    expect(await config("mezo-node-0")).toBe(await config("mezo-node-1"));
    const seeds = (await readFile(join(dir, "net", "seeds.txt"), "utf8")).trim().split("\n");
    expect(seeds).toEqual([
      expect.stringMatching(/^[0-9a-f]{40}@mezo-node-0:26656$/),
      expect.stringMatching(/^[0-9a-f]{40}@mezo-node-1:26656$/),
    ]);
    expect(await config("mezo-node-0")).toContain(`persistent_peers = "${seeds.join(",")}"`);
  });

  it("never overwrites existing files", async () => {
    const key = join(dir, "net", "mezo-node-0", "config", "priv_validator_key.json");
    const before = await readFile(key, "utf8");
    const again = runMezod(["testnet", "init-files", "--output-dir", join(dir, "net")]);
    await expect(again).rejects.toThrow("was not changed");
    expect(await readFile(key, "utf8")).toBe(before);
    expect(await readdir(dir)).toEqual(["net"]);
  });

  it.skipIf(!kubectl)("creates the files that the keystore script puts into a Secret", async () => {
    const env = { ...process.env, MEZO_TESTNET_DIR: join(dir, "net"), KUBECONFIG: "/dev/null" };
    const args = ["0", "--dry-run=client", "-o", "json"];
    const { stdout } = await run(here("scripts/generate-mezo-node-keystore.sh"), args, { env });
    const { metadata, data } = JSON.parse(stdout);
    expect(metadata.name).toBe("mezo-node-0-keystore");
    expect(Object.keys(data).sort()).toEqual([
      expect.stringMatching(/^[0-9a-f]{40}\.address$/),
      "keyhash",
      "keyring_password.txt",
      "mezo-node-0-key.info",
      "mnemonic.txt",
      "node_key.json",
      "priv_validator_key.json",
    ]);
  });
});

describe("a genesis made by hand", () => {
  it("becomes valid through mezod init and the mezod genesis commands", async () => {
    const home = join(dir, "home");
    const password = "correct horse";
    const step = (args, answers) => runMezod([...args, "--home", home], answers);
    await step(["init", "alice", "--chain-id", "mezo_7-1"]);
    const { address, mnemonic } = JSON.parse(
      await step(["keys", "add", "alice-key", "--output", "json"], [password, password]),
    );
    expect(mnemonic.split(" ")).toHaveLength(24);
    const added = await step(["genesis", "add-account", "alice-key", "5abtc"], [password]);
    expect(added).toBe(`${address} begins with 5abtc`);
    await step(["genesis", "genval", address, "--ip", "alice.example"]);
    await expect(step(["genesis", "validate"])).rejects.toThrow("There are no validators");
    expect(await step(["genesis", "collect-genvals"])).toBe("The genesis has 1 validators.");
    expect(await step(["genesis", "validate"])).toContain("is valid");
    const peers = await step(["toml", "get", join(home, "config", "config.toml"), "-v", "p2p.persistent_peers"]);
    expect(peers).toMatch(/^"[0-9a-f]{40}@alice.example:26656"$/);
    await expect(step(["init", "alice"])).rejects.toThrow("Nothing was changed");
    // Trying a password is slow on purpose.
  }, 60_000);

  it.each(["mezo1", "0xa"])(
    "takes %s for a key's name, and a clipped address for a mistake",
    async (name) => {
      const password = "correct horse";
      const step = (args, answers) => runMezod([...args, "--home", join(dir, name)], answers);
      await step(["init", "alice", "--chain-id", "mezo_7-1"]);
      const { address } = JSON.parse(await step(["keys", "add", name, "--output", "json"], [password, password]));
      expect(await step(["genesis", "add-account", name, "5abtc"], [password])).toBe(`${address} begins with 5abtc`);
      await expect(step(["genesis", "add-account", address.slice(0, -1), "5abtc"])).rejects.toThrow(
        "copied completely",
      );
    },
    60_000,
  );

  it("asks for no password where there is no keyring, and makes none", async () => {
    const home = join(dir, "nowhere");
    await expect(runMezod(["keys", "list", "--home", home])).rejects.toThrow("There is no keyring");
    expect(existsSync(home)).toBe(false);
  });
});

describe("mezod toml", () => {
  it("changes a value, keeps comments, and reports invalid changes", async () => {
    const file = join(dir, "app.toml");
    await writeFile(file, '[json-rpc] # mine\napi = "eth"\n', { mode: 0o640 });
    await runMezod(["toml", "set", file, "-v", "json-rpc.api=eth,debug", "-v", "json-rpc.gas-cap=7"]);
    expect(await readFile(file, "utf8")).toBe('[json-rpc] # mine\napi = "eth,debug"\ngas-cap = 7\n');
    expect((await stat(file)).mode & 0o777).toBe(0o640);
    expect(await runMezod(["toml", "get", file, "-a"])).toBe('json-rpc.api = "eth,debug"\njson-rpc.gas-cap = 7');
    const wrong = { "gas-cap=7": "did you mean json-rpc.gas-cap?", "json-rpc.gas-cap=x": "must be a whole number" };
    const home = join(dir, "net", "mezo-node-0");
    expect(await runMezod(["toml", "check", "--home", home])).toBe(`The settings in ${home} can be used.`);
    for (const [value, message] of Object.entries(wrong)) {
      await expect(runMezod(["toml", "set", file, "-v", value])).rejects.toThrow(message);
    }
  });
});

describe("mezod config", () => {
  it("changes the node's own files, and creates a missing one", async () => {
    const config = (...args) => runMezod(["config", ...args, "--home", join(dir, "new")]);
    await config("set", "client", "chain-id", "mezo_9-1");
    expect(await config("get", "client", "chain-id")).toBe('"mezo_9-1"');
    await expect(config("set", "app", "chain-id", "x")).rejects.toThrow(
      "chain-id belongs in client.toml, not in app.toml",
    );
    await expect(config("set", "other", "chain-id", "x")).rejects.toThrow("name app, client or config");
  });
});

it("init, genesis, export, backup and restore use the paths in config.toml", async () => {
  const home = homeAt(join(dir, "moved"));
  const step = (...args) => runMezod([...args, "--home", home.dir]);
  for (const key of ["db_dir", "genesis_file", "node_key_file", "priv_validator_key_file"])
    await step("config", "set", "config", key, `other/${key}`);
  const account = `0x${"11".repeat(20)}`;
  await step("init", "alice");
  await step("genesis", "add-account", account, "5abtc");
  await step("genesis", "genval", account);
  await step("genesis", "collect-genvals");
  expect(await step("genesis", "validate")).toBe(`${join(home.dir, "other/genesis_file")} is valid.`);
  expect(JSON.parse(await step("export")).chain_id).toBe("mezo_31611-2");
  const copy = new PassThrough({ highWaterMark: 1 << 24 });
  const newest = await writeCopy(home, copy);
  copy.end();
  // A running node holds this lock.
  const unlock = await lockFolder(join(home.dir, "data"));
  await expect(restoreCopy(home, copy).finally(unlock)).rejects.toThrow("is in use");
  expect(await restoreCopy(home, copy)).toMatchObject(newest);
  expect([home.genesis, home.nodeKey, home.validatorKey, join(home.dir, "data/evm")].filter(existsSync)).toEqual([]);
}, 60_000);

it.each([
  ["--bech", "cons", "--bech must be acc or val."],
  ["--output", "jsno", "--output must be text or json."],
])("mezod keys show refuses %s %s", async (flag, value, message) => {
  await expect(runMezod(["keys", "show", "a", flag, value, "--home", join(dir, "nowhere")])).rejects.toThrow(message);
});

it("a reset keeps a sign state and keys that are inside the data folder", async () => {
  const data = join(dir, "nested");
  const files = { signState: join(data, "sub", "state.json"), validatorKey: join(data, "key.json") };
  await mkdir(join(data, "sub", "blocks"), { recursive: true });
  for (const path of Object.values(files)) await writeFile(path, '{"height":"41"}');
  expect(await resetNode({ data, ...files })).toBe(41);
  expect((await readdir(data, { recursive: true })).sort()).toEqual(["key.json", "sub", "sub/state.json"]);
});

it("init --recover refuses a phrase that is not that of the existing validator key", async () => {
  const recoverAs = async (name) =>
    runMezod(
      ["init", "a", "--recover", "--overwrite", "--home", join(dir, "recovered")],
      [(await readFile(join(dir, "net", name, "mnemonic.txt"), "utf8")).trim()],
    );
  await recoverAs("mezo-node-0");
  await expect(recoverAs("mezo-node-1")).rejects.toMatchObject({ code: "exists" });
  expect(await recoverAs("mezo-node-0")).toContain("is ready");
});

it("testnet config-maps finds the settings of validators with another prefix", async () => {
  const net = join(dir, "prefixed");
  await runMezod(["testnet", "init-files", "--v", "1", "--node-dir-prefix", "val", "--output-dir", net]);
  await runMezod(["testnet", "config-maps", net, "--output-dir", net]);
  expect(await readFile(join(net, "mezo-node-config.yaml"), "utf8")).toContain("@val0:26656");
});

it("the genesis commands refuse an address with two balances", async () => {
  const home = homeAt(join(dir, "twice"));
  const mezod = (...args) => runMezod([...args, "--home", home.dir]);
  await mezod("init", "a");
  const genesis = JSON.parse(await readFile(join(dir, "net", "genesis.json"), "utf8"));
  const { balances } = genesis.app_state.bank;
  balances[1].address = balances[0].address;
  await writeFile(home.genesis, JSON.stringify(genesis));
  await expect(mezod("genesis", "validate")).rejects.toThrow("is there twice");
  await expect(mezod("genesis", "add-account", `0x${"1".repeat(40)}`, "1abtc")).rejects.toThrow("is there twice");
});

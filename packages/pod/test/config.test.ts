import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeAll, expect, expectTypeOf, test } from "vitest";
import { describeConfig } from "../src/config/describe.ts";
import { loadConfig } from "../src/config/load.ts";
import { setting } from "../src/config/settings.ts";

let dir: string;
beforeAll(() => {
  dir = mkdtempSync(join(tmpdir(), "config-"));
});
afterAll(() => rmSync(dir, { recursive: true }));

const file = (name: string, content: unknown): string => {
  const path = join(dir, name);
  writeFileSync(path, typeof content === "string" ? content : JSON.stringify(content));
  return path;
};

const spec = {
  port: setting.integer({ help: "client port", default: 5555, min: 1, max: 65_535 }),
  dataDir: setting.string({ help: "folder", required: true }),
  mode: setting.oneOf({ help: "replication", values: ["async", "sync"], default: "async", env: "REPLICATION_MODE" }),
  verbose: setting.boolean({ help: "more", default: false }),
  drainMs: setting.durationMs({ help: "drain", default: 250 }),
  peers: setting.list({ help: "peers" }),
  password: setting.secret({ help: "AUTH password" }),
};
const load = (argv: string[] = [], env: Record<string, string> = {}, path?: string) =>
  loadConfig(spec, { argv, env, ...(path !== undefined && { file: path }) });

test("flags win over environment, environment over file, file over defaults", () => {
  const path = file("a.json", { port: 1, dataDir: "/file", mode: "sync", peers: ["a", "b"] });
  const config = load(["--port", "3"], { PORT: "2", DATA_DIR: "/env", DRAIN_MS: "2s" }, path);
  expect(config).toEqual({
    port: 3,
    dataDir: "/env",
    mode: "sync",
    verbose: false,
    drainMs: 2000,
    peers: ["a", "b"],
    password: undefined,
  });
  expectTypeOf(config.mode).toEqualTypeOf<"async" | "sync">();
  expectTypeOf(config.peers).toEqualTypeOf<readonly string[] | undefined>();
});

test.each([
  [["--data-dir=x", "--verbose"], { verbose: true }],
  [["--data-dir=x", "--verbose", "--no-verbose"], { verbose: false }],
  [["--data-dir", "x=y"], { dataDir: "x=y" }],
])("parses the setting in %j", (argv, expected) => expect(load(argv)).toMatchObject(expected));

test("a negated flag with a value is refused, and so is the key `constructor` in a file", () => {
  expect(() => load(["--data-dir=x", "--no-verbose=true"])).toThrow("--no-verbose takes no value");
  expect(() => load(["--data-dir=x"], {}, file("e.json", { constructor: 1 }))).toThrow("unknown key constructor");
});

test("a duration too long for a timer is refused", () => {
  const timed = { timeout: setting.durationMs({ help: "timeout", default: 1000, isTimer: true }) };
  expect(loadConfig(timed, { argv: ["--timeout=596h"], env: {} }).timeout).toBe(596 * 3_600_000);
  expect(() => loadConfig(timed, { argv: ["--timeout=597h"], env: {} })).toThrow(/of at most 596h, got "597h"/);
});

test("a secret comes from the environment or a file, never from a flag or the config file", () => {
  const secret = file("secret", "hunter2\n");
  expect(load(["--data-dir=x"], { PASSWORD: "p" }).password).toBe("p");
  expect(load(["--data-dir=x"], { PASSWORD_FILE: secret }).password).toBe("hunter2");
  expect(() => load(["--data-dir=x", "--password", "p"])).toThrow(/unknown flag --password/);
  expect(() => load([], {}, file("b.json", { dataDir: "x", password: "p" }))).toThrow(/PASSWORD_FILE/);
});

test("all invalid settings are reported at once, with the closest valid name", () => {
  const path = file("c.json", { prot: 1 });
  let message = "";
  try {
    load(["--data-dri", "--port"], { REPLICATION_MODE: "maybe", DRAIN_MS: "5" }, path);
  } catch (error) {
    message = (error as Error).message;
  }
  expect(message.split("\n")).toEqual([
    "unknown flag --data-dri; did you mean --data-dir?",
    "--port: a value is missing",
    `${path}: unknown key prot; did you mean port?`,
    "DATA_DIR: not set (folder)",
    'REPLICATION_MODE: expected async | sync, got "maybe"',
    'DRAIN_MS: expected a duration such as 250ms, 10s or 5m, got "5"',
  ]);
});

test.each([
  ["65536", /from 1 to 65535/],
  ["1.5", /whole number/],
  ["", undefined],
])("the port setting %j is validated", (port, message) => {
  const read = () => load(["--data-dir=x"], { PORT: port }).port;
  if (message) expect(read).toThrow(message);
  else expect(read()).toBe(5555);
});

test("a missing or malformed config file gives a clear error", () => {
  expect(() => load([], {}, join(dir, "absent.json"))).toThrow(/absent\.json/);
  expect(() => load(["--config", file("d.json", "[]"), "--data-dir=x"])).toThrow(/expected a JSON object/);
});

test("help lists flags, variables and defaults, and no flag for a secret", () => {
  const help = describeConfig(spec);
  expect(help).toContain("--port <integer>       PORT ");
  expect(help).toContain("client port (default 5555)");
  expect(help).toContain("PASSWORD or PASSWORD_FILE");
  expect(help).not.toContain("--password");
});

test("the variable that Kubernetes sets for a Service is not taken for a setting of the same name", () => {
  const ports = { busPort: setting.integer({ help: "bus", default: 5557, min: 0, max: 65_535 }) };
  const busPort = (BUS_PORT) => loadConfig(ports, { argv: [], env: { BUS_PORT } }).busPort;
  expect([busPort("tcp://10.96.0.7:4222"), busPort("6000")]).toEqual([5557, 6000]);
  expect(() => busPort("tcp")).toThrow(/BUS_PORT/);
});

test("a custom setting has its own parser, and the help shows its placeholder", () => {
  const link = { url: setting.custom({ help: "peer", placeholder: "<url>", parse: (text) => new URL(text).host }) };
  expect(loadConfig(link, { argv: ["--url", "http://a:1/"], env: {} })).toEqual({ url: "a:1" });
  expect(() => loadConfig(link, { argv: [], env: { URL: "a" } })).toThrow("URL: Invalid URL");
  expect(describeConfig(link)).toContain("--url <url>");
});

test.each(["2", "constructor"])("%j is refused as the value of a boolean setting", (text) => {
  expect(() => setting.boolean({ help: "more" }).parse(text)).toThrow("expected true or false");
});

test("a count of milliseconds or seconds takes a unit, and other numbers don't", () => {
  const counted = setting.integer({ help: "a count", default: 1, min: 1, max: 3600 });
  const counts = { electionMs: counted, ttlSeconds: counted, size: counted };
  const read = (...argv: string[]) => loadConfig(counts, { argv, env: { TTL_SECONDS: "2m" } });
  expect(read("--election-ms", "1.5s")).toMatchObject({ electionMs: 1500, ttlSeconds: 120 });
  expect(read("--election-ms", "30", "--ttl-seconds", "30")).toMatchObject({ electionMs: 30, ttlSeconds: 30 });
  expect(() => read("--ttl-seconds", "2h")).toThrow("from 1 to 3600");
  expect(() => read("--ttl-seconds", "1500ms")).toThrow("a whole number");
  expect(() => read("--size", "2m")).toThrow("a whole number");
});

import { spawnSync } from "node:child_process";
import { fileURLToPath } from "node:url";
import { expect, it } from "vitest";
import { tempDir } from "./temp-dir.ts";

const main = fileURLToPath(new URL("../dist/system-command/main.js", import.meta.url));
const RESOLVER = `data:text/javascript,import dns from "node:dns";
  dns.lookup = (host, _, done) => { console.log("looked up"); process.nextTick(done, new Error(host)); };`;

it.each(["kvstore read a", "whitewater get a", "mezo status"])(
  "without a cluster, %s says only that, and looks up no name",
  (line) => {
    const { status, stdout, stderr } = spawnSync(process.execPath, ["--import", RESOLVER, main, ...line.split(" ")], {
      env: { CORACLE_HOME: tempDir() },
      encoding: "utf8",
    });
    expect({ status, stdout, stderr }).toEqual({
      status: 3,
      stdout: "",
      stderr: "No cluster runs here. Start one: coracle cluster start (or: coracle up kvstore).\n",
    });
  },
);

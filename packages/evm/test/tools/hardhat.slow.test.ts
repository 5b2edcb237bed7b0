/** Runs the tests of a Hardhat 3 project on the development chain. */
import { execFile } from "node:child_process";
import { symlink } from "node:fs/promises";
import { createRequire } from "node:module";
import { dirname, join } from "node:path";
import { promisify } from "node:util";
import { program } from "@coracle/testing";
import { expect, it } from "vitest";
import { copyProject, startChain } from "./chain.ts";

const require = createRequire(import.meta.url);
const hardhat = program("hardhat");

it.runIf(hardhat)(
  "Hardhat deploys, reverts to snapshots, moves time and impersonates",
  async () => {
    const [chain, project] = await Promise.all([startChain(), copyProject()]);
    try {
      // Hardhat only runs if it is one of the project's packages.
      await symlink(dirname(dirname(hardhat!)), join(project.dir, "node_modules"));
      const solc = {
        SOLC_PATH: require.resolve("solc/soljson.js"),
        SOLC_VERSION: require("solc/package.json").version,
      };
      const env = { ...process.env, ...solc, CI: "true", RPC_URL: chain.url };
      const { stdout } = await promisify(execFile)(hardhat!, ["test", "nodejs", "--network", "coracle"], {
        cwd: project.dir,
        env,
      });
      expect(stdout).toContain("4 passing");
    } finally {
      await Promise.all([chain.stop(), project.remove()]);
    }
  },
  60_000,
);

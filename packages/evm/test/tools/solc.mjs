#!/usr/bin/env node
// npm's Solidity compiler with as much of the native one's command line as Foundry uses.
import { readFileSync } from "node:fs";
import { createRequire } from "node:module";

const require = createRequire(import.meta.url);
if (process.argv.includes("--version")) process.stdout.write(`Version: ${require("solc/package.json").version}\n`);
else process.stdout.write(require("solc").compile(readFileSync(0, "utf8")));

// Formats assembly/ as the rest of the project is formatted. Biome can't parse AssemblyScript's decorators on
// functions, so it is given copies in which they are comments.
//
// node packages/evm/scripts/format-assembly.mjs [--check]: with --check, only names the files that would change.
import { execFileSync } from "node:child_process";
import { mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { fileURLToPath } from "node:url";

const root = fileURLToPath(new URL("../../..", import.meta.url));
const assembly = join(root, "packages/evm/assembly");
const names = readdirSync(assembly).filter((name) => name.endsWith(".ts"));
const read = (folder, name) => readFileSync(join(folder, name), "utf8");

const copies = mkdtempSync(join(tmpdir(), "coracle-assembly-"));
try {
  const { formatter, javascript } = JSON.parse(read(root, "biome.json"));
  writeFileSync(join(copies, "biome.json"), JSON.stringify({ formatter, javascript }));
  for (const name of names) writeFileSync(join(copies, name), read(assembly, name).replace(/^( *)@/gm, "$1//@"));
  const biome = join(root, "node_modules/@biomejs/biome/bin/biome");
  execFileSync(process.execPath, [biome, "format", "--write", ...names], { cwd: copies });
  for (const name of names) {
    const formatted = read(copies, name).replace(/^( *)\/\/@/gm, "$1@");
    if (formatted === read(assembly, name)) continue;
    console.log(`packages/evm/assembly/${name}`);
    if (process.argv.includes("--check")) process.exitCode = 1;
    else writeFileSync(join(assembly, name), formatted);
  }
} finally {
  rmSync(copies, { recursive: true });
}

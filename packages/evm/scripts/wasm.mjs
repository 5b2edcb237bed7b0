// Compiles the AssemblyScript modules into dist/. One process makes all, since loading the compiler costs more than
// most of them.
import { join } from "node:path";
import { setFlagsFromString } from "node:v8";

// The optimizer, Binaryen, is itself WebAssembly. Optimizing that too would double the CPU time of so short a run.
setFlagsFromString("--liftoff-only");
const asc = await import("assemblyscript/asc");

const home = join(import.meta.dirname, "..");
const modules = { index: "core", blake2f: "blake2f", list: "list", nodes: "nodes", power: "power" };
for (const [source, name] of Object.entries(modules)) {
  const options = ["--config", "assembly/asconfig.json", "--outFile", `dist/${name}.wasm`, "--baseDir", home];
  const { error } = await asc.main([`assembly/${source}.ts`, ...options], { stderr: process.stderr });
  if (error) process.exit(1);
}

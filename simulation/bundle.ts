/** Bundles all the programs. What they import from outside, and `process` and `console`, are left to the simulation. */
import { isBuiltin } from "node:module";
import { join, relative } from "node:path";
import { rolldown } from "rolldown";
import { type Bundle, cached } from "./bundle-cache.ts";
import { applyEdits, type Edit, MUTANTS } from "./mutants.ts";
import { shareCode } from "./shared-code.ts";

/** Where the programs see the checkout, so that a trace is the same on every machine. */
export const CHECKOUT = "/coracle";
export const SHARED_LIBRARIES = [
  "yaml",
  "age-encryption",
  "@noble/curves/ed25519.js",
  "@scure/base",
  "@node-rs/crc32",
  "croner",
];
const LEFT_OUT =
  /^(@aws-sdk\/|@smithy\/|@kubernetes\/client-node$|@node-rs\/|lmdb$|fs-native-extensions$|listr2$|undici$|bufferutil$|utf-8-validate$|simulated:)/;
/** For each store that is opened, this reservation would cost a full garbage collection of all simulated processes. */
const SMALLER_BUFFERS: readonly Edit[] = [
  ["systems/kvstore/dist/store/writer/staging-buffer.js", "34 * 1024 * 1024", "64 * 1024"],
];
/** What makes the bundle, without being in it. */
const TOOLS = ["bundle", "mutants", "references", "shared-code"].map((name) => `simulation/${name}.ts`);

export const bundlePrograms = (root: string, mutant = ""): Promise<string> =>
  cached(root, mutant || "programs", () => bundle(root, mutant));

async function bundle(root: string, mutant: string): Promise<Bundle> {
  const edits = [...SMALLER_BUFFERS, ...(MUTANTS[mutant]?.edits ?? [])];
  const build = await rolldown({
    input: join(root, "simulation/programs.ts"),
    platform: "node",
    external: (name) => isBuiltin(name) || SHARED_LIBRARIES.includes(name) || LEFT_OUT.test(name),
    transform: { target: "node26" },
    checks: { ineffectiveDynamicImport: false },
    plugins: [
      {
        name: "places",
        transform(code, id) {
          const path = relative(root, id);
          const edited = applyEdits(edits, path, code).replaceAll(
            "import.meta.url",
            JSON.stringify(`file://${CHECKOUT}/${path}`),
          );
          return edited === code ? null : { code: edited };
        },
      },
    ],
  });
  const { output } = await build.generate({
    format: "esm",
    codeSplitting: false,
    comments: false,
    strictExecutionOrder: true,
  });
  const files = (await build.watchFiles).map((file) => relative(root, file));
  await build.close();
  return { code: shareCode(output[0].code), inputs: [...files, ...TOOLS, "package-lock.json"] };
}

/** Bundles a member's program into one file, for tests that start it often: loading its modules is most of a start. */
import { join } from "node:path";
import { fileURLToPath, pathToFileURL } from "node:url";
import { type Plugin, rolldown } from "rolldown";

const PROGRAM = fileURLToPath(new URL("../../dist/testing/member.js", import.meta.url));

/** Modules find their threads' files and native code by their own path. */
const keepPaths: Plugin = {
  name: "keep-paths",
  transform: (code, path) => code.replaceAll("import.meta.url", JSON.stringify(pathToFileURL(path))),
  async resolveId(name, importer) {
    const id = (await this.resolve(name, importer))?.id;
    return id?.includes("/node_modules/") ? { id, external: "absolute" } : undefined;
  },
};

/** Resolves with the path of the program, which is in `dir`. */
export async function bundleMember(dir: string): Promise<string> {
  const file = join(dir, "member.mjs");
  const bundle = await rolldown({ input: PROGRAM, platform: "node", plugins: [keepPaths] });
  await bundle.write({ file, codeSplitting: false });
  await bundle.close();
  return file;
}

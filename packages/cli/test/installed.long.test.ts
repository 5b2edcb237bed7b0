/** Tests the packages as users get them: packed, installed outside of this checkout, and used as each README shows. */
import { execFile } from "node:child_process";
import {
  cpSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  realpathSync,
  rmSync,
  writeFileSync,
} from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { promisify } from "node:util";
import { root } from "@coracle/testing";
import { afterAll, describe, expect, it } from "vitest";

const run = promisify(execFile);
/** The path has a space, as those of users may have. */
const dir = mkdtempSync(join(tmpdir(), "coracle installed-"));
const project = join(dir, "my project");
const names = readdirSync(join(root, "packages")).filter((name) => !["cli", "testing"].includes(name));
const npm = [
  "--prefer-offline",
  "--no-audit",
  "--no-fund",
  "--ignore-scripts",
  "--loglevel=error",
  "--fetch-retries=0",
];
/** Reads, writes and compiles a lot, which takes seconds on an idle machine but minutes on a busy one. */
const timeoutMs = 600_000;
const env = { ...process.env, CORACLE_HOME: join(dir, "home") };

/** Packs copies outside of the checkout. Inside it, npm would read all installed packages for each one. */
async function pack(): Promise<string[]> {
  const copies = names.map((name) => copy(join("packages", name), name, ["package.json", "README.md", "bin", "dist"]));
  const whole = copy("", "coracle", ["package.json", "README.md", "LICENSE"]);
  // The same content that scripts/package.mjs makes.
  cpSync(realpathSync(join(root, "node_modules/.cache/coracle/current")), join(whole, "built"), { recursive: true });
  await run("npm", ["pack", "--ignore-scripts", "--silent", ...copies, whole], { cwd: dir });
  return readdirSync(dir).filter((name) => name.endsWith(".tgz"));
}

function copy(from: string, name: string, parts: readonly string[]): string {
  const to = join(dir, "packages", name);
  mkdirSync(to, { recursive: true });
  for (const part of parts.filter((each) => existsSync(join(root, from, each))))
    cpSync(join(root, from, part), join(to, part), { recursive: true });
  return to;
}

/** Returns the reason why the packages cannot be installed, or undefined once they are. */
async function install(): Promise<string | undefined> {
  const files = (await pack()).map((file) => join(dir, file));
  mkdirSync(project);
  writeFileSync(join(project, "package.json"), JSON.stringify({ private: true, type: "module" }));
  const { version } = JSON.parse(readFileSync(join(root, "node_modules/@types/node/package.json"), "utf8"));
  try {
    await run("npm", ["install", ...npm, ...files, `@types/node@${version}`], { cwd: project });
  } catch (error) {
    const { stderr } = error as { stderr: string };
    if (process.env.CORACLE_REQUIRE_PROGRAMS || !/ENOTCACHED|ENOTFOUND|ECONN|ETIMEDOUT|EAI_AGAIN/.test(stderr))
      throw error;
    return "npm's registry can't be reached, and npm's cache has not all packages";
  }
  return undefined;
}

const missing = await install();
const removeDir = () => rmSync(dir, { recursive: true, force: true });
// Hooks don't run in a file whose tests are all skipped.
if (missing) {
  process.stderr.write(`Skipped, how packages install: ${missing}.\n`);
  removeDir();
} else afterAll(removeDir, timeoutMs);

describe.skipIf(missing)("a project that has the packages installed", () => {
  const examples = names.flatMap((name) => {
    const page = readFileSync(join(root, "packages", name, "README.md"), "utf8");
    return [...page.matchAll(/```ts\n([\s\S]*?)```/g)].map(([, code = ""]) => ({ name, code }));
  });

  it("has an example for each package", () =>
    expect(new Set(examples.map(({ name }) => name))).toEqual(new Set(names)));

  it.each(["nodenext", "bundler"])(
    "compiles all examples, with every declaration checked: %s",
    async (resolution) => {
      for (const { name, code } of examples) writeFileSync(join(project, `${name}.ts`), code);
      const compilerOptions = {
        strict: true,
        target: "es2026",
        module: resolution === "bundler" ? "esnext" : resolution,
        moduleResolution: resolution,
        types: ["node"],
      };
      writeFileSync(join(project, "tsconfig.json"), JSON.stringify({ compilerOptions, include: ["*.ts"] }));
      const compiler = join(root, "node_modules/typescript/bin/tsc");
      const { stdout } = await run(process.execPath, [compiler], { cwd: project }).catch((error) => error);
      expect(stdout).toBe("");
    },
    timeoutMs,
  );

  it.each([
    ["wal", /^$/],
    ["wire", "hello bob\n"],
    ["sim", /^\[ 'three', 'one', 'two' \]\nfalse\n$/],
    ["cluster", /^$/],
  ])(
    "runs the example of %s",
    async (name, expected) => {
      const { stdout } = await run(process.execPath, [`${name}.js`], { cwd: project, env });
      expect(stdout).toMatch(expected);
    },
    timeoutMs,
  );

  it(
    "runs coracle, which can start kvstore and put its command on the PATH",
    async () => {
      const { stdout } = await run("npx", ["--offline", "coracle", "--version"], { cwd: project, env });
      expect(stdout).toMatch(/^\d+\.\d+\.\d+\n$/);
      const coracle = (...args: string[]) => run("node_modules/.bin/coracle", args, { cwd: project, env });
      try {
        expect((await coracle("up", "kvstore")).stdout).toContain("3/3 pods ready");
        const shell = `eval "$(node_modules/.bin/coracle env)" && kvstore put hello world && kvstore read hello`;
        expect((await run("sh", ["-c", shell], { cwd: project, env })).stdout).toContain("world");
      } finally {
        await coracle("cluster", "delete", "--yes");
      }
    },
    timeoutMs,
  );
});

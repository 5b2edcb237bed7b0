// npm runs this before it packs the folder, and also when somebody installs the package from git. It makes built/, the
// only content of the package. npm also runs it after `npm install` in a checkout, where nobody needs built/ and it
// does nothing.
import { relative } from "node:path";
import { fileURLToPath } from "node:url";
import { prepare } from "./prepare.mjs";

const root = fileURLToPath(new URL("..", import.meta.url));
const { npm_command: command = "", INIT_CWD: calledIn = root } = process.env;
const isOwnInstall = /^(ci|install)$/.test(command) && !relative(root, calledIn).startsWith("..");
if (!isOwnInstall) {
  await prepare({ packages: command === "pack" || command === "publish", pages: true, programs: false });
  const { assemble } = await import("./build/assemble.mjs");
  await assemble(`${root}built`);
}

import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";

/** Those of `dependencies` that the bundled programs in `folder` name. The bundler writes any kind of quotes. */
export function librariesUsedIn(folder, dependencies) {
  const code = readdirSync(folder, { recursive: true })
    .filter((name) => name.endsWith(".js"))
    .map((name) => readFileSync(join(folder, name), "utf8"))
    .join("\n");
  const isUsed = ([name]) => new RegExp(`(["'\`])${name}(/|\\1)`).test(code);
  return Object.fromEntries(Object.entries(dependencies).filter(isUsed));
}

/** Installs whitewater with TLS and rotates its CA, by the commands of the guide. */
import { mkdir, readFile, symlink, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { makeCertificate, program, root } from "@coracle/testing";
import { expect, it, onTestFinished } from "vitest";
import { forgetfulDns, install } from "./installation.ts";
import { runPage } from "./page.ts";

const PAGE = "docs/whitewater/security.md";

it.runIf(program("kubectl") && program("openssl"))("whitewater takes writes while its CA is rotated", async () => {
  const coracle = await install(forgetfulDns);
  onTestFinished(() => coracle.remove());
  const { home } = coracle;
  const run = (line: string) => coracle.ok(line, { cwd: home });
  for (const [name, by] of Object.entries({ tls: "old-ca", new: "new-ca" })) {
    makeCertificate(home, by);
    makeCertificate(home, name, { by, altNames: "DNS:whitewater-etcd" });
  }

  const page = await readFile(join(root, PAGE), "utf8");
  const [, commands, overlay] = /^## TLS$.*?```sh\n(.*?)```.*?```yaml\n(.*?)```/ms.exec(page) ?? [];
  await symlink(join(root, "systems"), join(home, "systems"));
  await mkdir(join(home, "tls"));
  await writeFile(join(home, "tls/kustomization.yaml"), `${overlay}replicas: [{ name: whitewater, count: 3 }]\n`);
  await run(`set -e; cp old-ca.crt ca.crt; coracle cluster start\n${commands}`);
  await run("kubectl rollout status statefulset whitewater");

  let writes = 0;
  await runPage(coracle, PAGE, {
    section: "Rotate the CA",
    after: (command) =>
      /^for |rollout status/.test(command) && run(`kubectl exec whitewater-0 -- whitewater put step/${++writes} done`),
  });

  const stored = await run("kubectl exec whitewater-1 -- whitewater get step/ --prefix");
  expect(stored.match(/done/g)).toHaveLength(3);
  expect(await run("kubectl exec whitewater-1 -- cat /members/ca.crt")).toBe(await run("cat new-ca.crt"));
});

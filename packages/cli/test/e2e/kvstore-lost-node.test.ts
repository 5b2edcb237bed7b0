/** A node is lost together with kvstore's primary. Kubernetes leaves the labels of its pod as they are. */
import { poll, program } from "@coracle/testing";
import { afterAll, beforeAll, expect, it } from "vitest";
import { type Installation, install } from "./installation.ts";

let coracle: Installation;
beforeAll(async () => {
  coracle = await install();
  await coracle.ok("coracle cluster start --nodes 3");
  await coracle.ok("coracle up kvstore", { timeoutMs: 300_000 });
});
afterAll(() => coracle?.remove());

it.runIf(program("kubectl"))("the Service moves to the new primary before the node is marked lost", async () => {
  const get = async (what: string) => (await coracle.ok(`kubectl get -n kvstore ${what}`)).trim();
  const masters = () => get("pods -l role=master -o name");
  const old = await masters();
  const host = await get("svc kvstore-master -o jsonpath='{.status.loadBalancer.ingress[0].ip}'");
  await coracle.ok(`coracle node stop ${await get(`${old} -o jsonpath='{.spec.nodeName}'`)}`);
  const now = await poll(masters, (names) => names !== "" && !names.includes(old), 30_000);
  expect(now.split("\n")).toHaveLength(1);
  for (let i = 0; i < 5; i++) expect(await coracle.ok(`kvstore --host ${host} put key${i} value`)).toMatch(/OK/);
});

/** Tests that the addresses of Services and Ingresses are written after a write has failed, as on a full disk. */

import { setImmediate as nextTurn } from "node:timers/promises";
import { expect, test, vi } from "vitest";
import { startIngress } from "../../src/network/ingress/ingress.ts";
import type { FrontendReport } from "../../src/network/proxy/ingress-table.ts";
import { LoadBalancers } from "../../src/network/proxy/load-balancers.ts";
import { fixedClock, plan } from "../machinery/support.ts";
import { FakeRegistry } from "./fake-registry.ts";
import { service } from "./objects.ts";

const noSpace = new Error("no space left");

async function failedLoadBalancer() {
  const [registry, clock] = [new FakeRegistry(), fixedClock()];
  vi.spyOn(registry, "modify").mockRejectedValueOnce(noSpace);
  const balancers = new LoadBalancers(registry.typed, plan.loadBalancers, () => undefined, clock);
  registry.typed.subscribe("services", (change) => balancers.observe(change));
  registry.put("services", service("web", { type: "LoadBalancer" }));
  await balancers.idle();
  return { registry, clock, balancers };
}

test("a LoadBalancer Service gets its address a second after a failed write", async () => {
  const { registry, clock, balancers } = await failedLoadBalancer();
  clock.advance(1000);
  await balancers.idle();
  expect(registry.get("services", "default", "web")?.status?.loadBalancer?.ingress).toEqual([
    { ip: plan.loadBalancers.at(0), ipMode: "VIP" },
  ]);
});

test("a failed write of a Service's address is not retried once the controller has stopped", async () => {
  const { clock, balancers } = await failedLoadBalancer();
  expect(clock.pending).toBe(1);
  await balancers.stop();
  expect(clock.pending).toBe(0);
});

test("an Ingress gets its address a second after a failed write", async () => {
  const [registry, clock] = [new FakeRegistry(), fixedClock()];
  const modify = vi.spyOn(registry, "modify").mockRejectedValue(noSpace);
  const resource = "ingresses.networking.k8s.io";
  const defaultBackend = { service: { name: "web", port: { number: 80 } } };
  registry.put(resource, { metadata: { name: "web", namespace: "default" }, spec: { defaultBackend } });
  let report: (report: FrontendReport) => void;
  const ingress = await startIngress({
    registry: registry.typed,
    plan,
    clock,
    thread: {
      onFrontend: (listener) => {
        report = listener;
      },
      serveIngress: async ({ frontends }) => {
        for (const { address } of frontends) report({ address, urls: [`http://${address}`] });
      },
    },
    isOnLoopback: false,
    issueCertificate: () => ({ certificatePem: "", keyPem: "" }),
  });
  const addresses = () => registry.get(resource, "default", "web")?.status?.loadBalancer?.ingress;
  await nextTurn(); // the refresh for the objects that were there at the start
  modify.mockRestore();
  expect(addresses()).toBeUndefined();
  clock.advance(1000);
  await expect.poll(addresses).toEqual([{ ip: plan.loadBalancers.at(plan.loadBalancers.size - 1) }]);
  await ingress.stop();
});

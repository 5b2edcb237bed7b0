/** Tests what `coracle up` notices about manifests that were written for pods with a network of their own. */
import { expect, it } from "vitest";
import { lowPorts } from "../src/doctor/low-ports.ts";
import { sharedSocket } from "../src/readiness/shared-socket.ts";

const object = (kind: string, name: string, spec: object) => ({ apiVersion: "v1", kind, metadata: { name }, spec });
const containers = [{ ports: [{ containerPort: 80 }, { containerPort: 8080 }] }];
const objects = [
  object("Deployment", "web", { template: { spec: { containers } } }),
  object("Pod", "lone", { containers }),
  object("Service", "web", { ports: [{ port: 443 }] }),
  object("Service", "headless", { clusterIP: "None", ports: [{ port: 80 }] }),
];

it("warns of privileged ports in manifests that this user may not listen on, with the fix", () => {
  expect(lowPorts(objects, 1024)).toMatchObject([
    {
      what: "this user may not listen on ports below 1024: 80 of deployment/web, 80 of pod/lone, 443 of service/web",
      fix: expect.stringContaining("ip_unprivileged_port_start=0"),
    },
  ]);
  expect(lowPorts(objects, 80)).toEqual([]);
});

const replicas = [1, 2].map((n) => ({
  metadata: { name: `web-${n}` },
  spec: { containers: [{ name: "main", readinessProbe: { httpGet: { port: 8000 } } }] },
  status: { phase: "Running", podIP: `127.10.16.${n}` },
}));
const listener = (address: string, port = "1F40") => `0: ${address}:${port} ${"0".repeat(address.length)}:0000 0A 0\n`;

it.each([
  ["all IPv4 addresses", listener("00000000"), true],
  ["all IPv6 addresses", listener("0".repeat(32)), true],
  ["each pod's address", listener("01100A7F") + listener("02100A7F"), false],
  ["another port", listener("00000000", "1F41"), false],
])("reports whether replicas share a socket, with listeners on %s", (_, table, isShared) => {
  expect(sharedSocket(replicas, table)?.includes("port 8000 for the pods web-1, web-2") ?? false).toBe(isShared);
  expect(sharedSocket(replicas.slice(1), table)).toBeUndefined();
});

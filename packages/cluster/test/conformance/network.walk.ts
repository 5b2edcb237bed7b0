/** DNS, and how pods reach each other and Services. */
import { eventually } from "@coracle/testing";
import { describe, it } from "vitest";
import type { ApiObject } from "../../src/machinery/types.ts";
import { core, isRunning, podSpec, script } from "./objects.ts";
import { call, hasContainers, must, namespace, useServer, waitFor } from "./server.ts";

useServer("auto");

const agnhost = (...args: string[]) => podSpec({ image: "registry.k8s.io/e2e-test-images/agnhost:2.53", args });

async function run(space: string, name: string, spec: ApiObject, labels: ApiObject = {}): Promise<ApiObject> {
  await must("POST", core(space, "pods"), { metadata: { name, labels }, spec });
  return await waitFor(`${core(space, "pods")}/${name}`, isRunning);
}

/** Runs a script in a pod until its output fits. */
async function asks(space: string, text: string, expected: RegExp, spec: ApiObject = {}): Promise<void> {
  const name = `client-${count++}`;
  const loop = `while :; do ${text}; echo .; sleep 0.3; done 2>&1`;
  await run(space, name, script(loop, { terminationGracePeriodSeconds: 0, ...spec }));
  await eventually(
    () => call("GET", `${core(space, "pods")}/${name}/log`),
    (answer) => expected.test(answer.text),
  );
  await must("DELETE", `${core(space, "pods")}/${name}`);
}
let count = 0;

async function service(space: string, name: string, spec: ApiObject): Promise<ApiObject> {
  return await must("POST", core(space, "services"), { metadata: { name }, spec });
}

const web = { selector: { app: "web" }, ports: [{ name: "http", port: 80, targetPort: 8080, protocol: "TCP" }] };
const server = () => agnhost("netexec", "--http-port=8080", "--udp-port=8081");

describe.skipIf(!hasContainers)("DNS", () => {
  it("DNS, cluster", async () => {
    const space = await namespace();
    await asks(space, "nslookup kubernetes.default.svc.cluster.local", /Address[^\n]*: 127\./);
    await asks(space, "nslookup kubernetes.default", /Address[^\n]*: 127\./);
    await asks(space, "cat /etc/hosts", /^127\.[\d.]+\s+localhost$/m);
  });
  it("DNS, services, with partial qualified names", async () => {
    const space = await namespace();
    await run(space, "web", server(), { app: "web" });
    const { spec } = await service(space, "normal", web);
    await service(space, "headless", { ...web, clusterIP: "None" });
    for (const name of ["normal", `normal.${space}`, `normal.${space}.svc`])
      await asks(space, `nslookup ${name}`, new RegExp(`Address[^\\n]*: ${spec.clusterIP}`));
    const pod = await must("GET", `${core(space, "pods")}/web`);
    await asks(space, "nslookup headless", new RegExp(`Address[^\\n]*: ${pod.status.podIP}`));
  });
  it("DNS, resolve the hostname and the subdomain", async () => {
    const space = await namespace();
    await service(space, "sub", { selector: { app: "named" }, clusterIP: "None", ports: [{ port: 80 }] });
    const spec = { ...podSpec(), hostname: "host", subdomain: "sub" };
    const { status } = await run(space, "named", spec, { app: "named" });
    await asks(space, `nslookup host.sub.${space}.svc.cluster.local`, new RegExp(`Address[^\\n]*: ${status.podIP}`));
    await asks(space, "hostname -f || hostname", /^own(\.sub\..*)?$/m, { hostname: "own", subdomain: "sub" });
  });
  it("DNS, for ExternalName Services", async () => {
    const space = await namespace();
    await service(space, "outside", { type: "ExternalName", externalName: "kubernetes.default.svc.cluster.local" });
    await asks(space, "nslookup outside", /kubernetes\.default\.svc\.cluster\.local/);
    const path = `${core(space, "services")}/outside`;
    const spec = { type: "ClusterIP", externalName: null, ports: [{ port: 80 }] };
    const { clusterIP } = (await must("PATCH", path, { spec })).spec;
    await asks(space, "nslookup outside", new RegExp(`Address[^\\n]*: ${clusterIP}`));
  });
  it("DNS, custom dnsConfig", async () => {
    const dnsConfig = { nameservers: ["1.1.1.1"], searches: ["resolv.conf.local"] };
    const expected = /(?=.*^nameserver 1\.1\.1\.1$)(?=.*^search resolv\.conf\.local$)/ms;
    await asks(await namespace(), "cat /etc/resolv.conf", expected, { dnsPolicy: "None", dnsConfig });
  });
});

describe.skipIf(!hasContainers)("Networking", () => {
  it("Networking, intra pod http and udp", async () => {
    const space = await namespace();
    const { status } = await run(space, "web", server(), { app: "web" });
    await asks(space, `wget -qO- http://${status.podIP}:8080/hostname`, /^web/m);
    await asks(space, `echo hostname | nc -u -w 1 ${status.podIP} 8081`, /^web/m);
  });
  it("Service, NodePort Service", async () => {
    const space = await namespace();
    await run(space, "web", server(), { app: "web" });
    const { spec } = await service(space, "web", { ...web, type: "NodePort" });
    const { items } = await must("GET", "/api/v1/nodes");
    const nodes = items.map(({ status }: ApiObject) => `${status.addresses[0].address}:${spec.ports[0].nodePort}`);
    for (const place of ["web", spec.clusterIP, ...nodes])
      await asks(space, `wget -qO- http://${place}/hostname`, /^web/m);
  });
  it("Service, should serve endpoints on same port and different protocols.", async () => {
    const space = await namespace();
    await run(space, "web", server(), { app: "web" });
    const udp = { name: "udp", port: 80, targetPort: 8081, protocol: "UDP" };
    const { spec } = await service(space, "both", { ...web, ports: [...web.ports, udp] });
    const path = `${core(space, "services")}/both`;
    const tcpAsk = `wget -T 1 -qO- http://${spec.clusterIP}/hostname || echo no`;
    const udpAsk = `echo hostname | nc -u -w 1 ${spec.clusterIP} 80 || true`;
    await asks(space, tcpAsk, /^web/m);
    await asks(space, udpAsk, /^web/m);
    await must("PATCH", path, { spec: { ports: [udp] } });
    await asks(space, tcpAsk, /^no$/m);
    await asks(space, udpAsk, /^web/m);
  });
  it.each(["ClusterIP", "NodePort"])("Service, %s type, session affinity to ClientIP and None", async (type) => {
    const space = await namespace();
    for (const name of ["web-1", "web-2", "web-3"]) await run(space, name, server(), { app: "web" });
    const { spec } = await service(space, "sticky", { ...web, type, sessionAffinity: "ClientIP" });
    const { items } = await must("GET", "/api/v1/nodes");
    const place =
      type === "ClusterIP" ? spec.clusterIP : `${items[0].status.addresses[0].address}:${spec.ports[0].nodePort}`;
    const many = `for i in 1 2 3 4 5 6 7 8 9 10 11 12; do wget -qO- http://${place}/hostname; echo; done | sort -u | grep -c web`;
    await asks(space, many, /^1$/m);
    await must("PATCH", `${core(space, "services")}/sticky`, { spec: { sessionAffinity: "None" } });
    await asks(space, many, /^[23]$/m);
    await must("PATCH", `${core(space, "services")}/sticky`, { spec: { sessionAffinity: "ClientIP" } });
    await asks(space, many, /^1$/m);
  });
  it("EndpointSlice, multiple IPs, and multiple ports", async () => {
    const space = await namespace();
    const pods = await Promise.all(
      ["one", "two"].map((name) => run(space, name, agnhost("netexec", `--http-port=${name === "one" ? 8080 : 8090}`))),
    );
    const ports = [
      { name: "a", port: 80, protocol: "TCP" },
      { name: "b", port: 81, protocol: "TCP" },
    ];
    const { spec } = await service(space, "manual", { ports });
    for (const [index, { status }] of pods.entries()) {
      const slice = {
        metadata: { name: `manual-${index}`, labels: { "kubernetes.io/service-name": "manual" } },
        addressType: "IPv4",
        endpoints: [{ addresses: [status.podIP] }],
        ports: [{ name: ports[index]?.name, port: [8080, 8090][index], protocol: "TCP" }],
      };
      await must("POST", `/apis/discovery.k8s.io/v1/namespaces/${space}/endpointslices`, slice);
    }
    await asks(space, `wget -qO- http://${spec.clusterIP}:80/hostname`, /^one/m);
    await asks(space, `wget -qO- http://${spec.clusterIP}:81/hostname`, /^two/m);
  });
});

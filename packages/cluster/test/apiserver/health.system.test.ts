import { expect, it } from "vitest";
import { useFixture } from "./fixture.ts";

const fixture = await useFixture();
const client = fixture.call;

const text = async (path: string) => (await client("GET", path)).text;

it("the API server reports each health check, in short and verbose form", async () => {
  expect(await text("/livez")).toBe("ok");
  expect((await text("/readyz?verbose")).split("\n")).toEqual([
    "[+]ping ok",
    "[+]log ok",
    "[+]etcd ok",
    "[+]poststarthook/start-system-namespaces-controller ok",
    "[+]poststarthook/rbac/bootstrap-roles ok",
    "[+]shutdown ok",
    "readyz check passed",
    "",
  ]);
  expect(await text("/readyz/etcd")).toBe("ok");
  expect(await text("/livez?verbose&exclude=etcd")).toContain("[+]etcd excluded: ok");
  expect((await client("GET", "/livez/shutdown")).status).toBe(404);
});

it("the health endpoint fails if one check fails, and names that check", async () => {
  await client("DELETE", "/apis/rbac.authorization.k8s.io/v1/clusterroles/cluster-admin");
  const { status, text: report } = await client("GET", "/readyz");
  expect([status, report]).toEqual([
    500,
    expect.stringContaining("[-]poststarthook/rbac/bootstrap-roles failed: reason withheld\n"),
  ]);
  expect(report).toContain("readyz check failed\n");
});

const table = async (path: string) => {
  const accept = "application/json;as=Table;v=v1;g=meta.k8s.io";
  const { body } = await client("GET", path, { headers: { accept } });
  return {
    columns: body.columnDefinitions?.map(({ name }: { name: string }) => name),
    rows: body.rows?.map(({ cells }: { cells: unknown[] }) => cells),
  };
};

it("lists the cluster IPs of Services as IPAddresses, and their range as a ServiceCIDR", async () => {
  await client("POST", "/api/v1/namespaces/default/services", {
    body: { metadata: { name: "s" }, spec: { clusterIP: "127.77.128.9", ports: [{ port: 80 }] } },
  });
  const { columns, rows } = await table("/apis/networking.k8s.io/v1/ipaddresses");
  expect(columns).toEqual(["Name", "ParentRef"]);
  expect(rows).toContainEqual(["127.77.128.9", "services/default/s"]);
  expect((await table("/apis/networking.k8s.io/v1/servicecidrs")).rows).toMatchObject([
    ["kubernetes", "127.77.128.0/17", expect.stringMatching(/^\d+[sm]/)],
  ]);
});

it.each([
  ["node.k8s.io", "runtimeclasses", { handler: "runc" }, ["x", "runc"]],
  ["storage.k8s.io", "csidrivers", {}, ["x", true, false, false, "<unset>", false, "Persistent"]],
  [
    "storage.k8s.io",
    "volumeattachments",
    { spec: { attacher: "a", nodeName: "n", source: { persistentVolumeName: "v" } } },
    ["x", "a", "v", "n", false],
  ],
  ["resource.k8s.io", "deviceclasses", { spec: {} }, ["x"]],
  [
    "flowcontrol.apiserver.k8s.io",
    "flowschemas",
    { spec: { priorityLevelConfiguration: { name: "p" } } },
    ["x", "p", 1000, "<none>"],
  ],
  [
    "flowcontrol.apiserver.k8s.io",
    "prioritylevelconfigurations",
    { spec: { type: "Limited", limited: { limitResponse: { type: "Reject" } } } },
    ["x", "Limited", 30, "<none>", "<none>", "<none>"],
  ],
])("stores %s %s, and warns that they have no effect in this cluster", async (group, plural, fields, cells) => {
  const path = `/apis/${group}/v1/${plural}`;
  const { status, headers } = await client("POST", `${path}?fieldValidation=Strict`, {
    body: { metadata: { name: "x" }, ...fields },
  });
  expect([status, headers.warning]).toEqual([201, expect.stringMatching(/this cluster|this machine/)]);
  const [row] = (await table(path)).rows;
  expect(row.slice(0, cells.length)).toEqual(cells);
});

it("the API server refuses duplicate fields if field validation is requested", async () => {
  const body = '{"metadata": {"name": "twice"}, "data": {"a": "1", "a": "2"}}';
  const path = "/api/v1/namespaces/default/configmaps";
  const strict = await client("POST", `${path}?fieldValidation=Strict`, { body });
  expect([strict.status, strict.body.message]).toEqual([
    400,
    'ConfigMap in version "v1" cannot be handled as a ConfigMap: strict decoding error: duplicate field "data.a"',
  ]);
  const warned = await client("POST", `${path}?fieldValidation=Warn`, { body });
  expect([warned.status, warned.headers.warning]).toEqual([201, expect.stringContaining("duplicate field")]);
});

it("discovery lists groups and resources in Kubernetes' order, in which kubectl shows them", async () => {
  const names = (list: { readonly name: string }[]) => list.map(({ name }) => name);
  const { groups } = (await client("GET", "/apis")).body;
  expect(names(groups).slice(0, 4)).toEqual([
    "apiregistration.k8s.io",
    "apps",
    "events.k8s.io",
    "authentication.k8s.io",
  ]);
  const { resources } = (await client("GET", "/apis/batch/v1")).body;
  expect(names(resources)).toEqual(["cronjobs", "cronjobs/status", "jobs", "jobs/status"]);
});

it("the API server serves no subresource that a kind does not have", async () => {
  const path = "/apis/batch/v1/namespaces/default/jobs/j/scale";
  expect((await client("GET", path)).body.message).toBe("the server could not find the requested resource");
});

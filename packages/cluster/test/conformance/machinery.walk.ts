/** API machinery: discovery, lists, watches, namespaces, quotas, garbage collection. */
import { eventually } from "@coracle/testing";
import { describe, expect, it } from "vitest";
import type { ApiObject } from "../../src/machinery/types.ts";
import { update, walkKind } from "./lifecycle.ts";
import { podSpec, workload } from "./objects.ts";
import { call, gone, must, namespace, useServer, waitFor, watch } from "./server.ts";

useServer();

const aggregated = "application/json;g=apidiscovery.k8s.io;v=v2;as=APIGroupDiscoveryList";

describe("discovery", () => {
  it("Confirm a server version", async () => {
    const { major, minor } = await must("GET", "/version");
    expect([major, minor]).toEqual([expect.stringMatching(/^\d+$/), expect.stringMatching(/^\d+$/)]);
  });

  it("Discovery, confirm the PreferredVersion for each api group", async () => {
    for (const { name, versions, preferredVersion } of (await must("GET", "/apis")).groups) {
      expect((await must("GET", `/apis/${name}`)).preferredVersion).toEqual(preferredVersion);
      expect(versions).toContainEqual(preferredVersion);
    }
  });

  it("Discovery, confirm the groupVerion and a resourcefrom each apiGroup", async () => {
    for (const { preferredVersion } of (await must("GET", "/apis")).groups) {
      const { groupVersion, resources } = await must("GET", `/apis/${preferredVersion.groupVersion}`);
      expect(groupVersion).toBe(preferredVersion.groupVersion);
      expect(resources.length).toBeGreaterThan(0);
    }
  });

  it("Aggregated Discovery Interface", async () => {
    const { items } = await must("GET", "/apis", undefined, { headers: { accept: aggregated } });
    const groups = items.map(({ metadata }: ApiObject) => metadata?.name);
    expect(groups).toEqual(expect.arrayContaining(["apps", "batch", "networking.k8s.io", "apiextensions.k8s.io"]));
  });

  it("Aggregated Discovery Endpoint Accept Headers", async () => {
    const { headers, body } = await call("GET", "/api", undefined, { headers: { accept: aggregated } });
    expect(headers["content-type"]).toContain("as=APIGroupDiscoveryList");
    const resources = body.items[0].versions[0].resources.map(({ resource }: ApiObject) => resource);
    expect(resources).toEqual(expect.arrayContaining(["pods", "services", "configmaps"]));
  });

  it("Admission webhook, discovery document", async () => {
    const { resources } = await must("GET", "/apis/admissionregistration.k8s.io/v1");
    const names = resources.map(({ name }: ApiObject) => name);
    expect(names).toEqual(expect.arrayContaining(["mutatingwebhookconfigurations", "validatingwebhookconfigurations"]));
  });

  it("API metadata HTTP return", async () => {
    const accept = "application/json;as=Table;v=v1;g=meta.k8s.io";
    const review = { spec: { nonResourceAttributes: { path: "/", verb: "get" } } };
    const path = "/apis/authorization.k8s.io/v1/selfsubjectaccessreviews";
    expect((await call("POST", path, review, { headers: { accept } })).status).toBe(406);
  });
});

describe("kinds of the API server", () => {
  const flowcontrol = "flowcontrol.apiserver.k8s.io/v1";
  const conditions = [
    { type: "Dangling", status: "False", reason: "Walk", message: "", lastTransitionTime: "2026-01-01T00:00:00Z" },
  ];
  it("Priority and Fairness FlowSchema API", () =>
    walkKind({
      groupVersion: flowcontrol,
      plural: "flowschemas",
      fields: () => ({ spec: { matchingPrecedence: 9000, priorityLevelConfiguration: { name: "exempt" } } }),
      status: { conditions },
    }));
  it("Priority and Fairness PriorityLevelConfiguration API", () =>
    walkKind({
      groupVersion: flowcontrol,
      plural: "prioritylevelconfigurations",
      fields: () => ({ spec: { type: "Limited", limited: { limitResponse: { type: "Reject" } } } }),
      status: { conditions },
    }));

  const admission = "admissionregistration.k8s.io/v1";
  const matchConstraints = {
    resourceRules: [{ apiGroups: ["walk.example"], apiVersions: ["v1"], operations: ["CREATE"], resources: ["x"] }],
  };
  it("ValidatingAdmissionPolicy API", () =>
    walkKind({
      groupVersion: admission,
      plural: "validatingadmissionpolicies",
      fields: () => ({ spec: { matchConstraints, validations: [{ expression: "true" }] } }),
      status: { conditions: [{ ...conditions[0], lastTransitionTime: "2026-01-01T00:00:00Z" }] },
    }));
  it("ValidatingadmissionPolicyBinding API", () =>
    walkKind({
      groupVersion: admission,
      plural: "validatingadmissionpolicybindings",
      fields: () => ({ spec: { policyName: "none.example.com", validationActions: ["Deny"] } }),
    }));
  const mutations = [{ patchType: "ApplyConfiguration", applyConfiguration: { expression: "Object{}" } }];
  it("MutatingAdmissionPolicy API", () =>
    walkKind({
      groupVersion: admission,
      plural: "mutatingadmissionpolicies",
      fields: () => ({ spec: { matchConstraints, mutations, reinvocationPolicy: "Never" } }),
    }));
  it("MutatingAdmissionPolicyBinding API", () =>
    walkKind({
      groupVersion: admission,
      plural: "mutatingadmissionpolicybindings",
      fields: () => ({ spec: { policyName: "none.example.com" } }),
    }));
});

describe("lists and watches", () => {
  it("API Chunking, server should return chunks of results for list calls", async () => {
    const path = `/api/v1/namespaces/${await namespace()}/podtemplates`;
    const template = { template: { metadata: { labels: { a: "b" } }, spec: podSpec() } };
    await Promise.all(
      Array.from({ length: 40 }, (_, i) => must("POST", path, { metadata: { name: `t-${i}` }, ...template })),
    );
    let [left, token, version] = [40, "", ""];
    do {
      const page = await must("GET", `${path}?limit=17&continue=${encodeURIComponent(token)}`);
      expect(page.items.length).toBeLessThanOrEqual(17);
      left -= page.items.length;
      expect(page.metadata?.resourceVersion).toBe(version || page.metadata?.resourceVersion);
      expect((page.metadata as { remainingItemCount?: number }).remainingItemCount ?? 0).toBe(left);
      token = (page.metadata as { continue?: string }).continue ?? "";
      version = page.metadata?.resourceVersion ?? "";
    } while (token !== "");
    expect(left).toBe(0);
    expect((await must("GET", path)).items).toHaveLength(40);
  });

  const map = async (path: string, name: string, data: ApiObject = {}, labels = { walk: "a" }) =>
    must("POST", path, { metadata: { name, labels }, data });
  const mutate = (path: string, value: string) => must("PATCH", path, { data: { mutation: value } });

  it("watch-configmaps-with-multiple-watchers", async () => {
    const path = `/api/v1/namespaces/${await namespace()}/configmaps`;
    const [a, b, both] = await Promise.all([
      watch(path, "labelSelector=walk%3Da"),
      watch(path, "labelSelector=walk%3Db"),
      watch(path, "labelSelector=walk+in+(a,b)"),
    ]);
    await map(path, "a");
    await mutate(`${path}/a`, "1");
    await must("DELETE", `${path}/a`);
    await map(path, "b", {}, { walk: "b" });
    await must("DELETE", `${path}/b`);
    for (const watcher of [a, both]) {
      await watcher.next("ADDED");
      expect((await watcher.next("MODIFIED")).data).toEqual({ mutation: "1" });
      await watcher.next("DELETED");
    }
    await both.next("ADDED", ({ metadata }) => metadata?.name === "b");
    await both.next("DELETED");
    await b.next("DELETED");
    expect(a.events).toEqual([]);
    for (const watcher of [a, b, both]) watcher.stop();
  });

  it("watch-configmaps-from-resource-version", async () => {
    const path = `/api/v1/namespaces/${await namespace()}/configmaps`;
    await map(path, "x");
    const { metadata } = await mutate(`${path}/x`, "1");
    await mutate(`${path}/x`, "2");
    await must("DELETE", `${path}/x`);
    const later = await watch(path, `labelSelector=walk%3Da&resourceVersion=${metadata?.resourceVersion}`);
    expect((await later.next("MODIFIED")).data).toEqual({ mutation: "2" });
    await later.next("DELETED");
    later.stop();
  });

  it("watch-configmaps-closed-and-restarted", async () => {
    const path = `/api/v1/namespaces/${await namespace()}/configmaps`;
    const first = await watch(path, "labelSelector=walk%3Da");
    await map(path, "x");
    await mutate(`${path}/x`, "1");
    const last = await first.next("MODIFIED");
    first.stop();
    await mutate(`${path}/x`, "2");
    await must("DELETE", `${path}/x`);
    const second = await watch(path, `labelSelector=walk%3Da&resourceVersion=${last.metadata?.resourceVersion}`);
    expect((await second.next("MODIFIED")).data).toEqual({ mutation: "2" });
    await second.next("DELETED");
    second.stop();
  });

  it("watch-configmaps-label-changed", async () => {
    const path = `/api/v1/namespaces/${await namespace()}/configmaps`;
    const watcher = await watch(path, "labelSelector=walk%3Da");
    const relabel = (walk: string) => must("PATCH", `${path}/x`, { metadata: { labels: { walk } } });
    await map(path, "x");
    await watcher.next("ADDED");
    await relabel("other");
    await watcher.next("DELETED");
    await mutate(`${path}/x`, "1");
    await relabel("a");
    expect((await watcher.next("ADDED")).data).toEqual({ mutation: "1" });
    await must("DELETE", `${path}/x`);
    await watcher.next("DELETED");
    watcher.stop();
  });

  it("watch-consistency", async () => {
    const path = `/api/v1/namespaces/${await namespace()}/configmaps`;
    const first = await watch(path);
    const others: Awaited<ReturnType<typeof watch>>[] = [];
    for (let i = 0; i < 20; i++) {
      await map(path, `c-${i}`);
      await first.next("ADDED", ({ metadata }) => metadata?.name === `c-${i}`);
      const { resourceVersion } = (await must("GET", `${path}/c-${i}`)).metadata ?? {};
      others.push(await watch(path, `resourceVersion=${resourceVersion}`));
    }
    await map(path, "last");
    const seen = await Promise.all(
      others.map(async (each) => {
        await eventually(
          async () => each.events.length,
          (length) => each.events[length - 1]?.object.metadata?.name === "last",
        );
        return each.events.map(({ object }) => object.metadata?.resourceVersion);
      }),
    );
    const [longest = []] = seen;
    for (const versions of seen) expect(versions).toEqual(versions.length === 0 ? [] : longest.slice(-versions.length));
    for (const each of [first, ...others]) each.stop();
  });
});

describe("field validation", () => {
  const strict = "?fieldValidation=Strict";
  it("Server side field validation, typed object", async () => {
    const path = `/apis/apps/v1/namespaces/${await namespace()}/deployments${strict}`;
    const text = JSON.stringify(workload("d", 0)).replace('"replicas":0', '"replicas":0,"replicas":1,"unknown":1');
    const { status, body } = await call("POST", path, text, { headers: { "content-type": "application/json" } });
    expect([status, body.message]).toEqual([400, expect.stringContaining('duplicate field "spec.replicas"')]);
    expect(body.message).toContain('unknown field "spec.unknown"');
  });
  it("Server side field validation, typed unknown metadata", async () => {
    const path = `/apis/apps/v1/namespaces/${await namespace()}/deployments${strict}`;
    const object = workload("d", 0);
    const wrong = { ...object, metadata: { ...object.metadata, unknownMeta: "x" } };
    expect((await call("POST", path, wrong)).body.message).toContain('unknown field "metadata.unknownMeta"');
  });
});

describe("namespaces", () => {
  const root = "/api/v1/namespaces";
  it("Namespace patching", async () => {
    const name = await namespace();
    await must("PATCH", `${root}/${name}`, { metadata: { labels: { testLabel: "testValue" } } });
    expect((await must("GET", `${root}/${name}`)).metadata?.labels).toMatchObject({ testLabel: "testValue" });
  });
  it("Namespace, apply changes to a namespace status", async () => {
    const name = await namespace();
    expect((await must("GET", `${root}/${name}/status`)).status.phase).toBe("Active");
    const condition = { type: "StatusPatch", status: "True", reason: "E2E", message: "Patched by an e2e test" };
    const patched = await must("PATCH", `${root}/${name}/status`, {
      metadata: { annotations: { e: "1" } },
      status: { conditions: [condition] },
    });
    expect(patched.status.conditions).toMatchObject([condition]);
    const updated = await update(
      `${root}/${name}`,
      ({ status }) => status.conditions.push({ ...condition, type: "StatusUpdate" }),
      "/status",
    );
    expect(updated.status.conditions).toHaveLength(2);
  });
  it("Namespace, apply update to a namespace", async () => {
    const name = await namespace();
    const updated = await update(`${root}/${name}`, ({ metadata }) => {
      metadata!.labels = { ...metadata?.labels, updated: name };
    });
    expect(updated.metadata?.labels?.updated).toBe(name);
  });
  it("Namespace, apply finalizer to a namespace", async () => {
    const name = await namespace();
    const finalizer = "e2e.example.com/fakeFinalizer";
    const added = await update(`${root}/${name}`, ({ spec }) => spec.finalizers.push(finalizer), "/finalize");
    expect(added.spec.finalizers).toContain(finalizer);
    const removed = await update(
      `${root}/${name}`,
      ({ spec }) => {
        spec.finalizers = spec.finalizers.filter((each: string) => each !== finalizer);
      },
      "/finalize",
    );
    expect(removed.spec.finalizers).not.toContain(finalizer);
  });
  it("namespace-deletion-removes-services", async () => {
    const name = await namespace();
    await must("POST", `${root}/${name}/services`, { metadata: { name: "s" }, spec: { ports: [{ port: 80 }] } });
    await must("DELETE", `${root}/${name}`);
    await gone(`${root}/${name}`);
    await must("POST", root, { metadata: { name } });
    expect((await must("GET", `${root}/${name}/services`)).items).toEqual([]);
  });
  it("namespace-deletion-removes-pods", async () => {
    const name = await namespace();
    await must("POST", `${root}/${name}/pods`, { metadata: { name: "p" }, spec: podSpec() });
    await waitFor(`${root}/${name}/pods/p`, ({ status }) => status.phase === "Running");
    await must("DELETE", `${root}/${name}`);
    await gone(`${root}/${name}`);
    await must("POST", root, { metadata: { name } });
    expect((await must("GET", `${root}/${name}/pods`)).items).toEqual([]);
  });
  it("Ordered Namespace Deletion", async () => {
    const name = await namespace();
    const finalizers = ["e2e.example.com/finalizer"];
    await must("POST", `${root}/${name}/pods`, { metadata: { name: "p", finalizers }, spec: podSpec() });
    await must("POST", `${root}/${name}/configmaps`, { metadata: { name: "c" } });
    await waitFor(`${root}/${name}/pods/p`, ({ status }) => status.phase === "Running");
    await must("DELETE", `${root}/${name}`);
    const blocked = await waitFor(`${root}/${name}`, ({ status }) =>
      status.conditions?.some(
        ({ type, status: is }: ApiObject) => type === "NamespaceFinalizersRemaining" && is === "True",
      ),
    );
    expect(blocked.status.phase).toBe("Terminating");
    expect((await call("GET", `${root}/${name}/configmaps/c`)).status).toBe(200);
    await must("PATCH", `${root}/${name}/pods/p`, { metadata: { finalizers: null } });
    await gone(`${root}/${name}`);
  });
});

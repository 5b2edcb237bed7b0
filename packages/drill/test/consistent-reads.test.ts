import { expect, it } from "vitest";
import { type ServiceOptions, serviceDrill } from "../src/index.ts";
import { clientService } from "../src/routes.ts";

const members = ["new", "old", "replica"].map((name) => ({ name, host: name, port: 1 }));
const access = { members: () => members, leader: () => "new", secret: async () => undefined };
const client = { read: async () => 1, add: async () => 1 };

/** The members whose answer to a read goes into the history, if the Service sends clients to `selected`. */
async function checked(options: Partial<ServiceOptions>, selected?: readonly string[]): Promise<string> {
  const plugin = serviceDrill({ port: 1, container: "a", leader: { lease: "a" }, client, ...options });
  const service = selected && { selectsAll: selected.length === 3, selects: (name) => selected.includes(name) };
  const reads = members.map(({ name }) => plugin.connectTo({ ...access, service }, name).perform("k", { op: "get" }));
  return (await Promise.all(reads)).flatMap(({ kind, member }) => (kind === "done" ? [member] : [])).join();
}

it("checks the reads of those members to which the Service sends clients, unless a setting says otherwise", async () => {
  const all = ["new", "old", "replica"];
  expect(await checked({})).toBe("new");
  expect(await checked({}, ["new", "old"])).toBe("new,old");
  expect(await checked({}, all)).toBe("new,old,replica");
  expect(await checked({ consistentReads: "leader" }, all)).toBe("new");
  expect(await checked({ consistentReads: "none" }, all)).toBe("");
  expect(await checked({ consistentReads: "all" })).toBe("new,old,replica");
});

it("checks a deposed leader that says it leads, but not one that became a replica during the read", async () => {
  const leaders = new Set(["new", "old"]);
  const isLeader = async ({ name }) => leaders.has(name);
  expect(await checked({ client: { ...client, isLeader } })).toBe("new,old");
  const read = async ({ name }) => Number(name === "old" && leaders.delete(name));
  expect(await checked({ client: { ...client, isLeader, read } })).toBe("new");
});

it("takes a Service of all members for the applications' only if they have no other", () => {
  const pods = ["primary", "replica"].map((role) => ({ metadata: { labels: { app: "db", role } } }));
  const [all, primary, replicas, managed] = [{ app: "db" }, { role: "primary" }, { role: "replica" }, undefined].map(
    (selector) => ({ spec: { selector, ports: [{ port: 5432 }] } }),
  );
  const headless = { spec: { ...all.spec, clusterIP: "None" } };
  const choices = [[all], [all, replicas, primary], [all, replicas], [all, managed], [headless]];
  expect(choices.map((services) => clientService(services, pods, pods[0], 5432))).toEqual([
    all,
    primary,
    undefined,
    undefined,
    undefined,
  ]);
});

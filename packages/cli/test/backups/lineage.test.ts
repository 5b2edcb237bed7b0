import { expect, it } from "vitest";
import { recordEarlierRestore, withLineage } from "../../src/backups/lineage.ts";

const NOTE = "coracle.dev/restored-from";

/** An installation without an agent yet. Its later agent answers with `answer`. */
function installation(answer = "{}") {
  const set = { kind: "StatefulSet", metadata: { name: "db", annotations: {} } };
  const pod = { status: { phase: "Running", conditions: [{ type: "Ready", status: "True" }] } };
  const kube = {
    get: async () => set,
    list: async () => ({ items: [pod] }),
    patch: async (_, __, { metadata }) => Object.assign(set.metadata.annotations, metadata.annotations),
  };
  const deployment = { kube, system: { name: "db", program: "db" }, items: [{ object: set, namespace: "n" }] };
  const [commands, logged] = [[], []];
  const context = {
    log: (line) => logged.push(line),
    async pipe(_, command, { output }) {
      commands.push(command.join(" "));
      output.write(`${answer}\n`);
      return { code: 0, stderr: "" };
    },
  };
  return {
    ...{ commands, logged, annotations: set.metadata.annotations },
    restore: (selection, work = async () => {}) => withLineage(deployment, context, selection, work),
    installAgent: () => Object.assign(deployment.system, { backupAgent: "agent.yaml" }),
    startAgent: () => recordEarlierRestore({ deployment, settings: {} }, async () => context, context.log),
  };
}

it("an agent that is installed after a restore is told once what was restored, and when", async () => {
  const { commands, logged, restore, startAgent } = installation();
  await restore({ store: "abc", toTimeMs: 1000 });
  await startAgent();
  await startAgent();
  expect(logged).toEqual([]);
  expect(commands).toEqual([
    expect.stringMatching(/^db backups restored --at \S+Z --json --store abc --to-time 1970-01-01T00:00:01.000Z$/),
  ]);
});

it("a later restore from outside the archive leaves nothing to tell", async () => {
  const { commands, restore, startAgent } = installation();
  await restore({ store: "abc" });
  await restore({});
  await startAgent();
  expect(commands).toEqual([]);
});

it("the note of a restore stays if the agent can't record it", async () => {
  const { annotations, logged, restore, startAgent } = installation('{"error":{"message":"No bucket."}}');
  await restore({ store: "abc" });
  await startAgent();
  expect(logged).toEqual([expect.stringMatching(/may ask for --store: No bucket/)]);
  expect(JSON.parse(annotations[NOTE])).toMatchObject({ store: "abc" });
});

it.each([
  ["is recorded if it fails after", true, 1],
  ["is not recorded if it fails before", false, 0],
])("a restore %s it has replaced the data", async (_, isReplaced, records) => {
  const { annotations, commands, installAgent, restore } = installation();
  installAgent();
  const work = async ({ onReplaced }) => {
    if (isReplaced) await onReplaced();
    throw new Error("A pod is not ready.");
  };
  await expect(restore({ store: "abc" }, work)).rejects.toThrow("A pod is not ready.");
  expect(commands).toHaveLength(records);
  expect(annotations[NOTE]).toBeFalsy();
});

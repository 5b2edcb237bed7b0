/** Feeds text that a pod or an object may hold through the reports that end in a command or on a terminal. */
import { expect, test, vi } from "vitest";
import { coverOf } from "../../../systems/mezo/src/audit/cover.ts";
import { decodeEvents, encodeRecord } from "../../backup/src/format/records.ts";
import { annotateCommand } from "../../lease-log/src/core/in-sync-record.ts";
import { isPayment } from "../src/commands/bridge.ts";
import { salvageCommands } from "../src/integrity/lost-majority.ts";
import { dataLines, dataStatusOf } from "../src/integrity/status.ts";
import { refuseOverwrite } from "../src/ownership.ts";
import { createOutput } from "../src/terminal/output.ts";

const FOREIGN = ["a; echo foreign", "$(echo foreign)", "--server=foreign", "a\nforeign"];

test.each(FOREIGN)("a pod's owner %j stays out of the command", (name) => {
  const pod = { metadata: { name: "w-0", namespace: "prod", ownerReferences: [{ kind: "StatefulSet", name }] } };
  expect(salvageCommands([{ pod }], { home: { kubeconfig: "/config" } }).end).toMatch(/ statefulset NAME IGNORE/);
});

test.each(FOREIGN)("Helm's annotation %j stays out of the command", async (text) => {
  const annotations = { "meta.helm.sh/release-name": text, "meta.helm.sh/release-namespace": text };
  const object = { kind: "ConfigMap", metadata: { name: "witness", annotations } };
  const deployment = {
    system: { name: "mezo", bin: "mezod" },
    namespaces: ["prod"],
    items: [{ object }],
    kube: { get: async () => object },
  };
  const { message } = await refuseOverwrite(deployment, false).catch((error) => error);
  expect(message).toContain("helm upgrade RELEASE CHART --namespace NAMESPACE ");
  expect(message).not.toContain("foreign");
});

test("the members that a Lease names are one word of the command in the log", () => {
  expect(annotateCommand({ name: "l" }, "key", "a'; b\nc")).toBe(
    "kubectl annotate --overwrite lease l 'key=a'\\''; b c'",
  );
});

test("only a payment is offered to cover a shortfall", () => {
  const { cover } = coverOf({ shortfall: "5", differences: [] }, { chainId: 1, bridge: "0xAb", token: "0xcd" }, 5n);
  for (const command of [
    cover.payments[0].command,
    `bitcoin-cli -named send outputs='[{"bcrt1q": 0.5}, {"data": "ab"}]'`,
  ]) {
    expect(isPayment(command)).toBe(true);
    expect(FOREIGN.flatMap((text) => [`${command} ${text}`, `${text} ${command}`]).filter(isPayment)).toEqual([]);
  }
});

test("a member's report and an archive's event begin no line", async () => {
  const text = "a\nTry next";
  const members = await dataStatusOf({ raw: async () => ({ warnings: [text] }) }, [
    { pod: { metadata: { name: "w-0" } } },
  ]);
  expect(dataLines(members).at(-1)).toBe("  w-0: a Try next");
  const record = encodeRecord("key", { shard: 0, timeline: "t", events: [{ index: 1, timeMs: 1, text }] });
  expect(decodeEvents("key", record).events[0].text).toBe("a Try next");
});

test("a result has no control characters, as text or as JSON", () => {
  using write = vi.spyOn(process.stdout, "write").mockReturnValue(true);
  for (const json of [false, true]) createOutput(json).result("\u009b", () => "\u001b[2K");
  expect(write.mock.calls.flat()).toEqual(["\\u001b[2K\n", '"\\u009b"\n']);
});

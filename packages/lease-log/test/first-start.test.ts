import { poll } from "@coracle/testing";
import { expect, it } from "vitest";
import { guardFirstStart } from "../src/first-start.ts";

const withRecord = (epoch: number) => ({
  annotations: { "coracle.dev/in-sync": JSON.stringify({ dataId: "D", epoch, version: 0, members: ["a"] }) },
});
const [founding, recovering] = [withRecord(0), withRecord(4)];

it("no group is founded while a volume's owner is undiscovered, unless it is written off", async () => {
  const found = [];
  const guard = guardFirstStart({ id: "a", peers: { peers: () => found }, volumeOwners: async () => ["a", "b"] });
  expect(guard(undefined, recovering)).toBe(recovering);
  expect(guard(undefined, founding)).toHaveProperty("abstain");
  await poll(
    () => JSON.stringify(guard(undefined, founding)),
    (answer) => answer.includes("waiting for b"),
  );
  const withoutB = { holder: undefined, epoch: 0, annotations: { "coracle.dev/in-sync-without": "b" } };
  expect(guard(withoutB, founding)).toBe(founding);
  found.push({ id: "b" });
  expect(guard(undefined, founding)).toBe(founding);
});

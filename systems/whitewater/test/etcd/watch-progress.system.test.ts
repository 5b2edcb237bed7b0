import { until } from "@coracle/testing";
import { expect, it, onTestFinished } from "vitest";
import { startServer } from "./testing.ts";

it("a member reports no progress while it is behind the revision that a watch resumes from", async () => {
  const { kv, client, stop } = await startServer({ progressIntervalMs: 1 });
  onTestFinished(stop);
  const stream = client.stream("Watch/Watch");
  const seen: string[] = [];
  stream.on("data", ({ created, header }) => seen.push(created ? "created" : header.revision));
  stream.write({ createRequest: { key: Buffer.from("a"), startRevision: "4", progressNotify: true } });
  stream.write({ progressRequest: {} });
  stream.write({ createRequest: { key: Buffer.from("b") } });
  await until(() => seen.length >= 2);
  for (const key of ["x", "y"]) await kv.put({ key });
  await until(() => seen.length >= 3);
  expect(seen.slice(0, 3)).toEqual(["created", "created", "3"]);
});

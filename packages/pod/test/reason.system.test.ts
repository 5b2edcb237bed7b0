import { once } from "node:events";
import { closeSync, openSync } from "node:fs";
import { type AddressInfo, createServer } from "node:net";
import { expect, it } from "vitest";
import { PodError } from "../src/errors.ts";
import { reasonOf } from "../src/reason.ts";

it("reasonOf names the process that holds a port in use, and says what to do", async () => {
  const [first, second] = [createServer(), createServer()];
  // Leaves a free descriptor below the socket's. Listing the descriptors uses it, and closes it before it is looked at.
  const spare = openSync("/dev/null", "r");
  await once(first.listen(0, "127.0.0.1"), "listening");
  closeSync(spare);
  try {
    const { port } = first.address() as AddressInfo;
    const [error] = await once(second.listen(port, "127.0.0.1"), "listening").then(
      () => [],
      (found) => [found],
    );
    const holder = process.platform === "linux" ? `process ${process.pid} (` : "another program";
    for (const each of [error, new PodError("listen", "no health server", { cause: error })]) {
      expect(reasonOf(each)).toContain(`127.0.0.1:${port} is taken by ${holder}`);
      expect(reasonOf(each)).toContain("choose another port");
      expect(reasonOf(each)).not.toContain("EADDRINUSE");
    }
  } finally {
    first.close();
  }
});

it("reasonOf leaves other error messages unchanged", () => expect(reasonOf(new Error("no disk"))).toBe("no disk"));

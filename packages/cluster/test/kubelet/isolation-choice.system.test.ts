import { expect, it } from "vitest";
import { chooseIsolation } from "../../src/kubelet/isolation/choose.ts";

it("refuses namespaces where there are none, instead of doing without them", async () => {
  await expect(chooseIsolation("namespaces", "/unused", "darwin")).rejects.toThrow(
    "only Linux has the namespaces that this needs: choose isolation `plain` or `auto`",
  );
  expect((await chooseIsolation("auto", "/unused", "darwin")).level).toBe("plain");
});

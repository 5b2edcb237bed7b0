import { expect, it } from "vitest";
import { chooseIsolation } from "../../src/kubelet/isolation/choose.ts";

it("namespace isolation is refused on macOS, where `auto` chooses plain isolation", async () => {
  await expect(chooseIsolation("namespaces", "/unused", "darwin")).rejects.toThrow(
    "only Linux has the namespaces that this needs: choose isolation `plain` or `auto`",
  );
  expect((await chooseIsolation("auto", "/unused", "darwin")).level).toBe("plain");
});

import { expect, it } from "vitest";
import { folderOf } from "../src/deployment/generated-manifests.ts";
import type { System } from "../src/deployment/systems.ts";
import type { Home } from "../src/home.ts";

it("generated keys are stored in a separate folder for each kubeconfig context", () => {
  const home = { dir: "/home" } as Home;
  const folders = [undefined, "staging", "arn:aws:eks:eu-1:7:cluster/staging", "../mezo"].map((context) =>
    folderOf({ name: "mezo" } as System, { home, context }),
  );
  expect(folders).toEqual([
    "/home/mezo",
    "/home/contexts/staging/mezo",
    "/home/contexts/arn%3Aaws%3Aeks%3Aeu-1%3A7%3Acluster%2Fstaging/mezo",
    "/home/contexts/..%2Fmezo/mezo",
  ]);
});

it("generated keys are stored in a separate folder for each further namespace", () => {
  const move = { from: "default", to: "shop" };
  expect(folderOf({ name: "mezo" }, { home: { dir: "/home" } }, move)).toBe("/home/namespaces/shop/mezo");
});

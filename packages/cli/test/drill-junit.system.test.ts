import { mkdtemp, readFile, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, it, onTestFinished, vi } from "vitest";
import { withJunit } from "../src/drill/drill-junit.ts";

it("the JUnit file has an error while the drill runs, and then the reason why it failed", async () => {
  const folder = await mkdtemp(join(tmpdir(), "coracle-junit-"));
  onTestFinished(() => rm(folder, { recursive: true }));
  const file = join(folder, "reports", "drill.xml");
  const run = async () => {
    expect(await readFile(file, "utf8")).toContain('<error message="The drill did not finish.">');
    throw new Error("No cluster runs.");
  };
  await expect(withJunit(file, "./shop/", run)).rejects.toThrow("No cluster runs.");
  expect(await readFile(file, "utf8")).toMatch(/classname="drill.shop".*<error message="No cluster runs.">/);
});

it("a JUnit file that can't be written stops the drill before it begins", async () => {
  const run = vi.fn();
  await expect(withJunit(tmpdir(), "shop", run)).rejects.toThrow("Give --junit another file.");
  expect(run).not.toHaveBeenCalled();
});

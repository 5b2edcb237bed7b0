import { mkdir, writeFile } from "node:fs/promises";
import { dirname, join } from "node:path";
import { expect, it, onTestFinished, vi } from "vitest";
import { watchSettings } from "../src/cluster/settings-watch.ts";
import { tempDir } from "./temp-dir.ts";

it("changed images in config.yaml apply at once; other changes and errors are reported", async () => {
  const folder = tempDir();
  const path = join(folder, "config.yaml");
  const mapped: unknown[] = [];
  const notes: (string | undefined)[] = [];
  const stop = watchSettings(path, { nodes: 1 }, { mapImages: (images) => mapped.push(images) }, (note) =>
    notes.push(note),
  );
  onTestFinished(() => stop());
  await writeFile(path, "images: { tool: { command: [sh] } }\nnodes: 3\n");
  await expect.poll(() => notes.at(-1)).toBe("changes of nodes apply after the next start");
  expect(mapped.at(-1)).toEqual({ tool: { command: ["sh"] } });
  await writeFile(path, "nodes: [\n");
  await expect.poll(() => notes.at(-1)).toMatch(/^not applied: .*config\.yaml is not YAML/);
  await writeFile(path, "nodes: 1\n");
  await expect.poll(() => notes.at(-1)).toBeUndefined();
  expect(mapped.at(-1)).toEqual({});
});

it("config.yaml is polled if its folder can't be watched", async () => {
  const parent = tempDir();
  const path = join(parent, "later", "config.yaml");
  const mapped: unknown[] = [];
  const stop = watchSettings(path, {}, { mapImages: (images) => mapped.push(images) }, () => undefined);
  onTestFinished(() => stop());
  await mkdir(dirname(path));
  await writeFile(path, "images: { tool: { command: [sh] } }\n");
  await expect.poll(() => mapped.at(-1)).toEqual({ tool: { command: ["sh"] } });
});

it("a change of config.yaml while the cluster was starting is applied", async () => {
  const folder = tempDir();
  const path = join(folder, "config.yaml");
  await writeFile(path, "images: { tool: { command: [sh] } }\nnodes: 3\n");
  const [mapImages, note] = [vi.fn(), vi.fn()];
  const stop = watchSettings(path, { nodes: 1 }, { mapImages }, note);
  onTestFinished(() => stop());
  await expect.poll(() => note.mock.calls).toEqual([["changes of nodes apply after the next start"]]);
  expect(mapImages).toHaveBeenCalledWith({ tool: { command: ["sh"] } });
});

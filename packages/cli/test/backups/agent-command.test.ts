import { expect, it } from "vitest";
import { fetchFromAgent } from "../../src/backups/agent-command.ts";
import { tempDir } from "../temp-dir.ts";

it("a fetch shows the agent's progress, and leaves it out of the error", async () => {
  const pod = { status: { phase: "Running", conditions: [{ type: "Ready", status: "True" }] } };
  const kube = { list: async () => ({ items: [pod] }) };
  const agent = { deployment: { kube, system: { name: "db" }, items: [], namespaces: ["n"] }, settings: {} };
  const chunks = ["read 1", ' MiB\n{"error":{"message":"Wrong key."}}\nWrong key.\n'];
  const shown = [];
  const context = {
    log: (line) => shown.push(line),
    async pipe(_pod, _command, { onStderr }) {
      for (const chunk of chunks) onStderr(Buffer.from(chunk));
      return { code: 1, stderr: chunks.join("") };
    },
  };
  await expect(fetchFromAgent({ agent, context }, tempDir())).rejects.toThrow(/^Wrong key.$/);
  expect(shown).toEqual(["read 1 MiB"]);
});

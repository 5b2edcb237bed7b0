import { writeOut } from "@coracle/base/terminal";
import { Command } from "commander";
import { expect, vi } from "vitest";
import { addOperatorCommands } from "../../src/cli/operator-commands.ts";
import { callOperator } from "../../src/operator/client.ts";
import { it } from "./fixture.js";

vi.mock("../../src/operator/client.ts");
vi.mock("@coracle/base/terminal", async (original) => ({ ...(await original()), writeOut: vi.fn() }));

async function printed(status): Promise<string> {
  vi.mocked(callOperator).mockResolvedValue(status);
  const root = new Command();
  addOperatorCommands(root);
  await root.parseAsync(["bridge"], { from: "user" });
  return vi.mocked(writeOut).mock.lastCall[0];
}

it("`bridge` explains how to deposit only once it has an address", async ({ fixture }) => {
  const { status } = fixture;
  expect(await printed(status)).toContain(`${status.address}, with the account`);
  expect(await printed({ ...status, address: undefined })).toMatch(/^deposits .* is off\nwithdrawals /);
});

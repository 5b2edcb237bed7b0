/** Replaces a password while the server runs. No client may be refused meanwhile. */
import { rm, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { expect, it } from "vitest";
import { passwordsFrom } from "../src/server/passwords.ts";
import { send } from "./support/conversation.ts";
import { tempDir } from "./support/fixtures.ts";
import { startSolo } from "./support/solo-server.ts";

it("a password is rotated by allowing both for a while, and the store stays protected if the file disappears", async () => {
  const dir = tempDir();
  const file = join(dir, "password");
  await using solo = await startSolo({ passwords: passwordsFrom(file, []) });
  /** Returns which of the two passwords are accepted. `ping` tells whether one is needed at all. */
  const taken = async () => {
    const answers = ["old", "new"].map((one) => send(solo.server.port, ["auth", one]));
    return (await Promise.all(answers)).map(([answer]) => answer?.startsWith("+OK"));
  };
  const isOpen = async () => (await send(solo.server.port, ["ping"]))[0] === "+PONG";
  expect(await isOpen()).toBe(true);
  for (const [text, old, fresh] of [
    ["old\n", true, false],
    ["new\r\nold\r\n", true, true],
    ["new", false, true],
  ] as const) {
    await writeFile(file, text);
    await expect.poll(taken).toEqual([old, fresh]);
    expect(await isOpen()).toBe(false);
  }
  await rm(dir, { recursive: true });
  await new Promise((resolve) => setTimeout(resolve, 1100));
  expect([await isOpen(), ...(await taken())]).toEqual([false, false, true]);
});

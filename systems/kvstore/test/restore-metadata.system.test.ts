/** A restore keeps the present users and libraries only if the backup has none. */
import { join } from "node:path";
import { expect, it } from "vitest";
import { backup } from "../src/backup/backup.ts";
import { backupContent } from "../src/backup/backup-file.ts";
import { sendContent } from "../src/backup/content.ts";
import { stageRestore } from "../src/backup/upload.ts";
import { Client, callOnce } from "../src/client/client.ts";
import { send } from "./support/conversation.ts";
import { startSolo } from "./support/solo-server.ts";

const defineAs = (name: string) => [
  ["acl", "setuser", name],
  ["function", "load", "replace", `#!lua name=l\nredis.register_function('f', function() return '${name}' end)`],
];

it("a restore that is resumed, and finished on another connection, has the backup's users and libraries", async () => {
  await using solo = await startSolo();
  const { port } = solo.server;
  await send(port, ...defineAs("ann"));
  const { file } = await backup({ target: solo.target, dir: join(solo.dir, "backups"), keep: 1 });
  await send(port, ...defineAs("bob"));
  await using uploader = await Client.open(solo.target);
  const stage = () => stageRestore(uploader, (...args) => sendContent(backupContent(file), ...args));
  await stage();
  const { keptParts, commitCommand } = await stage();
  expect(keptParts).toBeGreaterThan(0);
  await callOnce(solo.target, ...commitCommand);
  expect(await send(port, ["fcall", "f", "0"], ["acl", "getuser", "bob"])).toEqual(["$3 ann", "$-1"]);
});

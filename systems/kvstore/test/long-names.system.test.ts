/** Names and bounds that are as long as the key of a row can be, or longer. */
import { silentLogger } from "@coracle/pod";
import { expect, it, vi } from "vitest";
import { backup } from "../src/backup/backup.ts";
import { restore } from "../src/backup/restore.ts";
import { operation, operationOn, transactionOf } from "../src/store/apply/operations.ts";
import { restoreOperation } from "../src/store/apply/staged-restore.ts";
import { encodeEntry, encodeOperation, type Operation } from "../src/store/encoding/entry.ts";
import { storedValue } from "../src/store/encoding/value.ts";
import { type MetadataKind, metadataArguments } from "../src/store/metadata.ts";
import { send, wordsOf } from "./support/conversation.ts";
import { tempDir } from "./support/fixtures.ts";
import { startSolo } from "./support/solo-server.ts";

const [LONGEST, TOO_LONG] = ["n".repeat(1970), "n".repeat(1971)];
const codeOf = (name: string) => `#!lua name=${name}\nredis.register_function('f', function() return 7 end)`;
const put = (key: string) => operation("put", key, storedValue(Buffer.from("1")));

/** As earlier versions logged it, with names of any length. An empty text removes the name. */
function change(kind: MetadataKind, texts: Record<string, string>): Operation {
  const changes = Object.entries(texts).map(([name, text]) => [name, Buffer.from(text)] as const);
  return operationOn("edit", [Buffer.from("note"), ...metadataArguments(kind, Buffer.from(changes.join()), changes)]);
}

it("a log entry's user or library with too long a name is skipped with a warning, and the rest is applied", async () => {
  const warn = vi.fn();
  await using solo = await startSolo({ logger: { ...silentLogger, warn } });
  const log = (...operations: Operation[]) => solo.log.propose(encodeEntry(1, operations));
  const library = change("libraries", { [TOO_LONG]: codeOf(TOO_LONG) });
  await log(
    restoreOperation("begin", "id"),
    restoreOperation("perform", "id", ["0", ...[library, put("a")].map(encodeOperation)]),
    restoreOperation("finish", "id", ["1"]),
  );
  await log(transactionOf([], [put("b"), change("users", { [TOO_LONG]: "[]", bob: "[]" }), put("c")]));
  await log(change("users", { [TOO_LONG.repeat(3)]: "" }));
  await solo.store.flush();
  const lines = ["set d 1", "exists a b c d", "acl users", "function list"];
  expect(await send(solo.server.port, ...lines.map(wordsOf))).toEqual(["+OK", ":4", "*2 [$3 bob, $7 default]", "*0"]);
  expect(warn.mock.calls).toEqual([
    [expect.stringContaining("a library whose name is too long"), expect.objectContaining({ nameBytes: 1971 })],
    [expect.stringContaining("a user whose name is too long"), expect.objectContaining({ nameBytes: 1971 })],
    [expect.stringContaining("a user whose name is too long"), expect.objectContaining({ nameBytes: 5913 })],
  ]);
});

it("a user and a library with the longest names are restored from a backup", async () => {
  const dir = tempDir();
  await using solo = await startSolo();
  const { port } = solo.server;
  await send(port, wordsOf(`acl setuser ${LONGEST} on nopass +@all`), ["function", "load", codeOf(LONGEST)]);
  await backup({ target: solo.target, dir, keep: 1 });
  await send(port, ["acl", "deluser", LONGEST], ["function", "flush"]);
  await restore({ target: solo.target, path: dir, from: "latest", replace: true });
  await solo.store.flush();
  expect(await send(port, ["auth", LONGEST, "x"], ["fcall", "f", "0"])).toEqual(["+OK", ":7"]);
});

it("a read in a write transaction accepts a group name or range bound longer than the maximum key length", async () => {
  await using solo = await startSolo();
  const { port } = solo.server;
  await send(port, ...["set a 1", "set n 2", "set z 3", "xgroup create A g 0 mkstream"].map(wordsOf));
  await solo.store.flush();
  const long = "n".repeat(9000);
  const inTransaction = async (line: string) =>
    (await send(port, ["multi"], ["del", "none"], wordsOf(line), ["exec"])).at(-1);
  expect(await inTransaction("readrange a nn")).toBe("*2 [:0, *4 [$1 a, $1 1, $1 n, $1 2]]");
  expect(await inTransaction("readrange nn z")).toBe("*2 [:0, *2 [$1 z, $1 3]]");
  expect(await inTransaction(`readrange a ${long}`)).toBe(await inTransaction("readrange a nn"));
  expect(await inTransaction(`readrange ${long} z`)).toBe(await inTransaction("readrange nn z"));
  expect(await inTransaction(`xpending A ${long}`)).toContain("NOGROUP");
});

import { execFile } from "node:child_process";
import { once } from "node:events";
import { createServer } from "node:http";
import { promisify } from "node:util";
import { ownProgram } from "@coracle/testing";
import { expect, it, onTestFinished } from "vitest";

const PROGRAM = ownProgram("systems/whitewater/bin/whitewater.js");

it("get --prefix says when the server has left keys out", async () => {
  const answer = { count: 3, more: true, kvs: [{ key: "a", value: "1" }] };
  const server = createServer((_, response) => response.end(JSON.stringify(answer)));
  onTestFinished(() => void server.close());
  await once(server.listen(0, "127.0.0.1"), "listening");
  const args = [PROGRAM, "--endpoint", `127.0.0.1:${server.address().port}`, "get", "a", "--prefix"];
  expect(await promisify(execFile)(process.execPath, args)).toEqual({
    stdout: "a\n1\n",
    stderr: "Only 1 of 3 keys are shown. For all of them: --limit 0\n",
  });
});

const BINARY = { type: "put", key: btoa("logo"), value: "/w==", encoding: "base64" };

it.each([
  [["get", "logo"], BINARY, "/w==\n", 'The value of "logo"'],
  [["get", "l", "--prefix"], { kvs: [BINARY] }, "logo\n/w==\n", 'The value of "logo"'],
  [["get", "", "--prefix", "--keys-only"], { kvs: [{ ...BINARY, key: "/g==" }] }, "/g==\n", 'The key "/g=="'],
  [["watch", "logo"], BINARY, "PUT\nlogo\n/w==\n", 'The value of "logo"'],
])("%j prints in base64 only what is not text, and says so", async (command, answer, stdout, subject) => {
  let requests = 0;
  // Later requests fail, which ends a watch.
  const server = createServer((_, response) =>
    requests++ === 0 ? response.end(`${JSON.stringify(answer)}\n`) : response.destroy(),
  );
  onTestFinished(() => void server.close());
  await once(server.listen(0, "127.0.0.1"), "listening");
  const args = [PROGRAM, "--endpoint", `127.0.0.1:${server.address().port}`, ...command];
  const output = await promisify(execFile)(process.execPath, args).catch((error) => error);
  expect(output.stdout).toBe(stdout);
  expect(output.stderr).toContain(`${subject} is not UTF-8, and is shown in base64.\n`);
});

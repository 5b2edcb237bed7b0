import { Command } from "commander";
import { expect, it } from "vitest";
import { bitcoinAddress } from "../src/bitcoin/access.ts";
import { runSequencerProgram } from "../src/cli/sequencer.ts";
import { NODE_OPTIONS } from "../src/node/settings.ts";
import { addOptions } from "../src/options/table.ts";
import { readSecret } from "../src/options/token.ts";

function archiveOf(...argv: readonly string[]): unknown {
  const command = new Command().exitOverride().configureOutput({ writeErr: () => undefined });
  return addOptions(command, NODE_OPTIONS).parse(argv, { from: "user" }).opts().archive;
}

it("a boolean option takes true or false, and is true without a value", () => {
  expect([archiveOf("--archive=true"), archiveOf("--archive=false"), archiveOf("--archive")]).toEqual([
    true,
    false,
    true,
  ]);
});

it.each(["0", "1", "off", "yes", "FALSE"])("a boolean option refuses %j", (text) => {
  expect(() => archiveOf("--archive", text)).toThrow("Expected true or false.");
});

it.each(["http://rpc:secret@bitcoin:8332", "http://rpc:secret@bitcoin:port", "http://:secret@bitcoin:8332"])(
  "the Bitcoin URL %s is refused, and the error does not repeat its password",
  (url) => {
    const read = () => bitcoinAddress({ "bitcoin.url": url }, {});
    expect(read).toThrow("expected http://HOST:PORT");
    expect(read).not.toThrow("secret");
  },
);

it("a blank token is refused, and does not count as none", () => {
  expect(() => readSecret("SIGNER_TOKEN", { SIGNER_TOKEN: " \n" })).toThrow("SIGNER_TOKEN is blank");
  expect(() => readSecret("PROVER_TOKEN", { PROVER_TOKEN_FILE: "/dev/null" })).toThrow("PROVER_TOKEN is blank");
  expect(readSecret("SIGNER_TOKEN", { SIGNER_TOKEN: "" })).toBeUndefined();
});

it.each(["rebuild", "audit"])("mojave-sequencer %s reads an option that precedes the command", async (command) => {
  await expect(runSequencerProgram(["--bitcoin.url", "no URL", command])).rejects.toThrow("expected http://HOST:PORT");
});

import { spawn } from "node:child_process";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { expect, it } from "vitest";
import { toHex } from "../../src/bytes/hex.ts";
import { importBlocks } from "../../src/chain/import.ts";
import { openChain } from "../../src/chain/open.ts";
import { ChainStore } from "../../src/chain/store.ts";
import { openStateStore } from "../../src/state/store.ts";
import { accounts, genesis, mineTransfers, testFolder } from "./support.ts";

const child = fileURLToPath(new URL("import-child.mjs", import.meta.url));

/** Kills the import as soon as it reports that it has added block `last`. It gets at most ten blocks further. */
async function importUntilKilled(dir: string, files: readonly string[], last: number): Promise<void> {
  const argv = [child, dir, ...files, String(last + 10)];
  const process = spawn(globalThis.process.execPath, argv, { stdio: ["ignore", "pipe", "inherit"] });
  const ended = new Promise((resolve) => process.once("close", resolve));
  let said = "";
  for await (const chunk of process.stdout) {
    said += chunk;
    if (said.includes(`${last}\n`)) process.kill("SIGKILL");
  }
  await ended;
  expect(said).not.toContain("done");
}

it("a chain is consistent after a kill in the middle of an import, and continues from there", async () => {
  const path = testFolder();
  const source = await openChain({ dir: join(path, "source"), genesis, isTemporary: true });
  const blocks = Buffer.concat(mineTransfers(source, 60));
  const files = [join(path, "genesis.json"), join(path, "chain.rlp")];
  writeFileSync(files[0]!, JSON.stringify(genesis));
  writeFileSync(files[1]!, blocks);
  const dir = join(path, "copy");
  for (const last of [3, 20]) {
    await importUntilKilled(dir, files, last);
    const chain = await openChain({ dir, genesis });
    const { number } = chain.head;
    expect(number).toBeGreaterThanOrEqual(BigInt(last));
    expect(toHex(chain.headHash)).toBe(toHex(source.reader.hashAt(number)!));
    expect(chain.state.account(accounts[0]!.address)?.nonce).toBe(number);
    await chain.close();
  }
  const chain = await openChain({ dir, genesis });
  await importBlocks(
    chain,
    (async function* () {
      yield blocks;
    })(),
  );
  expect(toHex(chain.headHash)).toBe(toHex(source.headHash));
  await Promise.all([chain.close(), source.close()]);
  // Three programs start one after the other.
}, 60_000);

/** After a power failure, the two files may be from different moments. */
it("opening a chain reconciles the block store and the state store when one is behind", async () => {
  const dir = testFolder();
  const chain = await openChain({ dir, genesis });
  mineTransfers(chain, 6);
  const [third, sixth] = [chain.reader.hashAt(3n)!, chain.headHash];
  await chain.close();

  const states = openStateStore({ dir: join(dir, "state") });
  states.rewind({ number: 3n, hash: third });
  await states.close();
  const repaired = await openChain({ dir, genesis });
  expect(toHex(repaired.headHash)).toBe(toHex(sixth));
  expect(repaired.state.account(accounts[0]!.address)?.nonce).toBe(6n);
  await repaired.close();

  const store = new ChainStore(join(dir, "blocks"));
  store.write((writer) => {
    for (const number of [4n, 5n, 6n]) writer.canonical(number, undefined);
    writer.mark("latest", third);
  });
  await store.close();
  const shorter = await openChain({ dir, genesis });
  expect(shorter.head.number).toBe(3n);
  expect(shorter.state.account(accounts[0]!.address)?.nonce).toBe(3n);
  mineTransfers(shorter, 1);
  expect(shorter.head.number).toBe(4n);
  await shorter.close();
});

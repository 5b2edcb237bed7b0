import { mkdtemp, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { checkedJson } from "@coracle/base/integrity";
import { openChain, openCopy } from "@coracle/evm";
import { tempDir } from "@coracle/testing";
import { afterEach, beforeEach, expect, it } from "vitest";
import { FILES, GENESIS, SETTINGS } from "../../src/backup/context.ts";
import { checkBackup } from "../../src/backup/system.ts";
import { consensusStartOf, nextRevision } from "../../src/genesis/consensus-start.ts";
import { chainOptions } from "../../src/node/evm-genesis.ts";
import { genesisOf } from "../node/network.ts";

const dir = tempDir(beforeEach, afterEach);
const first = genesisOf(1);
const REFUSAL = "does not continue its last backup";

/** Chains with the same `seconds` between blocks have the same blocks. */
async function backUp({ height, seconds = 1n, genesis = first, keepFrom = undefined }, previous = undefined) {
  const folder = await mkdtemp(join(dir, "backup-"));
  const chain = await openChain({ dir: join(folder, "evm"), ...chainOptions(genesis), keepFrom });
  while (chain.head.number < height)
    chain.add(chain.build({ timestamp: chain.head.timestamp + seconds, transactions: [] }));
  await chain.close();
  const copy = openCopy(join(folder, "evm"));
  await writeFile(join(folder, FILES.chain), Buffer.concat([...copy.items()]));
  await copy.close();
  const configMaps = [
    { metadata: { name: GENESIS.map }, data: { [GENESIS.file]: JSON.stringify(genesis) } },
    { metadata: { name: SETTINGS.map }, data: {} },
  ];
  await writeFile(join(folder, FILES.objects), checkedJson({ configMaps, secrets: [] }));
  const checked = await checkBackup(folder, previous);
  return { position: { epoch: checked.epoch, index: checked.height }, digest: checked.digest };
}

it.each([
  ["whole", undefined],
  ["pruned", (head) => head],
])("a %s chain that began anew is told from the former one, even once it is longer", async (_, keepFrom) => {
  const previous = await backUp({ height: 2 });
  for (const height of [1, 2, 5])
    await expect(backUp({ height, seconds: 2n, keepFrom }, previous)).rejects.toThrow(REFUSAL);
  for (const height of [2, 5])
    expect((await backUp({ height, keepFrom }, previous)).position).toEqual({ epoch: 1, index: height });
});

it("backups go on after a restore to an earlier block, but not from empty disks or the former revision", async () => {
  const [older, newer] = [await backUp({ height: 1 }), await backUp({ height: 3 })];
  const validators = consensusStartOf(first).validators.map(({ publicKey }) => publicKey);
  const genesis = nextRevision(first, { height: 1, hash: older.digest, validators });
  const restored = await backUp({ height: 1, genesis }, newer);
  expect(restored.position).toEqual({ epoch: 2, index: 1 });
  await expect(backUp({ height: 0, genesis }, newer)).rejects.toThrow(REFUSAL);
  await expect(backUp({ height: 3 }, restored)).rejects.toThrow(REFUSAL);
});

import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { openChain, openCopy } from "@coracle/evm";
import { tempDir } from "@coracle/testing";
import { afterEach, beforeEach, expect, it } from "vitest";
import { CONTAINER, FILES } from "../../src/backup/context.ts";
import { save } from "../../src/backup/save.ts";
import { chainOptions } from "../../src/node/evm-genesis.ts";
import { genesisOf } from "../node/network.ts";

const dir = tempDir(beforeEach, afterEach);
const status = {
  conditions: [{ type: "Ready", status: "True" }],
  containerStatuses: [{ name: CONTAINER, state: { running: {} } }],
};

/** `copies` has what each pod sends. A pod without one reports damage. */
function saveFrom(copies) {
  const items = Object.keys(copies).map((name) => ({ metadata: { name }, status }));
  const data = { "genesis.json": JSON.stringify(genesisOf(1)) };
  const kube = { list: async () => ({ items }), get: async (_, name) => ({ metadata: { name }, data }) };
  const pipe = async ({ name }, [program], { output }) => {
    if (program === "sh") return { code: 0, stderr: "" };
    output.write(copies[name] ?? "");
    return copies[name] ? { code: 0, stderr: "" } : { code: 1, stderr: "data.mdb is damaged." };
  };
  return save({ kube, pipe, log() {} }, { parent: join(dir, "backups"), withKeys: false });
}

it("a backup names the validators whose copies a restore would refuse, and takes the next one's", async () => {
  await (await openChain({ dir: join(dir, "chain"), ...chainOptions(genesisOf(1)) })).close();
  const copy = openCopy(join(dir, "chain"));
  const intact = Buffer.concat([...copy.items()]);
  await copy.close();
  const flipped = Buffer.from(intact);
  flipped[flipped.indexOf(Buffer.from((10n ** 19n).toString(16), "hex"))] ^= 1;

  await expect(saveFrom({ a: undefined, b: flipped })).rejects.toThrow("No backup was made");
  expect(readdirSync(join(dir, "backups"))).toEqual([]);
  const { text, folder } = await saveFrom({ a: undefined, b: flipped, c: intact });
  expect(text).toMatch(/chain of a could not be copied: data.mdb is damaged.\nThe chain of b could not/);
  expect(readFileSync(join(folder, FILES.chain)).equals(intact)).toBe(true);
});

/** Restores the same backup twice into a small API that only stores ConfigMaps. */
import { KubeError } from "@coracle/kube";
import { expect, it } from "vitest";
import { GENESIS, SETTINGS } from "../../src/backup/context.ts";
import { beginRevision, putObjects } from "../../src/backup/objects.ts";
import { genesisOf } from "../node/network.ts";

function storing() {
  const maps = new Map();
  const kube = {
    list: async () => ({ items: [...maps.values()] }),
    get: async (_, name) => maps.get(name),
    create: async (_, map) => {
      if (maps.has(map.metadata.name)) throw new KubeError("already-exists", "it exists");
      maps.set(map.metadata.name, map);
    },
    patch: async (_, name, { data }) => {
      const before = maps.get(name);
      maps.set(name, { ...before, data: { ...before.data, ...data } });
    },
  };
  return { maps, context: { kube, namespace: "default" } as never };
}

const mapOf = ({ map, file }, text) => ({ metadata: { name: map }, data: { [file]: text } });
const last = { height: 7, hash: `0x${"ab".repeat(32)}`, validators: ["cd".repeat(32)] };

it("restoring the same backup again gives the chain id a new revision number", async () => {
  const { maps, context } = storing();
  const saved = [mapOf(GENESIS, JSON.stringify(genesisOf(1))), mapOf(SETTINGS, 'chain-id = "mezo_31611-1"\n')];
  for (const id of ["mezo_31611-2", "mezo_31611-3"]) {
    await putObjects(context, { configMaps: saved, secrets: [] });
    // An attempt that ended here does not count as a revision, and changes nothing for the next one.
    await putObjects(context, { configMaps: saved, secrets: [] });
    expect(await beginRevision(context, last)).toBe(id);
    expect(JSON.parse(maps.get(GENESIS.map).data[GENESIS.file])).toMatchObject({ chain_id: id, initial_height: 8 });
    expect(maps.get(SETTINGS.map).data[SETTINGS.file]).toBe(`chain-id = "${id}"\n`);
  }
});

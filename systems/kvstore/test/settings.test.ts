import { loadConfig } from "@coracle/pod";
import { expect, it } from "vitest";
import { SETTINGS } from "../src/node/settings.ts";

const load = (env: Record<string, string>) => loadConfig(SETTINGS, { argv: [], env });

it("all settings tolerate surrounding blanks, any letter case, and words for true and false", () => {
  const settings = load({
    MIN_IN_SYNC: "2 ",
    REPLICATION_MODE: " Sync\n",
    REPLICATION_ENABLED: "yes",
    FAILSAFE: " Off ",
    READ_FROM_REPLICA: "STALE",
    HOST: " 127.0.0.1 ",
  });
  expect(settings).toMatchObject({
    minInSync: 2,
    replicationMode: "sync",
    replicationEnabled: true,
    failsafe: false,
    readFromReplica: "stale",
    host: "127.0.0.1",
  });
});

it("invalid values are refused, each with its setting's name", () => {
  const wrong = { MIN_IN_SYNC: "two", REPLICATION_MODE: "both", REPLICATION_ENABLED: "maybe", PORT: "5555x" };
  for (const [name, text] of Object.entries(wrong)) expect(() => load({ [name]: text })).toThrow(name);
  // Blanks may be part of a password.
  expect(load({ KVSTORE_PASSWORD: " a " }).password).toBe(" a ");
});

/** The calls for leases, and for the locks and elections that are built on them. */
import { putKeys } from "./keys.ts";
import { type Input, lengthOf, repeat, type Table } from "./suite.ts";

const TTL = 3600;
/** This lease has the keys. */
const id = 1n;
const newId = (i: number): bigint => 2n ** 32n + BigInt(i);

async function grant({ client, i }: Input, keys: number): Promise<object> {
  await client.call("Lease/LeaseGrant", { id: newId(i), ttl: TTL });
  await putKeys(client, keys, `/${i}/`, newId(i));
  return { id: newId(i) };
}

const contender = ({ i }: Input) => ({ name: `/locks/${i}`, lease: id });
const campaign = (input: Input) => input.client.call("Election/Campaign", contender(input));
const elected = (input: Input) => campaign(input).then(() => contender(input));

export const LEASES: Table = {
  name: "leases",
  unit: "keys of a lease, a fifth as many leases",
  small: 10,
  usual: 1000,
  async fill(client, n) {
    await repeat(n / 5, (i) => client.call("Lease/LeaseGrant", { id: id + BigInt(i), ttl: TTL }));
    await putKeys(client, n, "/leased/", id);
  },
  rows: [
    ["Lease/LeaseLeases", "n", () => ({}), { compare: lengthOf("leases") }],
    ["Lease/LeaseTimeToLive", "1", () => ({ id })],
    ["Lease/LeaseTimeToLive with keys", "n", () => ({ id, keys: true }), { compare: lengthOf("keys") }],
    ["Lease/LeaseKeepAlive", "log n", () => ({ id }), { until: () => true }],
    ["Lease/LeaseGrant", "log n", ({ i }) => ({ id: newId(i), ttl: TTL })],
    ["Lease/LeaseRevoke one key", "log n", (input) => grant(input, 1)],
    ["Lease/LeaseRevoke as many keys", "n log n", (input) => grant(input, input.n), { maxCalls: 1 }],
    ["KV/Put with the lease", "log n", () => ({ key: "a", lease: id })],
    ["Lock/Lock", "log n", contender],
    ["Lock/Unlock", "log n", (input) => input.client.call("Lock/Lock", contender(input))],
    ["Election/Campaign", "log n", contender],
    ["Election/Proclaim", "log n", campaign],
    ["Election/Resign", "log n", campaign],
    ["Election/Leader", "log n", elected],
    ["Election/Observe", "log n", elected, { until: () => true }],
  ],
};

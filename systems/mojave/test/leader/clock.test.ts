import { silentLogger } from "@coracle/pod";
import { expect, it } from "vitest";
import { ChainClock } from "../../src/leader/clock.ts";

const HOUR = 3_600_000;

/** A chain that gets a block with the clock's time every second, from this leader or from others. */
function world({ others = async () => [] as number[], beginsAt = 0 } = {}) {
  let [real, error] = [1_000_000_000_000, 0];
  const listeners = [];
  const chain = { head: { timestamp: BigInt(beginsAt) }, subscribe: (listener) => listeners.push(listener) };
  const clock = new ChainClock({
    chain,
    others,
    wall: () => real + error,
    monotonic: () => real - 999_000_000_000,
    logger: silentLogger,
  });
  const add = (timestamp) => {
    chain.head = { timestamp };
    for (const listener of listeners) listener();
  };
  return {
    now: () => BigInt(real / 1000),
    /** Makes the blocks of so many seconds. */
    async mine(seconds) {
      for (let i = 0; i < seconds; i++) {
        real += 1000;
        add(await clock.next());
      }
      return chain.head.timestamp;
    },
    follow(seconds) {
      for (let i = 0; i < seconds; i++) {
        real += 1000;
        add(BigInt(real / 1000));
      }
    },
    leap: (ms) => {
      error += ms;
    },
    real: () => real,
  };
}

it("the chain's clock gives each block the machine's time", async () => {
  const chain = world();
  expect(await chain.mine(5)).toBe(chain.now());
});

it.each([HOUR, -HOUR])("the chain's clock ignores a jump of one machine's clock by %i ms", async (leap) => {
  const chain = world({ others: async () => [chain.real()] });
  await chain.mine(3);
  chain.leap(leap);
  expect(await chain.mine(100)).toBe(chain.now());
});

it.each([HOUR, -HOUR])(
  "the chain's clock keeps its time when a leader takes over whose clock is off by %i ms",
  async (leap) => {
    const chain = world({ others: async () => [chain.real()] });
    chain.leap(leap);
    chain.follow(10);
    expect(await chain.mine(100)).toBe(chain.now());
  },
);

it.each([
  ["the other sequencers' clocks agree", (now) => [now + HOUR]],
  ["no other sequencer answers", () => []],
])("the chain's clock follows a jump of the machine's clock when %s", async (_, clocks) => {
  const chain = world({ others: async () => clocks(chain.real()) });
  await chain.mine(3);
  chain.leap(HOUR);
  expect(await chain.mine(3)).toBe(chain.now() + 3600n);
});

it("the chain's clock never goes back, whatever the last block's timestamp", async () => {
  const ahead = 2_000_000_000;
  const chain = world({ beginsAt: ahead });
  expect(await chain.mine(3)).toBe(BigInt(ahead + 3));
});

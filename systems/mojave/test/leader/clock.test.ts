import { silentLogger } from "@coracle/pod";
import { expect, it } from "vitest";
import { ChainClock } from "../../src/leader/clock.ts";

const HOUR = 3_600_000;
const YEAR = 365 * 24 * HOUR;
/** In seconds. */
const AN_HOUR_AGO = 1_000_000_000 - 3600;

/** A chain that gets a block with the clock's time every second, from this leader or from others. */
function world({ others = async () => [] as number[], beginsAt = 0, bitcoin = undefined } = {}) {
  let [real, error] = [1_000_000_000_000, 0];
  const listeners = [];
  const chain = {
    head: { number: beginsAt ? 1n : 0n, timestamp: BigInt(beginsAt) },
    subscribe: (listener) => listeners.push(listener),
  };
  const clock = new ChainClock({
    chain,
    others,
    bitcoin,
    maxJumpMs: 60_000,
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

it("the chain's clock follows a jump of the machine's clock when another sequencer's clock agrees", async () => {
  let leap = 0;
  const chain = world({ others: async () => [chain.real() + leap] });
  await chain.mine(10);
  leap = HOUR;
  chain.leap(HOUR);
  expect(await chain.mine(3)).toBe(chain.now() + 3600n);
});

it("silence confirms no jump: a wrong clock moves the chain by less than the time for which it was wrong", async () => {
  const chain = world();
  await chain.mine(10);
  chain.leap(YEAR);
  expect(await chain.mine(60)).toBe(chain.now());
  expect((await chain.mine(600)) - chain.now()).toBeLessThanOrEqual(600n);
});

it.each([
  [YEAR, "another sequencer", (now) => ({ others: async () => [now()] })],
  [YEAR, "Bitcoin", (now) => ({ bitcoin: async () => now() })],
  [-YEAR, "both", (now) => ({ others: async () => [now()], bitcoin: async () => now() })],
  [0, "a sequencer that is a year ahead", (now) => ({ others: async () => [now() + YEAR] })],
])("after an outage, a leader whose clock is off by %i ms gets the right time by asking %s", async (leap, _, asked) => {
  const chain = world({ beginsAt: AN_HOUR_AGO, ...asked(() => chain.real()) });
  chain.leap(leap);
  expect(await chain.mine(1)).toBe(chain.now());
  expect(await chain.mine(30)).toBe(chain.now());
});

it("the last sequencer makes blocks at once after an outage, and catches up in as much time again", async () => {
  const chain = world({ beginsAt: AN_HOUR_AGO });
  expect(await chain.mine(1)).toBe(BigInt(AN_HOUR_AGO + 1));
  expect(await chain.mine(3700)).toBe(chain.now());
});

it("the chain's clock never goes back, whatever the last block's timestamp", async () => {
  const ahead = 2_000_000_000;
  const chain = world({ beginsAt: ahead });
  expect(await chain.mine(3)).toBe(BigInt(ahead + 3));
});

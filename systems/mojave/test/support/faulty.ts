import { BitcoinError } from "../../src/bitcoin/errors.ts";

/** The leader may end before or after any call. */
export function faulty(target, random, term, chance) {
  return new Proxy(target, {
    get: (_, name) => {
      const found = Reflect.get(target, name, target);
      if (typeof found !== "function") return found;
      return async (...given) => {
        if (random.chance(chance)) term.end();
        if (term.signal.aborted) throw new BitcoinError("away", "The leader has ended.");
        const result = await found.apply(target, given);
        if (random.chance(chance)) term.end();
        term.signal.throwIfAborted();
        return result;
      };
    },
  });
}

/** What a leader of the released version does to the records that later versions share with it. */
import { encodeRlp } from "@coracle/evm";
import { COINS, decodeCoin } from "../../../src/bridge/ledger/coins.ts";
import type { RecordChange, Records } from "../../../src/records/records.ts";

/** Its first write after Bitcoin has undone the blocks above this height. The locator follows in a second one. */
export const coinsAfterUndoing = (records: Records, height: number): readonly RecordChange[] =>
  [...records.list(COINS)].flatMap(([name, value]): readonly RecordChange[] => {
    const coin = decodeCoin(name, value);
    if (coin.height > height) return [[name, undefined]];
    return (coin.spentAt ?? 0) > height ? [[name, encodeRlp([coin.satoshis, coin.height, 0])]] : [];
  });

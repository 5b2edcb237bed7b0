// Reads the state in the folder that it is given, again and again, and posts which balances it has seen together, until block `last` is there.
import { parentPort, workerData } from "node:worker_threads";
import { openStateStore, toWord } from "../../dist/index.js";

const store = openStateStore({ dir: workerData.dir, readOnly: true });
for (let number = 0n; number < workerData.last;) {
  if (store.head) {
    number = store.head.block.number;
    const reader = store.reader();
    const balances = Array.from({ length: 60 }, (_, index) => reader.account(toWord(index).subarray(12)).balance);
    parentPort.postMessage({ number, balances: [...new Set(balances)] });
  }
  await new Promise(setImmediate);
}
await store.close();

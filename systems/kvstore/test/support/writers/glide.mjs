// A writer (../writer.ts) with Valkey GLIDE. The first argument is the library's path.
import { createRequire } from "node:module";
import { setTimeout as sleep } from "node:timers/promises";

const [library, mode, host, port, prefix] = process.argv.slice(2);
const { GlideClient, GlideClusterClient, Logger } = createRequire(import.meta.url)(library);
Logger.init("off");
const client = await (mode === "cluster" ? GlideClusterClient : GlideClient).createClient({
  addresses: [{ host, port: Number(port) }],
  requestTimeout: 10_000,
  advancedConfiguration: { connectionTimeout: 10_000 },
});
for (let n = 0; ; n++) {
  try {
    await client.rpush(`${prefix}{${n % 4}}`, [String(n)]);
    console.log(`ok ${n}`);
  } catch (error) {
    console.log(`error ${n} ${error.message}`);
  }
  await sleep(20);
}

/**
 * The AWS SDK's client, with one bucket behind it. As with S3, a listing shows every write that has ended, but may come in
 * short pages, and a request that has failed or was given up may take effect all the same. A fault of a pod's syncs is one of
 * its requests here.
 */
import { Readable } from "node:stream";
import { partitionPoint } from "../../packages/drill/dist/anomalies/order.js";
import { Machine } from "../machine/machine.ts";
import { faultOf } from "./file-calls.ts";
import { timerPromises } from "./timers.ts";

interface Request {
  readonly Key: string;
  readonly Body: Uint8Array;
  readonly Prefix?: string;
  readonly Delimiter?: string;
  readonly StartAfter?: string;
  readonly ContinuationToken?: string;
}

/** A long run leaves so many objects that a listing must not look at all of them. */
class Objects extends Map<string, Buffer> {
  readonly #sorted: string[] = [];

  override set(key: string, content: Buffer): this {
    if (!this.has(key)) this.#sorted.splice(this.#countUpTo(key), 0, key);
    return super.set(key, content);
  }

  override delete(key: string): boolean {
    if (this.has(key)) this.#sorted.splice(this.#countUpTo(key) - 1, 1);
    return super.delete(key);
  }

  keyAfter(text: string): string | undefined {
    return this.#sorted[this.#countUpTo(text)];
  }

  #countUpTo(text: string): number {
    return partitionPoint(this.#sorted, (key) => key <= text);
  }
}

const MAX_KEYS = 1000;
const buckets = new WeakMap<Machine, Objects>();

const errorOf = (name: string, httpStatusCode: number): Error =>
  Object.assign(new Error(name), { name, $metadata: { httpStatusCode } });

function list(objects: Objects, { Prefix = "", Delimiter, StartAfter = "", ContinuationToken = "" }: Request) {
  const { random } = Machine.running;
  const folded = (key: string): string => (Delimiter && key.slice(0, key.indexOf(Delimiter, Prefix.length) + 1)) || key;
  const names: string[] = [];
  const first = objects.has(Prefix) ? Prefix : objects.keyAfter(Prefix);
  for (let key = StartAfter < Prefix ? first : objects.keyAfter(StartAfter); key?.startsWith(Prefix);) {
    const name = folded(key);
    if (name > ContinuationToken) names.push(name);
    key = objects.keyAfter(name === key ? key : `${name}\uffff`);
  }
  const page = names.slice(0, random.chance(0.1) ? 1 + random.int(10) : MAX_KEYS);
  return {
    Contents: page.flatMap((Key) => (objects.has(Key) ? { Key, Size: objects.get(Key)?.length } : [])),
    CommonPrefixes: page.flatMap((name) => (objects.has(name) ? [] : { Prefix: name })),
    IsTruncated: page.length < names.length,
    NextContinuationToken: page.at(-1),
  };
}

/** No object here is large enough for a multipart upload. */
const OPERATIONS: Readonly<Record<string, (objects: Objects, request: Request) => object>> = {
  ListObjectsV2: list,
  PutObject: (objects, { Key, Body }) => objects.set(Key, Buffer.from(Body)) && {},
  DeleteObject(objects, { Key }) {
    objects.delete(Key);
    return {};
  },
  GetObject(objects, { Key }) {
    const content = objects.get(Key);
    if (!content) throw errorOf("NoSuchKey", 404);
    return { Body: Readable.from([Buffer.from(content)]) };
  },
};

interface Command {
  run(objects: Objects): object;
}

class S3Client {
  async send(command: Command, { abortSignal: signal }: { abortSignal: AbortSignal }): Promise<object> {
    const [machine, { code, delayMs }] = [Machine.running, faultOf("sync", "/bucket")];
    const { random, scheduler } = machine;
    const objects = buckets.get(machine) ?? new Objects();
    buckets.set(machine, objects);
    const latencyMs = random.between(5, random.chance(0.01) ? 1000 : 40) + delayMs;
    let answer: object = errorOf("SlowDown", 503);
    // It arrives also if its sender has ended meanwhile.
    scheduler.after(random.next() * Math.floor(latencyMs), () => {
      try {
        if (!code) answer = command.run(objects);
        else if (random.chance(0.5)) command.run(objects);
      } catch (error) {
        answer = error as Error;
      }
    });
    await timerPromises.setTimeout(latencyMs, undefined, { signal });
    if (answer instanceof Error) throw answer;
    return answer;
  }

  destroy(): void {}
}

const commands = Object.entries(OPERATIONS).map(([name, operation]) => [
  `${name}Command`,
  class implements Command {
    readonly run: Command["run"];

    constructor(request: Request) {
      this.run = (objects) => operation(objects, request);
    }
  },
]);

export const s3: object = { S3Client, ...Object.fromEntries(commands) };

/**
 * Commands of operators and tools. The answers must equal those of a real Redis, except for what is specific to each
 * server.
 */
import { describe, expect, it } from "vitest";
import { received, send, type Words, wordsOf } from "./support/conversation.ts";
import { sharedRedis74, sharedSolo } from "./support/fixtures.ts";
import { redis74 } from "./support/redis-server.ts";

const solo = sharedSolo();

const here = (...lines: string[]) => send(solo.server.port, ...lines.map(wordsOf));

/** One command a line. */
const CONVERSATIONS: Readonly<Record<string, string>> = {
  config: `config set slowlog-max-len 5
    config get slowlog-max-len
    config set slowlog-max-len x
    config set hash-max-ziplist-entries 100 list-max-listpack-size -1
    config get hash-max-listpack-entries
    config set set-max-intset-entries -1
    config set slowlog-max-len -1
    config set slowlog-log-slower-than -1 latency-monitor-threshold 7
    config get latency-monitor-threshold
    config set slowlog-max-len 9 latency-monitor-threshold -5
    config get slowlog-max-len
    config set nosuch 1
    config set slowlog-max-len
    config set slowlog-max-len 1 slowlog-max-len 2
    config set latency-tracking maybe
    config set latency-tracking-info-percentiles "50 101"
    config set latency-tracking-info-percentiles x
    config set latency-tracking-info-percentiles "50 99 99.9"
    config get latency-tracking-info-percentiles
    config get tracking-table-max-keys
    config set save "" maxmemory 0
    config rewrite
    config resetstat
    config set slowlog-max-len 128 latency-monitor-threshold 0 slowlog-log-slower-than 10000`,
  "SLOWLOG and LATENCY": `slowlog reset
    slowlog len
    slowlog get
    slowlog get -1
    slowlog get -2
    slowlog get x
    slowlog get 1 2
    slowlog nosuch
    latency latest
    latency history command
    latency reset
    latency reset command x
    latency history
    latency histogram nosuch
    latency nosuch`,
  clients: `client reply maybe
    client no-evict maybe
    client pause x
    client pause -1
    client pause 10 some
    client unpause
    client pause
    client getredir
    client trackinginfo
    client caching yes
    client tracking maybe
    client tracking on optin
    client caching no
    client caching maybe
    client caching yes
    client trackinginfo
    client tracking on optout
    client tracking on bcast
    client tracking off
    client tracking on optin optout
    client tracking on prefix a
    client tracking on bcast optin
    client tracking on bcast prefix a prefix ab
    client tracking on bcast prefix b prefix a
    client tracking on bcast prefix abc
    client trackinginfo
    client getredir
    client tracking off
    client tracking on redirect 999999
    client tracking on redirect x
    client tracking on noloop
    client trackinginfo
    client tracking on foo
    client tracking off`,
  "CLUSTER, MODULE, MOVE, SWAPDB and COMMAND": `cluster info
    cluster nodes x
    cluster nosuch
    cluster
    readonly
    readwrite
    asking
    module list
    module nosuch
    set a 1
    move a 0
    move a 1
    move a x
    swapdb 0 0
    swapdb 0 1
    swapdb x 0
    swapdb 0 x
    command info get|key config|get|x nosuch
    command list filterby pattern get
    command list filterby pattern config|*re*t?*
    command list filterby module x`,
  users: `acl whoami
    acl users
    acl list
    acl getuser default
    acl getuser nobody
    acl cat
    acl cat nosuch
    acl cat geo
    acl cat transaction
    acl genpass 0
    acl genpass 5000
    acl genpass x
    acl deluser default
    acl deluser nobody
    acl setuser "a b" on
    acl setuser bob on >secret ~a* %R~b* &news* +@read +set
    acl list
    acl getuser bob
    acl setuser bob nosuch
    acl setuser bob +nosuch
    acl setuser bob +@nosuch
    acl setuser bob <wrong
    acl setuser bob #123
    acl setuser bob !123
    acl setuser bob allkeys ~x
    acl setuser bob allchannels &x
    acl setuser bob (~c
    acl setuser bob "(~c* +@write -del)"
    acl setuser bob %X~a
    acl setuser bob +config|get|x
    acl setuser bob +config|nosuch
    acl list
    acl dryrun bob get a1
    acl dryrun bob get b1
    acl dryrun bob get z
    acl dryrun bob set a1 x
    acl dryrun bob set b1 x
    acl dryrun bob set c1 x
    acl dryrun bob set c1 x get
    acl dryrun bob del c1
    acl dryrun bob del a1
    acl dryrun bob publish news x
    acl dryrun bob get
    acl dryrun bob nosuch x
    acl dryrun nobody get x
    acl dryrun default get x
    acl setuser bob clearselectors -set reset
    acl setuser bob -memory|doctor +debug|object +save
    acl setuser bob -debug|object
    acl setuser bob reset +@all -debug
    acl list
    acl setuser bob reset
    acl setuser bob +get|a|b
    acl setuser bob +config|get|a
    acl list
    acl log x
    acl log reset
    acl setuser bob reset on >one >two nopass
    acl getuser bob
    auth bob whatever
    acl whoami
    acl deluser bob`,
};

describe.skipIf(!redis74())("administration commands reply as a real Redis does", () => {
  const redis = sharedRedis74();

  it.each(Object.keys(CONVERSATIONS))("%s", async (name) => {
    // Keep slow commands out of both logs, because any command can be slow on a busy machine.
    const quiet = wordsOf("config set slowlog-log-slower-than -1 latency-monitor-threshold 0");
    for (const port of [solo.server.port, redis.port]) await send(port, quiet, ["latency", "reset"]);
    for (const version of ["2", "3"]) {
      const lines = (CONVERSATIONS[name] ?? "").split("\n").map((line) => wordsOf(line.trim()));
      const commands: Words[] = [["hello", version], ...lines];
      const [ours, theirs] = [await send(solo.server.port, ...commands), await send(redis.port, ...commands)];
      const sorted = (answer: string): string =>
        answer.startsWith("*") && / (geoadd|multi|config\|rewrite)\b/.test(answer)
          ? answer
              .split(/, | \[|\]/)
              .sort()
              .join()
          : answer;
      const shown = (answers: readonly string[]) => received(commands, answers.map(sorted)).slice(1);
      expect(shown(ours)).toEqual(shown(theirs));
    }
  });
});

describe("INFO", () => {
  const fieldsOf = (answer = ""): Record<string, string> =>
    Object.fromEntries([...answer.matchAll(/^([a-z]\S*?):(.*?)\r?$/gm)].map(([, name, value]) => [name, value]));

  it("reports correct values in the fields that Prometheus exporters read", async () => {
    await here("flushall", "config resetstat", "set a 1 px 99999", "set b 2", "get a", "get a", "get none", "incr x y");
    const { keyspace_hits, keyspace_misses, db0, cmdstat_get, errorstat_ERR, ...fields } = fieldsOf(
      (await here("info all"))[0],
    );
    expect([keyspace_hits, keyspace_misses]).toEqual(["2", "1"]);
    expect(db0).toMatch(/^keys=2,expires=1,avg_ttl=\d{5},subexpiry=0$/);
    expect(cmdstat_get).toMatch(/^calls=3,usec=\d+,usec_per_call=\d+\.\d\d,rejected_calls=0,failed_calls=0$/);
    expect(errorstat_ERR).toBe("count=1");
    expect(fields.cmdstat_incr).toMatch(/calls=0,.*rejected_calls=1/);
    expect(fields.latency_percentiles_usec_set).toMatch(/^p50=\d+\.\d{3},p99=\d+\.\d{3},p99.9=\d+\.\d{3}$/);
    for (const name of [
      "used_memory",
      "used_memory_rss",
      "used_cpu_user",
      "rdb_last_save_time",
      "instantaneous_ops_per_sec",
    ])
      expect(Number(fields[name])).toBeGreaterThanOrEqual(0);
  });

  it("adds no command statistics for unknown subcommands, but counts a script's custom errors", async () => {
    await here("config resetstat", "client nosuch1", "client nosuch2", `eval "return redis.error_reply('MADE up')" 0`);
    const fields = fieldsOf((await here("info all"))[0]);
    expect(Object.keys(fields).filter((name) => name.startsWith("cmdstat_client"))).toEqual(["cmdstat_client"]);
    expect(fields.errorstat_MADE).toBe("count=1");
  });

  it("shows only the requested sections, and omits Commandstats by default", async () => {
    const [brief, named, several] = await here("info", "info commandstats", "info cpu keyspace");
    expect(brief).not.toContain("# Commandstats");
    expect(named).toContain("# Commandstats");
    expect(several?.match(/# \w+/g)).toEqual(["# CPU", "# Keyspace"]);
  });
});

describe("SLOWLOG", () => {
  it("lists commands with their arguments, shortened and with passwords redacted", async () => {
    await here("config set slowlog-log-slower-than 0", "slowlog reset");
    const long = "x".repeat(200);
    const answers = await here(`set a ${long}`, "auth default secret", "acl setuser x >secret", "slowlog get");
    await here("config set slowlog-log-slower-than 10000", "acl deluser x");
    expect(answers[3]).toContain("... (72 more bytes)");
    expect(answers[3]).toContain("(redacted)");
    expect(answers[3]).not.toContain("secret");
  });

  it("shows a command of 32 words in full, and 31 words of a longer one", async () => {
    await here("config set slowlog-log-slower-than 0");
    const exists = (keys: number) => `exists ${Array.from({ length: keys }, (_, i) => `k${i + 1}`).join(" ")}`;
    const [, whole, , cut] = await here(exists(31), "slowlog get 1", exists(32), "slowlog get 1");
    await here("config set slowlog-log-slower-than 10000");
    expect(whole).toContain("$3 k30, $3 k31]");
    expect(cut).toContain("$3 k30, $22 ... (2 more arguments)]");
  });
});

describe("LATENCY", () => {
  it("HISTOGRAM reports the calls of each command and subcommand", async () => {
    await here("config resetstat", "get a", "get b", "config get save");
    const [histogram] = await here("latency histogram get config");
    expect(histogram).toMatch(/\$3 get, \*4 \[\$5 calls, :2, \$14 histogram_usec/);
    expect(histogram).toContain("config|get");
  });
});

it("CONFIG SET reports `constructor` as an unknown option", async () => {
  expect(await here("config set constructor 1")).toEqual([
    "-ERR Unknown option or number of arguments for CONFIG SET - 'constructor'",
  ]);
});

/** Redis' command categories, by which users are given rights. Commands that only kvstore has are included. */

/** Full command names, such as `config|get`. Commands that are not in `fast` are slow. */
const NAMES: Readonly<Record<string, string>> = {
  keyspace: `
    copy dbsize del delete dump exists expire expireat expiretime flushall flushdb keys move object|encoding
    object|freq object|help object|idletime object|refcount persist pexpire pexpireat pexpiretime pttl randomkey
    rename renamenx restore scan swapdb touch ttl type unlink`,
  read: `
    bitcount bitfield_ro bitpos dbsize dump exists expiretime geodist geohash geopos georadius_ro georadiusbymember_ro
    geosearch get getbit getrange hexists hget hgetall hkeys hlen hmget hrandfield hscan hstrlen hvals keys lcs lindex
    llen lpos lrange memory|usage mget object|encoding object|freq object|idletime object|refcount pexpiretime pfcount
    pttl randomkey read readrange scan scard sdiff sinter sintercard sismember smembers smismember snapshot sort_ro
    srandmember sscan strlen substr sunion touch ttl type xinfo|consumers xinfo|groups xinfo|stream xlen xpending
    xrange xread xrevrange zcard zcount zdiff zinter zintercard zlexcount zmscore zrandmember zrange zrangebylex
    zrangebyscore zrank zrevrange zrevrangebylex zrevrangebyscore zrevrank zscan zscore zunion
    hexpiretime hpexpiretime hpttl httl`,
  write: `
    append batchput bitfield bitop blmove blmpop blpop brpop brpoplpush bzmpop bzpopmax bzpopmin copy decr decrby del
    delete expire expireat flushall flushdb function|delete function|flush function|load function|restore geoadd
    georadius georadiusbymember geosearchstore getdel getex getset hdel hincrby hincrbyfloat hmset hset hsetnx incr
    incrby incrbyfloat linsert lmove lmpop lpop lpush lpushx lrem lset ltrim move mset msetnx persist pexpire
    pexpireat pfadd pfmerge psetex put rename renamenx replacement replacement|begin replacement|do replacement|finish
    replacement|help replacement|hold replacement|more replacement|more-part replacement|part replacement|parts replacement|rows
    restore rpop rpoplpush rpush rpushx sadd sdiffstore set setbit setex setnx setrange sinterstore smove sort spop
    srem sunionstore swapdb unlink xack xadd xautoclaim xclaim xdel xgroup|create xgroup|createconsumer
    xgroup|delconsumer xgroup|destroy xgroup|setid xreadgroup xsetid xtrim zadd zdiffstore zincrby zinterstore zmpop
    zpopmax zpopmin zrangestore zrem zremrangebylex zremrangebyrank zremrangebyscore zunionstore
    hexpire hexpireat hpersist hpexpire hpexpireat`,
  set: `
    sadd scard sdiff sdiffstore sinter sintercard sinterstore sismember smembers smismember smove sort sort_ro spop
    srandmember srem sscan sunion sunionstore`,
  sortedset: `
    bzmpop bzpopmax bzpopmin sort sort_ro zadd zcard zcount zdiff zdiffstore zincrby zinter zintercard zinterstore
    zlexcount zmpop zmscore zpopmax zpopmin zrandmember zrange zrangebylex zrangebyscore zrangestore zrank zrem
    zremrangebylex zremrangebyrank zremrangebyscore zrevrange zrevrangebylex zrevrangebyscore zrevrank zscan zscore
    zunion zunionstore`,
  list: `
    blmove blmpop blpop brpop brpoplpush lindex linsert llen lmove lmpop lpop lpos lpush lpushx lrange lrem lset ltrim
    rpop rpoplpush rpush rpushx sort sort_ro`,
  hash: `
    hdel hexists hget hgetall hincrby hincrbyfloat hkeys hlen hmget hmset hrandfield hscan hset hsetnx hstrlen hvals
    hexpire hexpireat hexpiretime hpersist hpexpire hpexpireat hpexpiretime hpttl httl`,
  string: `
    append batchput decr decrby get getdel getex getrange getset incr incrby incrbyfloat lcs mget mset msetnx psetex
    put read readrange set setex setnx setrange strlen substr`,
  bitmap: "bitcount bitfield bitfield_ro bitop bitpos getbit setbit",
  hyperloglog: "pfadd pfcount pfmerge",
  geo: `
    geoadd geodist geohash geopos georadius georadius_ro georadiusbymember georadiusbymember_ro geosearch
    geosearchstore`,
  stream: `
    xack xadd xautoclaim xclaim xdel xgroup|create xgroup|createconsumer xgroup|delconsumer xgroup|destroy
    xgroup|setid xinfo|consumers xinfo|groups xinfo|help xinfo|stream xlen xpending xrange xread xreadgroup xrevrange
    xsetid xtrim`,
  pubsub: `
    psubscribe publish pubsub|channels pubsub|numpat pubsub|numsub pubsub|shardchannels pubsub|shardnumsub
    punsubscribe spublish ssubscribe subscribe sunsubscribe unsubscribe`,
  admin: `
    acl|deluser acl|dryrun acl|getuser acl|list acl|load acl|log acl|save acl|setuser acl|users client|kill
    client|list client|no-evict client|pause client|unblock client|unpause config|get config|resetstat config|rewrite
    config|set failover lastsave latency|doctor latency|histogram latency|history latency|latest latency|reset
    module|list monitor replacement replacement|begin replacement|do replacement|finish replacement|help replacement|hold
    replacement|more replacement|more-part replacement|part replacement|parts replacement|rows role slowlog|get
    slowlog|len slowlog|reset snapshot status`,
  fast: `
    append asking auth bitfield_ro bzpopmax bzpopmin dbsize decr decrby discard echo exists expire expireat expiretime
    get getbit getdel getex getset hdel hello hexists hget hincrby hincrbyfloat hlen hmget hmset hset hsetnx hstrlen
    incr incrby incrbyfloat lastsave llen lpop lpush lpushx mget move multi persist pexpire pexpireat pexpiretime
    pfadd ping pttl publish quit readonly readwrite renamenx reset role rpop rpush rpushx sadd scard select setnx
    sismember smismember smove spop spublish srem strlen swapdb time touch ttl type unlink unwatch watch xack xadd
    xautoclaim xclaim xdel xlen xsetid zadd zcard zcount zincrby zlexcount zmscore zpopmax zpopmin zrank zrem zrevrank
    zscore hexpire hexpireat hexpiretime hpersist hpexpire hpexpireat hpexpiretime hpttl httl`,
  blocking: "blmove blmpop blpop brpop brpoplpush bzmpop bzpopmax bzpopmin wait waitaof xread xreadgroup",
  dangerous: `
    acl|deluser acl|dryrun acl|getuser acl|list acl|load acl|log acl|save acl|setuser acl|users client|kill
    client|list client|no-evict client|pause client|unblock client|unpause config|get config|resetstat config|rewrite
    config|set failover flushall flushdb info keys lastsave latency|doctor latency|histogram latency|history
    latency|latest latency|reset module|list monitor replacement replacement|begin replacement|do replacement|finish
    replacement|help replacement|hold replacement|more replacement|more-part replacement|part replacement|parts replacement|rows
    restore role slowlog|get slowlog|len slowlog|reset snapshot sort sort_ro status swapdb`,
  connection: `
    asking auth client|caching client|getname client|getredir client|help client|id client|info client|kill
    client|list client|no-evict client|no-touch client|pause client|reply client|setinfo client|setname
    client|tracking client|trackinginfo client|unblock client|unpause command command|count command|docs
    command|getkeys command|help command|info command|list echo hello ping quit readonly readwrite reset select wait
    waitaof`,
  transaction: "discard exec multi unwatch watch",
  scripting: `
    eval eval_ro evalsha evalsha_ro fcall fcall_ro function|delete function|dump function|flush function|help
    function|kill function|list function|load function|restore function|stats script|exists script|flush script|help
    script|kill script|load`,
};

const SETS: ReadonlyMap<string, ReadonlySet<string>> = new Map(
  Object.entries(NAMES).map(([category, names]) => [category, new Set(names.trim().split(/\s+/))]),
);
const SLOW = "slow";

/** In Redis' order. */
export const CATEGORIES: readonly string[] = [...SETS.keys()].flatMap((name) =>
  name === "fast" ? [name, SLOW] : [name],
);

/** Whether the command with that full name belongs to the category. */
export const isIn = (category: string, name: string): boolean =>
  category === SLOW ? !isIn("fast", name) : SETS.get(category)?.has(name) === true;

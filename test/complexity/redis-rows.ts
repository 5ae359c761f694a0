// The requests of the test of complexity. The `complexity` of each command in Redis' reference decides their table.

/**
 * Their work is constant or logarithmic in the size of the keys, because they name, return or remove a fixed number of items.
 * `|` separates rows, and `;` the requests of a row. `fillOf` has the keys.
 */
const flat = `
  GET number|SET string v|SET hash v|SET string v KEEPTTL|SET string v NX|SETNX string v|SETEX string 9 v
  PSETEX string 9 v|GETSET number v|GETDEL number|GETEX number EX 9|MGET number hash|MSET string v list v|MSETNX string v
  MSETEX 1 string v EX 9|STRLEN string|APPEND string v|APPEND string v; GETRANGE string 0 9|GETRANGE string 5 50
  SUBSTR string -9 -1|SETRANGE string 500 v|INCR number|DECR number|INCRBY number 2|DECRBY number 2|INCREX number
  INCRBYFLOAT number 0.5|DELEX hash|DELEX number IFEQ 1|DELIFEQ number 1|VGET number|VDEL number |VSET number  v

  GETBIT string 999|SETBIT string 999 1; SETBIT string 999 0|BITCOUNT string 5 50|BITPOS string 1 5 50
  BITFIELD string INCRBY u8 999 1|BITFIELD_RO string GET u8 999
  PFADD sketch a b c d e f g h i j k l|PFCOUNT sketch|PFMERGE new sketch

  DEL hash set scores list stream string|UNLINK hash set scores list stream string|EXISTS hash|TOUCH hash|TYPE hash
  EXPIRE hash 9|EXPIRE hash -1|PEXPIRE list 9|EXPIREAT set 9999|PEXPIREAT timed 9999999|TTL key:7|PTTL key:7|EXPIRETIME key:7
  PEXPIRETIME key:7|PERSIST key:7|RANDOMKEY|DBSIZE|FLUSHDB ASYNC|FLUSHALL ASYNC|SWAPDB 0 1|SCAN 0|SCAN 0 TYPE hash
  RENAME number hash|RENAME scores list|RENAME string new|RENAMENX timed new|MOVE stream 1|COPY number hash REPLACE
  OBJECT ENCODING string|OBJECT ENCODING hash|OBJECT ENCODING set|OBJECT ENCODING scores|OBJECT IDLETIME hash
  MEMORY USAGE hash|MEMORY USAGE stream|PEEK hash 0|PEEK list 0|PEEK scores 0|PEEK set 0|PEEK stream 0

  HSET hash new v|HSET timed #middle v|HMSET hash #middle v|HSETNX hash new v|HGET hash #middle|HMGET timed #middle #last
  HLEN hash|HLEN timed|HEXISTS hash #middle|HSTRLEN hash #middle|HDEL hash #middle|HDEL timed #middle|HINCRBY hash new 1
  HINCRBYFLOAT hash new 0.5|HRANDFIELD hash|HRANDFIELD timed 5 WITHVALUES|HRANDFIELD hash -5|HSCAN hash 0|HSCAN timed 99999
  HEXPIRE hash 9 FIELDS 1 #middle|HPEXPIRE timed 9 FIELDS 1 #middle|HEXPIREAT timed 9999 FIELDS 1 #last
  HPEXPIREAT timed 9999999 FIELDS 1 #last|HTTL timed FIELDS 1 #middle|HPTTL timed FIELDS 1 #middle
  HEXPIRETIME timed FIELDS 1 #middle|HPEXPIRETIME timed FIELDS 1 #middle|HPERSIST timed FIELDS 1 #middle
  HSETEX timed EX 9 FIELDS 1 new v|HGETEX timed PERSIST FIELDS 1 #middle|HGETDEL timed FIELDS 1 #middle

  SADD set new|SREM set #middle|SCARD set|SISMEMBER set #middle|SMISMEMBER set #middle new|SMOVE set few #middle|SPOP set
  SPOP set 5|SRANDMEMBER set|SRANDMEMBER set 5|SRANDMEMBER set -5|SSCAN set 0|SINTER set few|SINTERSTORE hash set few
  SINTERCARD 2 set few|SINTERCARD 2 set set LIMIT 5|SDIFF few set|SDIFFSTORE hash few set

  ZADD scores #middle new|ZADD scores GT 1e9 #middle|ZINCRBY scores 1e9 #middle|ZREM scores #middle|ZCARD scores
  ZSCORE scores #middle|ZMSCORE scores #middle #last|ZRANK scores #middle|ZREVRANK scores #middle|ZPOPMIN scores
  ZPOPMAX scores 5|ZMPOP 1 scores MIN COUNT 5|BZPOPMIN scores 0|BZPOPMAX scores 0|BZMPOP 0 1 scores MAX|ZRANDMEMBER scores
  ZRANDMEMBER scores 5 WITHSCORES|ZSCAN scores 0|ZRANGE scores #middle +inf BYSCORE LIMIT 0 5|ZRANGE scores -9 -1
  ZREVRANGE scores 500 509|ZRANGEBYSCORE scores -inf +inf LIMIT 0 5|ZREVRANGEBYSCORE scores +inf -inf LIMIT 0 5
  ZRANGEBYLEX names [#middle + LIMIT 0 5|ZREVRANGEBYLEX names + - LIMIT 0 5|ZRANGESTORE hash scores 0 9
  ZCOUNT scores -inf +inf|ZLEXCOUNT names - [#middle|ZREMRANGEBYRANK scores 500 509|ZREMRANGEBYSCORE scores 100500 100509
  ZREMRANGEBYLEX names [#middle [#middle|ZINTER 2 scores few|ZINTERSTORE hash 2 scores few|ZINTERCARD 2 scores few
  ZINTERCARD 2 scores set LIMIT 5|ZDIFF 2 few scores|ZDIFFSTORE hash 2 few scores

  GEOADD places 1 1 new|GEODIST places #first #last|GEOHASH places #middle|GEOPOS places #middle
  GEOSEARCH places FROMLONLAT 0 0 BYBOX 3 3 km ASC|GEOSEARCHSTORE hash places FROMMEMBER #first BYRADIUS 2 km
  GEOSEARCH places FROMLONLAT 0 0 BYRADIUS 900 km COUNT 5 ANY|GEORADIUS places 0 0 2 km|GEORADIUS_RO places 0 0 2 km
  GEORADIUSBYMEMBER places #first 2 km|GEORADIUSBYMEMBER_RO places #first 2 km

  LPUSH list v|RPUSH list v|LPUSHX list v|RPUSHX list v|LPOP list|RPOP list 5|LMPOP 1 list LEFT COUNT 5|BLPOP list 0
  BRPOP list 0|BLMPOP 0 1 list RIGHT|LMOVE list list LEFT RIGHT|RPOPLPUSH list new|BLMOVE list new LEFT LEFT 0
  BRPOPLPUSH list list 0|LLEN list|LRANGE list 0 9|LRANGE list -9 -1|LTRIM list 5 -5|LINDEX list 0|LINDEX list -1
  LSET list 0 v|LSET list -1 v|LINSERT list AFTER #first v|LREM list 1 #first|LREM list -1 #last|LPOS list 100001
  LPOS list #last RANK -1|LPOS list new MAXLEN 9

  XADD stream * a b|XADD stream MAXLEN #most * a b|XADD stream MAXLEN ~ #most * a b|XADD stream IDMP p 1 * a b|XLEN stream
  XRANGE stream #middle + COUNT 5|XREVRANGE stream + - COUNT 5|XREAD COUNT 5 STREAMS stream #middle|XREAD STREAMS stream +
  XTRIM stream MINID 100009|XTRIM stream MAXLEN #most DELREF|XTRIM stream MAXLEN ~ 0 LIMIT 200|XDEL stream #middle-1
  XDELEX stream DELREF IDS 1 #middle-1|XACKDEL stream all ACKED IDS 1 #middle-1|XSETID stream 9999999|XACK stream all #middle-1
  XCFGSET stream IDMP-MAXSIZE 9|XIDMPRECORD stream p 1 #middle-1|XNACK stream all FAIL IDS 1 #middle-1
  XREADGROUP GROUP none c COUNT 5 STREAMS stream >|XREADGROUP GROUP all busy COUNT 5 STREAMS stream #middle
  XGROUP CREATE stream new 0|XGROUP SETID stream all 0|XGROUP CREATECONSUMER stream all new|XGROUP DELCONSUMER stream all idle
  XGROUP DESTROY stream none|XPENDING stream all|XPENDING stream all #middle + 5|XPENDING stream all - + 5 idle
  XREADGROUP GROUP all idle COUNT 5 CLAIM 0 STREAMS stream >|LTRIM list 0 9
  XCLAIM stream all idle 0 #middle-1|XAUTOCLAIM stream all idle 0 #middle COUNT 5|XAUTOCLAIM stream all idle 9999 0 COUNT 5
  XINFO STREAM stream|XINFO STREAM stream FULL|XINFO GROUPS stream|XINFO CONSUMERS stream all

  JSON.GET json $.map.#middle|JSON.GET json $.list[#half]|JSON.MGET json hash $.list[-9:]|JSON.SET json $.map.#middle 2
  JSON.SET json $.map.new 2|JSON.SET json $ 1|JSON.MSET json $.list[#half] 1|JSON.MERGE json $.map {"new":1}|JSON.DEL json
  JSON.FORGET json $.list[#half]|JSON.CLEAR json $.map.#last|JSON.TOGGLE json $.flag|JSON.TYPE json $.*|JSON.RESP json $.flag
  JSON.DEBUG MEMORY json $.flag|JSON.NUMINCRBY json $.list[0] 1|JSON.NUMMULTBY json $.list[0] 2|JSON.NUMPOWBY json $.list[0] 2
  JSON.STRAPPEND json $.text "v"|JSON.STRLEN json $.text|JSON.OBJKEYS json|JSON.OBJLEN json $.map|JSON.ARRLEN json $.list
  JSON.ARRAPPEND json $.list 1|JSON.ARRINSERT json $.list #half 1|JSON.ARRPOP json $.list 0|JSON.ARRTRIM json $.list 5 -5`

/**
 * Their work may grow as the size of the keys, or as that times its logarithm. `#dump` is the reply of DUMP in the row.
 * Unlike in Redis, removing a member of a JSON object is among them, as docs/use/redis-json.md says.
 */
const growing = `
  GET string|DIGEST string|LCS string number|BITCOUNT string|BITPOS string 1|BITOP NOT new string|KEYS *|COPY hash new
  DUMP set; RESTORE new 0 #dump|DUMP list; RESTORE-ASKING new 0 #dump|SORT list DESC STORE new|SORT_RO set ALPHA LIMIT 0 5
  HGETALL hash|HKEYS timed|HVALS hash|HRANDFIELD hash #half|SMEMBERS set|SPOP set #half|SUNION set few|SDIFF set few
  SUNIONSTORE new set few|ZUNION 2 scores few|ZUNIONSTORE new 2 scores few|ZINTERCARD 2 scores set|ZRANGE scores 0 -1
  ZREMRANGEBYRANK scores 1 #half|GEOSEARCH places FROMLONLAT 0 0 BYRADIUS 900 km COUNT 5 ASC|LRANGE list 0 -1
  LINDEX list #half|LINSERT list BEFORE #middle v|LREM list 0 #middle|LPOS list #last|XRANGE stream - +
  XTRIM stream MAXLEN 9|XGROUP DELCONSUMER stream all busy|XGROUP DESTROY stream all
  JSON.GET json|JSON.GET json $..none|JSON.ARRINDEX json $.list #last|JSON.DEL json $.map.#middle`

/** The commands that have no row, by the reason. */
export const withoutRow: Readonly<Record<string, string>> = {
  'they read no value and walk no keys': `PING ECHO AUTH HELLO ACL SELECT READONLY READWRITE QUIT RESET CLIENT COMMAND CONFIG INFO
    SLOWLOG LATENCY REPLCONF MONITOR ROLE SHUTDOWN SAVE BGSAVE ASKING BGREWRITEAOF DEBUG FAILOVER MODULE PFDEBUG PFSELFTEST PSYNC
    REPLICAOF SLAVEOF LOLWUT LASTSAVE TIME WATCH UNWATCH WAIT WAITAOF SUBSCRIBE PSUBSCRIBE SSUBSCRIBE UNSUBSCRIBE PUNSUBSCRIBE
    SUNSUBSCRIBE PUBLISH SPUBLISH PUBSUB SCRIPT FUNCTION FT.CONFIG FT.ALIASADD FT.ALIASUPDATE FT.ALIASDEL FT._LIST`,
  'their work grows with their index, and runs in the background': 'FT.CREATE FT.ALTER FT.DROPINDEX',
  'their work grows with their matches, and has a limit':
    'FT.SEARCH FT.AGGREGATE FT.CURSOR FT.TAGVALS FT.INFO',
  'they cost what their commands cost': 'MULTI EXEC DISCARD EVAL EVAL_RO EVALSHA EVALSHA_RO FCALL FCALL_RO',
  'they dump whole values, as DUMP does': 'SYNC MIGRATE',
  'only GETKEYSINSLOT reads keys, and docs/reference/compatibility/redis.md says that it walks the shard':
    'CLUSTER',
}

export const flatRows: readonly string[] = rowsIn(flat)
export const growingRows: readonly string[] = rowsIn(growing)

function rowsIn(table: string): string[] {
  return table.split(/\||\n+ {2}/).slice(1)
}

/** `#first`, `#middle` and `#last` name members, and are also their scores and ids. `#half` and `#most` are counts. */
export function requestsOf(row: string, size: number): string[][] {
  const numbers = {
    first: nameOf(0),
    middle: nameOf(size / 2),
    last: nameOf(size - 1),
    half: size / 2,
    most: size - 1,
  }
  const text = row.replace(
    /#(first|middle|last|half|most)/g,
    (_, mark: keyof typeof numbers) => `${numbers[mark]}`,
  )
  return text.split('; ').map((line) => line.split(' '))
}

/** The requests that give a database `size` keys, and a key of each type `size` members. */
export function* fillOf(size: number): Iterable<readonly string[]> {
  const side = Math.ceil(Math.sqrt(size))
  for (let at = 0; at < size; at++) {
    const name = nameOf(at)
    yield ['SET', `key:${at}`, 'v', 'EX', `${1_000 + at}`]
    yield ['HSET', 'hash', name, 'v']
    yield ['HSETEX', 'timed', 'EX', `${1_000 + at}`, 'FIELDS', '1', name, 'v']
    yield ['SADD', 'set', name]
    yield ['ZADD', 'scores', name, name]
    yield ['ZADD', 'names', '0', name]
    yield ['GEOADD', 'places', `${(at % side) / 100}`, `${Math.floor(at / side) / 100}`, name]
    yield ['RPUSH', 'list', name]
    yield ['XADD', 'stream', `${name}-1`, 'a', 'b']
  }
  // Both sizes are too many for a sparse HyperLogLog.
  yield ['PFADD', 'sketch', ...Array.from({ length: 4_000 + size }, (_, at) => `${at}`)]
  // What an APPEND copies depends on how full the last page is, so that is the same for all sizes.
  yield ['SET', 'string', '\0'.repeat(2 ** 14 * Math.ceil(size / 500))]
  yield ['SET', 'number', '1']
  const names = Array.from({ length: size }, (_, at) => nameOf(at))
  yield [
    'JSON.SET',
    'json',
    '$',
    `{"flag":true,"text":"","list":[${names}],"map":{${names.map((name) => `"${name}":1`)}}}`,
  ]
  yield ['SADD', 'few', ...Array.from({ length: 10 }, (_, at) => nameOf(at))]
  for (const group of ['all', 'none']) yield ['XGROUP', 'CREATE', 'stream', group, '0']
  yield ['XREADGROUP', 'GROUP', 'all', 'busy', 'COUNT', `${size - 5}`, 'STREAMS', 'stream', '>']
  yield ['XREADGROUP', 'GROUP', 'all', 'idle', 'STREAMS', 'stream', '>']
}

/** All have the same length, so their order is that of their numbers. */
function nameOf(number: number): string {
  return `${100_000 + number}`
}

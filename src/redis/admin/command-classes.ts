// How Redis 7.0 classifies its commands, for COMMAND and ACL CAT. Names are in lower case, such as `get` and `client|list`.

/** In the order of ACL CAT. */
export const categories: readonly string[] = words(
  `keyspace read write set sortedset list hash string bitmap hyperloglog geo stream pubsub admin fast slow blocking dangerous
  connection transaction scripting`,
)

/** The first one that matches is the subject of a command. */
const subjects: readonly (readonly [category: string, names: RegExp])[] = [
  ['connection', /^(asking|auth|client|command|echo|hello|ping|quit|readonly|readwrite|reset|select|wait)$/],
  ['transaction', /^(discard|exec|multi|unwatch|watch)$/],
  ['scripting', /^(eval.*|fcall.*|function|script)$/],
  ['pubsub', /^([ps]?(un)?subscribe|s?publish|pubsub)$/],
  ['keyspace', /^(copy|dbsize|del|dump|exists|p?expire.*|flush.*|keys|migrate|move|object|persist|p?ttl)$/],
  ['keyspace', /^(peek|randomkey|rename.*|restore.*|scan|swapdb|touch|type|unlink)$/],
  ['bitmap', /^(bit.*|[gs]etbit)$/],
  ['string', /^(append|decr.*|get.*|incr.*|lcs|mget|m?set.*|psetex|strlen|substr|v(get|set|del))$/],
  ['hyperloglog', /^pf/],
  ['geo', /^geo/],
  ['stream', /^x/],
  ['hash', /^h/],
  ['sortedset', /^b?z/],
  ['list', /^(b?l(?!astsave|atency|olwut)|b?rp)/],
  ['set', /^s(add|card|diff.*|inter.*|m?ismember|members|move|pop|randmember|rem|scan|union.*)$/],
]

const fast: ReadonlySet<string> = new Set(
  words(`append asking auth bitfield_ro bzpopmax bzpopmin dbsize decr decrby discard echo exists expire expireat expiretime get
  getbit getdel getex getset hdel hello hexists hget hincrby hincrbyfloat hlen hmget hmset hset hsetnx hstrlen incr incrby
  incrbyfloat lastsave llen lolwut lpop lpush lpushx mget move multi persist pexpire pexpireat pexpiretime pfadd ping pttl publish
  quit readonly readwrite renamenx reset role rpop rpush rpushx sadd scard select setnx sismember smismember smove spop spublish
  srem strlen swapdb time touch ttl type unlink unwatch watch xack xadd xautoclaim xclaim xdel xlen xsetid zadd zcard zcount
  zincrby zlexcount zmscore zpopmax zpopmin zrank zrem zrevrank zscore hexpire hexpireat hexpiretime hpersist hpexpire
  hpexpireat hpexpiretime hpttl httl`),
)

const administrative = [
  /^(acl\|(deluser|dryrun|getuser|list|log|setuser|users)|client\|(kill|list|no-evict|pause|unblock|unpause))$/,
  /^((config|latency|slowlog)\|(?!help).*|bgrewriteaof|bgsave|debug|failover|module|monitor|pfdebug|pfselftest)$/,
  /^(p?sync|replconf|replicaof|save|shutdown|slaveof)$/,
]
const dangerous = /^(flushall|flushdb|info|keys|lastsave|migrate|restore.*|role|sort.*|swapdb)$/
const movableKeys =
  /^(b?[lz]mpop|eval.*|fcall.*|georadius(bymember)?|migrate|sort.*|xread.*|[sz]intercard|z(diff|inter|union)(store)?)$/

/** How a command uses its first key, and its other keys if that differs. */
const keyUses: readonly (readonly [names: string, first: string, others?: string])[] = [
  [
    'append hsetnx linsert lpush lpushx pfadd rpush rpushx sadd xgroup|create xgroup|createconsumer',
    'RW insert',
  ],
  [
    'bitop geosearchstore sdiffstore sinterstore sunionstore zdiffstore zinterstore',
    'OW update',
    'RO access',
  ],
  ['zrangestore zunionstore', 'OW update', 'RO access'],
  ['blmove brpoplpush lmove rpoplpush smove', 'RW access delete', 'RW insert'],
  [
    'blmpop blpop brpop bzmpop bzpopmax bzpopmin getdel lmpop lpop migrate rpop spop zmpop zpopmax zpopmin',
    'RW access delete',
  ],
  ['copy georadius georadiusbymember sort', 'RO access', 'OW update'],
  ['del unlink', 'RM delete'],
  ['exists hexists hlen hstrlen llen memory object scard sismember strlen touch type watch xlen zcard', 'RO'],
  [
    'expire expireat geoadd hmset hset lset persist pexpire pexpireat setrange xack xadd xclaim xsetid zadd',
    'RW update',
  ],
  ['hexpire hexpireat hpersist hpexpire hpexpireat xgroup|setid', 'RW update'],
  [
    'hdel lrem ltrim srem xautoclaim xdel xgroup xtrim zrem zremrangebylex zremrangebyrank zremrangebyscore',
    'RW delete',
  ],
  ['mset psetex restore set setex', 'OW update'],
  ['msetnx setnx', 'OW insert'],
  ['pfmerge', 'RW access insert', 'RO access'],
  ['rename', 'RW access delete', 'OW update'],
  ['renamenx', 'RW access delete', 'OW insert'],
]

/** Only the role root may run it. */
export function isAdministrative(name: string): boolean {
  return administrative.some((names) => names.test(name))
}

/** The flags of COMMAND INFO that the name alone tells. */
export function flagsOf(name: string): readonly string[] {
  const flags = { admin: isAdministrative(name), pubsub: subjectOf(name) === 'pubsub', fast: fast.has(name) }
  return namesOfTrue({ ...flags, movablekeys: movableKeys.test(name) })
}

/** `flags` are all those of COMMAND INFO. */
export function categoriesOf(name: string, flags: readonly string[]): readonly string[] {
  const own = namesOfTrue({
    [subjectOf(name) ?? '']: true,
    ...Object.fromEntries(flags.map((flag) => [flag === 'readonly' ? 'read' : flag, true])),
    slow: !flags.includes('fast'),
    dangerous: flags.includes('admin') || dangerous.test(name),
  })
  return categories.filter((category) => own.includes(category))
}

/** The group in COMMAND DOCS. */
export function groupOf(name: string): string {
  const subject = name.startsWith('sort') ? 'keyspace' : (subjectOf(name) ?? 'server')
  return { keyspace: 'generic', sortedset: 'sorted-set', transaction: 'transactions' }[subject] ?? subject
}

/** The flags of COMMAND GETKEYSANDFLAGS for the key at this position among the keys. */
export function keyFlagsOf(name: string, position: number, isReadOnly: boolean): readonly string[] {
  const find = (wanted: string): (typeof keyUses)[number] | undefined =>
    keyUses.find(([names]) => words(names).includes(wanted))
  const [, first = isReadOnly ? 'RO access' : 'RW access update', others = first] =
    find(name) ?? find(parentOf(name)) ?? []
  return words(position === 0 ? first : others)
}

function subjectOf(name: string): string | undefined {
  return subjects.find(([, names]) => names.test(parentOf(name)))?.[0]
}

function parentOf(name: string): string {
  return name.split('|')[0] ?? name
}

function namesOfTrue(facts: Readonly<Record<string, boolean>>): readonly string[] {
  return Object.keys(facts).filter((name) => facts[name])
}

function words(text: string): readonly string[] {
  return text.split(/\s+/)
}

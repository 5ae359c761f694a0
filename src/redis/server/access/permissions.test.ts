import assert from 'node:assert/strict'
import { createHash } from 'node:crypto'
import test from 'node:test'
import type { LineClient } from '../../../../test/support/redis-lines.ts'
import { serveWithUsers } from '../../../../test/support/redis-users.ts'
import { emptyBytes, utf8Encode } from '../../../base/util/index.ts'

const hashOf = (password: string): string => createHash('sha256').update(password).digest('hex')

async function assertLoggedOut(client: LineClient): Promise<void> {
  client.send('PING\r\n')
  assert.match(await client.closed(), /^-NOAUTH/)
}

const cases: [rules: string, allowed: string[], refused: string[]][] = [
  ['~* +get', ['GET a', 'HELLO'], ['SET a 1', 'PING', 'MULTI', 'EVAL "return 1" 0']],
  ['~* +@ALL -@Dangerous +keys', ['SET a 1', 'KEYS *'], ['FLUSHALL', 'INFO', 'CONFIG GET save']],
  ['~* +keys +@read -@dangerous', ['GET a'], ['KEYS *', 'EVAL_RO "return 1" 0']],
  ['+@fast +@slow -@write', ['SCRIPT FLUSH'], ['FUNCTION FLUSH']],
  ['+client -client|setname', ['CLIENT ID', 'CLIENT LIST'], ['client SetName x']],
  ['+select|0', ['SELECT 0'], ['SELECT 1']],
  ['+select|0 -@connection', [], ['SELECT 0']],
  ['~* +@all', ['CONFIG GET save'], ['SLOWLOG LEN', 'CLIENT LIST', 'SCRIPT FLUSH', 'PUBLISH a x']],
  ['+@all +slowlog|len', ['SLOWLOG LEN'], ['SLOWLOG RESET']],
  ['~* +@fast +@slow', ['ACL LIST'], ['ACL SETUSER x', 'ACL DELUSER x', 'SYNC']],
  [
    '+@all ~*:cache ~u[0-9]',
    ['GET a:cache', 'DEL u1 u2', 'KEYS *:cache'],
    ['DEL u1 ux', 'KEYS *', 'FLUSHDB'],
  ],
  ['+@all ~app:*', ['SCAN 0 MATCH app:a*'], ['SCAN 0', 'KEYS ap*', 'DBSIZE', 'SORT app:l BY w*']],
  ['+@all ~ &', [], ['SCAN 0', 'PUBSUB CHANNELS']],
  ['+@all %W~w %R~r', ['SET w 1', 'STRLEN w', 'COPY r w'], ['GET w', 'SET w 1 GET', 'INCR w', 'DEL r']],
  [
    '+@all %W~w',
    [],
    [
      ...['SET', 'MSET', 'MERGE', 'ARRAPPEND', 'STRAPPEND', 'NUMINCRBY'].map((name) => `JSON.${name} w $ 1`),
      ...['DEL', 'FORGET', 'CLEAR', 'TOGGLE', 'ARRPOP'].map((name) => `JSON.${name} w $`),
      ...['ARRINSERT', 'ARRTRIM'].map((name) => `JSON.${name} w $ 0 1`),
    ],
  ],
  ['+@all %W~a* %R~*', ['SET a 1'], ['INCR a']],
  ['+@all &news.* ~k', ['PUBLISH news.a x'], ['GET news.a', 'PUBLISH k x', 'PSUBSCRIBE n*']],
  ['+mget ~a (+mget +set ~b)', ['MGET a', 'MGET b', 'SET b 1'], ['MGET a b', 'SET a 1']],
  ['+eval +get ~a', [`EVAL "redis.call('get','a')" 0`], [`EVAL "redis.call('del','a')" 0`]],
]

test('rules decide about commands, keys and channels', async (t) => {
  const { root, logIn } = await serveWithUsers(t)
  for (const [rules, allowed, refused] of cases) {
    assert.equal(await root.run(`ACL SETUSER ann reset on nopass ${rules} +echo`), '+OK', rules)
    const client = await logIn('ann any')
    for (const line of allowed) {
      assert.doesNotMatch(await client.run(line), /^-/, `${rules}: ${line}`)
      assert.equal(await root.run(`ACL DRYRUN ann ${line}`), '+OK')
    }
    for (const line of refused) assert.match(await client.run(line), /^-NOPERM/, `${rules}: ${line}`)
  }
})

test('a script that declares a forbidden key runs whole or not at all', async (t) => {
  const { root, logIn } = await serveWithUsers(t)
  const debit = "redis.call('decrby', 'own', 10)"
  await root.run('ACL SETUSER ann on nopass ~own %R~seen +@all', 'SET own 100')
  const client = await logIn('ann any')
  for (const [credit, keys] of [
    ["redis.call('incr', KEYS[2])", '2 own other'],
    ["redis.pcall('incr', KEYS[2])", '2 own other'],
    ["coroutine.resume(coroutine.create(function() redis.call('incr', KEYS[2]) end))", '2 own other'],
    ["redis.call('incr', KEYS[2])", '2 own seen'],
    ["redis.call('incr', 'undeclared')", '2 own other'],
  ]) {
    const script = `EVAL "${debit} ${credit}" ${keys}`
    assert.match(await client.run(script), /^-NOPERM .* keys used as arguments$/, script)
    assert.match(await client.run('MULTI', script, 'EXEC'), /\*1 -NOPERM/, script)
    assert.equal(await root.run('GET own'), '$3 100', script)
  }
  assert.equal(await client.run(`EVAL "return redis.call('strlen', KEYS[1])" 2 seen other`), ':0')
  // As in Redis, a refusal is the script's own error if it may use all that it has declared.
  for (const keys of ['1 own', '0'])
    assert.match(await client.run(`EVAL "${debit} redis.call('incr', 'other')" ${keys}`), /^-NOPERM/)
  assert.equal(await root.run('GET own'), '$2 80')
})

test('ACL LIST, GETUSER and LOG show the rules and their refusals', async (t) => {
  const { root, logIn } = await serveWithUsers(t)
  const rules = `#${hashOf('pen')} %R~a* &c -@all +get +echo (~b resetchannels -@all +set)`
  await root.run(`ACL SETUSER ann on ${rules}`)
  assert.ok((await root.run('ACL LIST')).includes(`user ann on ${rules} `))
  assert.match(await root.run('ACL GETUSER ann'), /passwords \*1 .* selectors \*1 .* -@all \+set .* ~b /)
  const client = await logIn('ann pen')
  assert.match(await client.run('GET b', 'DEL b', 'NOSUCH'), /'del' command -ERR unknown command/)
  assert.match(
    await root.run('ACL LOG'),
    /reason \S+ command .* object \S+ del .* reason \S+ key .* object \S+ b /,
  )
})

test('a login lasts while its user is on and has that password', async (t) => {
  const { access, root, open, logIn } = await serveWithUsers(t)
  await root.run(`ACL SETUSER ann on >first >second #${hashOf('third')} +@all`)
  const [first, second, third] = [
    await logIn('ann first'),
    await logIn('ann second'),
    await logIn('ann third'),
  ]
  assert.match(await root.run(`AUTH ann ${hashOf('third')}`), /^-WRONGPASS/)
  assert.equal(await root.run(`ACL SETUSER ann <first !${hashOf('second')}`), '+OK')
  await assertLoggedOut(first)
  await assertLoggedOut(second)
  assert.equal(await third.run('PING'), '+PONG')
  assert.match(await root.run('ACL SETUSER ann off', 'AUTH ann third'), /^\+OK -WRONGPASS/)
  await assertLoggedOut(third)

  const credentials = await access.authenticator.hashPassword('fourth')
  access.request({ kind: 'changePassword', user: 'ann', credentials })
  assert.match(await root.run('ACL SETUSER ann on', 'AUTH ann third'), /^\+OK -WRONGPASS/)
  await logIn('ann fourth')

  await root.run('ACL SETUSER default on nopass +@connection')
  const anonymous = await open()
  assert.match(await anonymous.run('PING', 'GET a'), /^\+PONG -NOPERM/)
  await root.run('ACL SETUSER default >now')
  anonymous.send('PING\r\n')
  await anonymous.read('-NOAUTH')
})

test('rules restrict the roles of a user in Redis, and add nothing to them in etcd', async (t) => {
  const { access, root, logIn } = await serveWithUsers(t)
  const inEtcd = (key: string): void =>
    access.users.checkInterval('ann', 'write', { key: utf8Encode(key), rangeEnd: emptyBytes })
  const permission = { type: 'readwrite', key: utf8Encode('a'), rangeEnd: emptyBytes } as const
  access.request({ kind: 'addRole', role: 'writer' })
  access.request({ kind: 'grantPermission', role: 'writer', permission })
  await access.addUser('ann', 'pen', ['writer'])
  await root.run('ACL SETUSER ann -del ~b &b')
  const client = await logIn('ann pen')
  assert.match(await client.run('MSET a 1 b 2', 'DEL a'), /^\+OK -NOPERM/)
  inEtcd('a')
  assert.throws(() => inEtcd('b'), { code: 'permission-denied' })
  access.request({ kind: 'revokeRole', user: 'ann', role: 'writer' })
  await root.run('ACL SETUSER ann resetchannels')
  assert.match(await client.run('SET b 1', 'PUBLISH b x'), /^\+OK -NOPERM/)
  assert.throws(() => inEtcd('a'), { code: 'permission-denied' })
  access.request({ kind: 'grantRole', user: 'ann', role: 'root' })
  assert.match(await client.run('SET c 1', 'SLOWLOG RESET', 'DEL a'), /^\+OK \+OK -NOPERM/)
})

test('a waiting request needs its own command when it goes on, and no other', async (t) => {
  const { root, logIn } = await serveWithUsers(t)
  await root.run('ACL SETUSER ann on nopass ~* &* +echo +bzpopmin +ssubscribe +set +@transaction')
  const [worker, writer, subscriber] = [await logIn('ann x'), await logIn('ann x'), await logIn('ann x')]
  for (const [rule, reply = ''] of [
    ['on', 'job'],
    ['-bzpopmin', "'bzpopmin' command"],
  ]) {
    worker.send('BZPOPMIN queue 0\r\n')
    while (!(await root.run('INFO clients')).includes('blocked_clients:1'));
    await root.run(`ACL SETUSER ann ${rule}`, 'ZADD queue 1 job')
    assert.match(await worker.run('ECHO next'), new RegExp(reply))
  }
  assert.equal(await root.run('ZCARD queue'), ':1')

  subscriber.send('SSUBSCRIBE news\r\n')
  await subscriber.read(':1')
  await root.run('SPUBLISH news today')
  await subscriber.read('today')

  writer.send('MULTI\r\nSET a 1\r\n')
  await writer.read('+QUEUED\r\n')
  await root.run('ACL SETUSER ann -set')
  assert.match(await writer.run('EXEC'), /^\*1 -NOPERM/)
})

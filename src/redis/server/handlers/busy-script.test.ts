import assert from 'node:assert/strict'
import test from 'node:test'
import { time } from '../../../../test/support/local-store.ts'
import { type LineClient, serveRedis } from '../../../../test/support/redis-lines.ts'
import { serveWithUsers } from '../../../../test/support/redis-users.ts'
import { attemptTimes } from '../../scripting/index.ts'
import { pausesOf } from './busy-script.ts'

const endless = `EVAL "redis.call('incr', 'n') while true do pcall(function() while true do end end) end" 0`

function ask(client: LineClient, line: string): Promise<string> {
  client.send(`${line}\r\n`)
  return client.read('\r\n')
}

test('attempts double, and together take little more than a second', () => {
  assert.deepEqual(attemptTimes(0), [5, 10, 20, 40, 80, 160, 320])
  assert.deepEqual(attemptTimes(125), [125, 250, 500])
  assert.deepEqual(attemptTimes(700), [700])
})

test('SCRIPT KILL undoes a script, and the rest of its transaction runs', async (t) => {
  const begun = Promise.withResolvers<void>()
  const open = await serveRedis(t, {
    change: (execute) => (args) => {
      if (args[0] === 'incr') begun.resolve()
      return execute(args)
    },
  })
  const [client, operator, other] = [await open(), await open(), await open()]
  assert.match(await operator.run('CONFIG SET lua-time-limit 10', 'SCRIPT KILL'), /^\+OK -NOTBUSY/)
  const replies = client.run('MULTI', endless, 'SET after 1', 'EXEC')
  await begun.promise
  const transaction = other.run('MULTI', 'GET after', 'EXEC')
  assert.match(
    await operator.run('PING', 'SET n 5', 'FUNCTION KILL', 'script kill', 'GET n'),
    /^(-BUSY [^-]* SCRIPT KILL\. ){3}\+OK \$-1$/,
  )
  assert.match(await replies, /\*2 -ERR Script killed by user with SCRIPT KILL.* \+OK$/)
  assert.equal(await transaction, '+OK +QUEUED *1 $1 1')
})

test('a script that needs several attempts has its effects once', async (t) => {
  let [nowMs, attemptCount] = [0, 0]
  const open = await serveRedis(t, {
    time: { ...time, monotonicMs: () => nowMs },
    change: (execute) => (args) => {
      if (args[0] === 'incr') [nowMs, attemptCount] = [nowMs + 30, attemptCount + 1]
      return execute(args)
    },
  })
  const [client, subscriber] = [await open(), await open()]
  subscriber.send('SUBSCRIBE news\r\n')
  await subscriber.read(':1\r\n')
  const script = `EVAL "redis.call('publish', 'news', 'a') redis.call('incr', 'n') for i = 1, 1e5 do end" 0`
  assert.equal(
    await client.run('CONFIG SET busy-reply-threshold 10', script, 'GET n', 'PUBLISH news z'),
    '+OK $-1 $1 1 :1',
  )
  assert.equal(attemptCount, 3)
  assert.equal(await subscriber.read('z\r\n'), '*3 $7 message $4 news $1 a *3 $7 message $4 news $1 z')
})

test('only an administrator kills the script of another user', { timeout: 60_000 }, async (t) => {
  const { root, logIn } = await serveWithUsers(t)
  await root.run(
    'CONFIG SET busy-reply-threshold 10',
    'ACL SETUSER ann on nopass ~* +@all',
    'ACL SETUSER bob on nopass ~* +@all',
  )
  const [ann, bob] = [await logIn('ann any'), await logIn('bob any')]
  for (const killer of [root, await logIn('ann any')]) {
    const reply = ask(ann, endless)
    while ((await ask(bob, 'PING')) === '+PONG');
    assert.match(await ask(bob, 'SCRIPT KILL'), /^-NOPERM/)
    assert.equal(await ask(killer, 'SCRIPT KILL'), '+OK')
    assert.match(await reply, /^-ERR Script killed/)
  }
})

test('the pauses of a script do not count towards the threshold of BUSY', () => {
  let nowMs = 0
  let seen: { readonly isBusy: boolean } | undefined
  const server = {
    admin: { options: { time: { monotonicMs: () => nowMs } }, settings: { current: { busyMs: 5_000 } } },
    turns: { pauseFor: () => [] },
    clients: [{ link: { replyDuring: (script: typeof seen) => (seen = script) } }],
  }
  const call = { client: { server, login: {} }, engine: { announce: () => undefined } }
  const pause = pausesOf(...([call, { command: { name: 'EVAL' } }] as unknown as Parameters<typeof pausesOf>))
  const isBusyAfterEachSecond = Array.from({ length: 5 }, () => {
    nowMs += 3_000
    Array.from(pause?.(1_000) ?? [])
    return seen?.isBusy
  })
  assert.deepEqual(isBusyAfterEachSecond, [false, false, false, false, true])
})

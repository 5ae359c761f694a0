import assert from 'node:assert/strict'
import test from 'node:test'
import { time } from '../../../../test/support/local-store.ts'
import { serveRedis } from '../../../../test/support/redis-lines.ts'
import type { Time } from '../../../base/io/index.ts'
import type { Steps } from '../../../base/util/index.ts'
import { Turns } from './turns.ts'

/** Only work takes time. `events` has each turn and each rest. */
function workClock(): Time & { events: string[]; work(name: string, ms: number): void } {
  let nowMs = 0
  const events: string[] = []
  return {
    ...time,
    events,
    work: (name, ms) => {
      nowMs += ms
      events.push(name)
    },
    monotonicMs: () => nowMs,
    yieldTurn: async () => {
      events.push('|')
      await time.yieldTurn()
    },
    startTimer: (delayMs, callback) => {
      events.push(`rest ${delayMs}`)
      return time.startTimer(0, callback)
    },
  }
}

test('work pauses for the node when its slice is over, and other clients wait for its end', async () => {
  const clock = workClock()
  const turns = new Turns(clock, () => {
    clock.events.push('hold')
    return () => clock.events.push('release')
  })
  function* long(): Steps<string> {
    for (const name of 'abcde') yield clock.work(name, 1)
    return 'done'
  }
  const result = turns.run(long)
  const other = new Promise((resolve) => turns.take(() => resolve(clock.work('other', 0))))
  const begun = turns.run(() => clock.work('begun', 0))
  assert.equal(await result, 'done')
  await Promise.all([other, begun])
  assert.equal(clock.events.join(' '), 'hold a b | c d | e release | begun other')
})

test('work that fails after a pause lets the others go on', async () => {
  const clock = workClock()
  const turns = new Turns(clock, () => () => undefined)
  const failing = turns.run(function* (): Steps<void> {
    yield clock.work('a', 5)
    throw new Error('failed')
  })
  const next = turns.run(() => 'next')
  await assert.rejects(Promise.resolve(failing), /failed/)
  assert.equal(await next, 'next')
})

/** `SUNION name ms` takes that time. */
async function serveWork(t: test.TestContext) {
  const clock = workClock()
  const open = await serveRedis(t, {
    time: clock,
    change: (start) => (args) => {
      if (args[0] !== 'SUNION') return start(args)
      clock.work(args[1] ?? '', Number(args[2]))
      return 0
    },
  })
  return { clock, one: await open(), other: await open() }
}

test('the node rests after each long request of a pipeline or transaction', async (t) => {
  const { clock, one } = await serveWork(t)
  await one.run('SUNION a 700', 'SUNION b 700', 'MULTI', 'SUNION c 700', 'SUNION d 700', 'EXEC')
  assert.match(clock.events.join(' '), /^a rest 350 b rest 350 c rest 350 d rest 350/)
})

test('a client is served within the pipeline of another one, and never within its transaction', async (t) => {
  const { clock, one, other } = await serveWork(t)
  const many = Array.from({ length: 500 }, () => 'SUNION a 2')
  const orderAround = async (...lines: readonly string[]): Promise<string> => {
    clock.events.length = 0
    const long = one.run(...lines)
    while (!clock.events.includes('a')) await time.yieldTurn()
    await Promise.all([long, other.run('SUNION b 0')])
    return clock.events.join('').replaceAll('|', '').replace(/a+/g, 'a')
  }
  assert.equal(await orderAround(...many), 'aba')
  assert.equal(await orderAround('MULTI', ...many, 'EXEC'), 'ab')
})

test('a popped element reaches its blocked client, also if the timeout fires meanwhile', async (t) => {
  const timeout = Promise.withResolvers<() => void>()
  let pushed: (() => void) | undefined
  const open = await serveRedis(t, {
    time: {
      ...workClock(),
      startTimer: (_, callback) => {
        timeout.resolve(callback)
        return { cancel: () => undefined }
      },
    },
    change: (start) => (args) => {
      if (args[0] === 'LPOP') pushed?.()
      return start(args)
    },
  })
  const [worker, writer] = [await open(), await open()]
  const popped = worker.run('BLPOP jobs 5')
  pushed = await timeout.promise
  await writer.run('RPUSH jobs a')
  assert.equal(await popped, '*2 $4 jobs $1 a')
})

test('what isolated work begins waits for its end, also before its first step', async () => {
  const clock = workClock()
  const turns = new Turns(clock, () => () => undefined)
  function* long(names: string): Steps<void> {
    for (const name of names) yield clock.work(name, 1)
  }
  let inner: unknown
  await turns.runIsolated(() => {
    inner = turns.run(() => long('xyz'))
    return long('abc')
  })
  await inner
  assert.equal(clock.events.join('').replaceAll('|', ''), 'abcxyz')
})

import assert from 'node:assert/strict'
import test from 'node:test'
import { type Protocol, schedulerOf, type Time } from './index.ts'

/** An event loop that the test turns. Only work takes time. */
class Loop implements Time {
  nowMs = 0
  readonly scheduler = schedulerOf(this)
  readonly timers: { readonly delayMs: number; callback(): void }[] = []
  readonly #due: (() => void)[] = []
  #done = ''

  monotonicMs = (): number => this.nowMs
  wallMs = this.monotonicMs
  yieldTurn = (): Promise<void> => new Promise((resolve) => this.#due.push(resolve))
  yieldBulkTurn = (): Promise<void> => this.scheduler.bulkTurn()
  startTimer: Time['startTimer'] = (delayMs, callback) => {
    this.timers.push({ delayMs, callback })
    return { cancel: () => undefined }
  }

  get isIdle(): boolean {
    return this.#due.length === 0
  }

  /** Queues requests that take `ms` each. */
  send(protocol: Protocol, count: number, ms: number): void {
    const share = this.scheduler[protocol]
    share.noteRequest(this.nowMs)
    for (let i = 0; i < count; i++)
      share.wait(() => {
        this.nowMs += ms
        this.#done += protocol.charAt(0)
        share.spendOrRest(ms)
      })
  }

  /** The initials of the requests in each of the next turns. */
  async turns(count: number, before = (): void => undefined): Promise<string[]> {
    const turns: string[] = []
    while (turns.length < count) {
      before()
      for (const resolve of this.#due.splice(0)) resolve()
      await new Promise(setImmediate)
      turns.push(this.#done)
      this.#done = ''
    }
    return turns
  }
}

test('a protocol that is active alone gets whole slices, and the loop rests afterwards', async () => {
  const loop = new Loop()
  loop.send('kafka', 10, 0.5)
  assert.equal(loop.scheduler.kafka.isHoldingBack, false)
  assert.deepEqual(await loop.turns(3), ['kkkk', 'kkkk', 'kk'])
  assert.equal(loop.isIdle, true)
})

test('active protocols get equal time, however many requests they have and whatever one costs', async () => {
  const loop = new Loop()
  loop.send('etcd', 1_000, 0.5)
  loop.send('kafka', 10, 1)
  loop.send('redis', 10, 3)
  assert.deepEqual(await loop.turns(6), ['eekr', 'eek', 'eek', 'eekr', 'eek', 'eek'])
})

test('a quiet client is not held back by the queue of another protocol', () => {
  const loop = new Loop()
  loop.send('etcd', 1_000, 0.5)
  loop.scheduler.redis.noteRequest(0)
  assert.deepEqual([loop.scheduler.etcd.isHoldingBack, loop.scheduler.redis.isHoldingBack], [true, false])
})

test('slices are whole again when the other clients have fallen silent', async () => {
  const loop = new Loop()
  loop.send('etcd', 1_000, 1)
  loop.send('redis', 1, 0)
  assert.deepEqual((await loop.turns(22)).slice(-3), ['e', 'ee', 'ee'])
})

test('slow applying holds back the requests of its own protocol, but never all of them', async () => {
  const loop = new Loop()
  loop.send('etcd', 100, 0.25)
  loop.send('redis', 100, 0.25)
  const turns = await loop.turns(3, () => loop.scheduler.etcd.spendOnApplying(5))
  assert.deepEqual(turns, ['eeeerrrr', 'errrr', 'errrr'])
  assert.ok(loop.scheduler.etcd.applyLeftMs > 0, 'requests take nothing from applying')
})

test('slices grow beside work that nothing schedules, up to a limit', async () => {
  const loop = new Loop()
  loop.send('etcd', 100, 1)
  const beside = async (ms: number): Promise<number> => {
    loop.nowMs += ms
    return (await loop.turns(1)).join('').length
  }
  assert.deepEqual([await beside(0), await beside(32), await beside(5_000), await beside(0)], [2, 4, 10, 2])
})

test('after a long script its protocol rests without turning the loop, and the others go on', async () => {
  const loop = new Loop()
  loop.send('redis', 2, 600)
  assert.deepEqual(await loop.turns(1), ['r'])
  assert.deepEqual([loop.isIdle, loop.timers[0]?.delayMs], [true, 300])
  loop.send('etcd', 1, 0)
  assert.deepEqual(await loop.turns(2), ['e', ''])
  assert.deepEqual(await loop.turns(1, loop.timers[0]?.callback), ['r'])
})

test('bulk work gets short slices only while several protocols are active', () => {
  const { scheduler } = new Loop()
  scheduler.etcd.noteRequest(0)
  assert.equal(scheduler.bulkSliceMs, 1)
  scheduler.redis.noteRequest(0)
  assert.equal(scheduler.bulkSliceMs, 0.5)
})

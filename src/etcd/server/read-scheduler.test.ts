import assert from 'node:assert/strict'
import test from 'node:test'
import { ManualTime, plainCall, settle } from '../../../test/support/etcd-api.ts'
import { isQuorateError, QuorateError } from '../../base/util/index.ts'
import type { GrpcUnaryCall, UnaryResponse } from '../../net/grpc/index.ts'
import { ReadScheduler } from './read-scheduler.ts'

/** A clock on which the test starts each turn of the event loop. */
class SteppedTime extends ManualTime {
  #next: (() => void) | undefined

  override yieldTurn(): never {
    return assert.fail('large reads use bulk turns')
  }

  override yieldBulkTurn(): Promise<void> {
    return new Promise((resolve) => {
      this.#next = resolve
    })
  }

  get hasNext(): boolean {
    return this.#next !== undefined
  }

  async step(): Promise<void> {
    const next = this.#next
    this.#next = undefined
    next?.()
    await settle()
  }
}

const timeoutMs = 5_000
const large = new Uint8Array(64 * 1024)
const small = new Uint8Array(100)

class Reads {
  readonly time = new SteppedTime()
  readonly scheduler = new ReadScheduler(this.time)
  readonly begun: number[] = []
  readonly ended: unknown[] = []

  ask(
    id: number,
    response: UnaryResponse | Promise<UnaryResponse>,
    call: GrpcUnaryCall = plainCall(),
    ready?: Promise<void>,
  ): void {
    const read = (): UnaryResponse | Promise<UnaryResponse> => {
      this.begun.push(id)
      return response
    }
    const found = this.scheduler.run(call, timeoutMs, ready, read)
    Promise.resolve(found).then(
      () => this.ended.push(id),
      (error) => this.ended.push(`${id} ${isQuorateError(error) ? error.code : error.message}`),
    )
  }
}

interface SlowCall extends GrpcUnaryCall {
  readonly callbacks: readonly (() => void)[]
  /** The client has read the earlier responses. */
  catchUp(): void
}

function slowCall(): SlowCall {
  const callbacks: (() => void)[] = []
  return {
    ...plainCall(),
    hasSendCapacity: false,
    callbacks,
    onSendCapacity: (callback) => void callbacks.push(callback),
    catchUp() {
      Object.assign(this, { hasSendCapacity: true })
      for (const callback of callbacks.splice(0)) callback()
    },
  }
}

test('a turn reads a limited number of bytes; the other reads follow in order', async () => {
  const reads = new Reads()
  for (let id = 1; id <= 5; id++) reads.ask(id, large)
  reads.ask(6, small)
  assert.deepEqual(reads.begun, [1, 2])
  await reads.time.step()
  assert.deepEqual(reads.begun, [1, 2, 3, 4])
  await reads.time.step()
  assert.deepEqual(reads.begun, [1, 2, 3, 4, 5, 6])
  assert.deepEqual(reads.ended, [1, 2, 3, 4, 5, 6])
  await reads.time.step()
  assert.equal(reads.time.hasNext, false, 'no turn is scheduled')
  reads.ask(7, large)
  assert.deepEqual(reads.begun.at(-1), 7)
})

test('small reads run at once and schedule no turn', () => {
  const reads = new Reads()
  for (let id = 0; id < 1_000; id++) reads.ask(id, small)
  assert.equal(reads.begun.length, 1_000)
  assert.equal(reads.time.hasNext, false)
})

test('one sliced read starts per turn, up to a limit; when one ends, the next can start', async () => {
  const reads = new Reads()
  const ends = Array.from({ length: 18 }, () => Promise.withResolvers<Uint8Array>())
  for (const [id, { promise }] of ends.entries()) reads.ask(id, promise)
  for (let begun = 1; begun <= 16; begun++) {
    assert.equal(reads.begun.length, begun)
    await reads.time.step()
  }
  assert.equal(reads.begun.length, 16)
  ends[3]?.resolve(small)
  await settle()
  await reads.time.step()
  assert.equal(reads.begun.length, 17)
})

test('each turn runs one slice, and unfinished reads alternate', async () => {
  const reads = new Reads()
  const slices: string[] = []
  const sliced = async (name: string): Promise<Uint8Array> => {
    for (let slice = 2; slice <= 3; slice++) {
      await reads.scheduler.yieldTurn()
      slices.push(`${name}${slice}`)
    }
    return small
  }
  reads.ask(1, sliced('a'))
  reads.ask(2, sliced('b'))
  for (const [sliced, begun] of [
    [['a2'], [1, 2]],
    [
      ['a2', 'b2'],
      [1, 2],
    ],
    [
      ['a2', 'b2', 'a3'],
      [1, 2],
    ],
    [
      ['a2', 'b2', 'a3', 'b3'],
      [1, 2],
    ],
  ]) {
    await reads.time.step()
    assert.deepEqual([slices, reads.begun], [sliced, begun])
  }
  await reads.time.step()
  assert.equal(reads.time.hasNext, false, 'no turn is scheduled')
})

test('a cancelled call is not read for, and a read that waited too long times out', async () => {
  const reads = new Reads()
  const [gone, late] = [plainCall(), plainCall()]
  for (let id = 1; id <= 2; id++) reads.ask(id, large)
  reads.ask(3, large, gone)
  gone.isCancelled = true
  await reads.time.step()
  assert.deepEqual(reads.ended, [1, 2, '3 cancelled'])
  for (let id = 4; id <= 5; id++) reads.ask(id, large)
  reads.ask(6, large, late)
  await reads.time.advance(timeoutMs + 1)
  await reads.time.step()
  assert.deepEqual(reads.begun, [1, 2, 4, 5])
  assert.deepEqual(reads.ended.at(-1), '6 timeout')
})

test('a read for a slow client waits until the client has read its earlier responses, and delays no other read', async () => {
  const reads = new Reads()
  const slow = slowCall()
  reads.ask(1, large, slow)
  await reads.time.step()
  for (let id = 2; id <= 4; id++) reads.ask(id, large)
  reads.ask(5, large, slow)
  for (let turns = 0; turns < 3; turns++) await reads.time.step()
  assert.deepEqual(reads.begun, [2, 3, 4])
  assert.equal(reads.time.hasNext, false, 'a read that waits for its client schedules no turn')
  // The time that it waits for its client does not count towards the timeout.
  await reads.time.advance(timeoutMs + 1)
  slow.catchUp()
  await settle()
  await reads.time.step()
  assert.deepEqual(reads.begun, [2, 3, 4, 1, 5])
  assert.deepEqual(reads.ended, [2, 3, 4, 1, 5])
})

test('a read that becomes ready queues behind the waiting ones, and fails if its condition fails', async () => {
  const reads = new Reads()
  const [first, second, third] = Array.from({ length: 3 }, () => Promise.withResolvers<void>())
  assert.ok(first && second && third)
  reads.ask(1, large, plainCall(), first.promise)
  for (let id = 2; id <= 4; id++) reads.ask(id, large)
  reads.ask(5, small, plainCall(), second.promise)
  reads.ask(6, small, plainCall(), third.promise)
  await settle()
  assert.deepEqual(reads.begun, [2, 3])
  first.resolve()
  third.reject(new QuorateError('no-leader', ''))
  await settle()
  assert.deepEqual(
    [reads.begun, reads.ended],
    [
      [2, 3],
      [2, 3, '6 no-leader'],
    ],
  )
  // The timeout starts when the read is ready, not when it was requested.
  await reads.time.advance(timeoutMs)
  await reads.time.step()
  assert.deepEqual(reads.begun, [2, 3, 4, 1])
  await reads.time.step()
  await reads.time.step()
  second.resolve()
  await settle()
  assert.deepEqual(reads.begun, [2, 3, 4, 1, 5])
})

test('a turn examines a limited number of waiting reads, even if none can start', async () => {
  const reads = new Reads()
  const slow = slowCall()
  for (let id = 0; id < 1_000; id++) reads.ask(id, large, slow)
  const counts: number[] = []
  for (let turns = 0; turns < 4; turns++) {
    await reads.time.step()
    counts.push(slow.callbacks.length)
  }
  assert.deepEqual(counts, [64, 128, 192, 256])
})

test('a read that waits for its client keeps its place in the queue', async () => {
  const reads = new Reads()
  const slow = slowCall()
  reads.ask(0, large, slow)
  await reads.time.step()
  for (let id = 1; id < 10_002; id++) reads.ask(id, large)
  reads.ask(10_002, large)
  await settle()
  assert.deepEqual(reads.ended, [1, 2, '10002 overloaded'])
  slow.catchUp()
  await settle()
  assert.equal(reads.ended.length, 3)
})

test('a full queue rejects further reads', async () => {
  const reads = new Reads()
  for (let id = 0; id < 10_002; id++) reads.ask(id, large)
  reads.ask(10_002, large)
  await settle()
  assert.deepEqual(reads.ended, [0, 1, '10002 overloaded'])
})

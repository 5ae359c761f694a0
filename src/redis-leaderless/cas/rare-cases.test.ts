import assert from 'node:assert/strict'
import test from 'node:test'
import { AgreeingCluster, clusterOf, newDisk } from '../../../test/support/agreeing-members.ts'
import { silentLogger } from '../../base/io/index.ts'
import { present, SeededRandom } from '../../base/util/index.ts'
import type { Reply } from '../../redis/codec/index.ts'
import { execute, type Keyspace } from '../../redis/commands/index.ts'
import { SharedData, slotOf } from '../../redis/crdt/index.ts'
import {
  createSimulatedTime,
  MachineClock,
  Scheduler,
  SimulatedProcess,
} from '../../testing/simulator/index.ts'
import { SlotAcceptors } from '../paxos/index.ts'
import { type AgreedRequest, Agreement, type OwnCopy } from './index.ts'
import { decodeAnswer, encodeQuestion } from './question.ts'

function requestOf(words: readonly string[], keys = ['lock']): AgreedRequest {
  return { keys, isRead: false, size: 100, run: (keyspace) => execute(keyspace, words) }
}

function run(agreement: Agreement, words: readonly string[], keys?: string[]): Promise<Reply> {
  return agreement.run(requestOf(words, keys))
}

function open(count: number, seed = 1): { scheduler: Scheduler; cluster: AgreeingCluster } {
  const scheduler = new Scheduler()
  return { scheduler, cluster: new AgreeingCluster(scheduler, new SeededRandom(seed), count) }
}

test('a removed member that does not know of its removal gives nobody a lock', async () => {
  const { scheduler, cluster } = open(4)
  const [removed, second, third, added] = cluster.members
  assert(removed !== undefined && second !== undefined && third !== undefined && added !== undefined)
  removed.known = clusterOf([1n, 2n, 3n], 1)
  for (const one of [second, third, added]) one.known = clusterOf([2n, 3n, 4n], 2)
  second.isCutOff = true
  const refused = scheduler.complete(run(removed.agreement, ['SET', 'lock', 'ada', 'NX']))
  assert.match(JSON.stringify(await refused), /NOQUORUM/)
  second.isCutOff = false
  third.isCutOff = true
  assert.deepEqual(await scheduler.complete(run(added.agreement, ['SET', 'lock', 'bob', 'NX'])), {
    status: 'OK',
  })
})

test('a change whose proposer is gone reaches the others without a further request', async () => {
  let count = 0
  for (let seed = 1; seed <= 20; seed++) {
    const { scheduler, cluster } = open(3, seed)
    const [proposer, ...others] = cluster.members
    void proposer?.agreement.run(requestOf(['SET', 'lock', 'ada', 'NX']))
    await scheduler.run(seed / 2)
    proposer?.crash()
    await scheduler.run(10_000)
    const question = { request: { kind: 'read', slot: slotOf('lock') }, keys: ['lock'], epoch: 0 } as const
    const answers = others.map(async ({ agreement, clock }) => {
      const answer = await agreement.answer(encodeQuestion({ ...question, wallMs: clock.wallMs }))
      const { found, reply } = decodeAnswer(answer)
      assert(reply.kind === 'promised' && (reply.last === undefined || reply.isCommitted), `seed ${seed}`)
      return found.length
    })
    const [one, other] = await scheduler.complete(Promise.all(answers))
    assert.equal(one, other, `seed ${seed}`)
    count += Number(one)
  }
  assert(count > 0 && count < 20, `${count} times`)
})

test('a request that changes more than fits into an entry of the log is refused, and others go on', async () => {
  const { scheduler, cluster } = open(3)
  const { agreement } = present(cluster.members[0], 'a member')
  const text = 'x'.repeat(3 * 1024 * 1024)
  const large = ['MSETNX', ...['{lock}1', '{lock}2', '{lock}3'].flatMap((key) => [key, text])]
  const keys = ['{lock}1', '{lock}2', '{lock}3']
  assert.match(JSON.stringify(await scheduler.complete(run(agreement, large, keys))), /TOOLARGE/)
  assert.deepEqual(await scheduler.complete(run(agreement, ['SET', 'lock', 'ada', 'NX'])), { status: 'OK' })
})

test('a counter with an end never loses it, while clients of several members begin it anew', async () => {
  const { scheduler, cluster } = open(3)
  const request = {
    ...{ keys: ['limit'], isRead: false, waitsForEnd: true, size: 100 },
    run: (keyspace: Keyspace): Reply => {
      execute(keyspace, ['SET', 'limit', '0', 'PX', '1000', 'NX'])
      execute(keyspace, ['INCR', 'limit'])
      return execute(keyspace, ['PTTL', 'limit'])
    },
  }
  for (let count = 0; count < 60; count++) {
    const { agreement } = present(cluster.members[count % 3], 'a member')
    const left = await scheduler.complete(agreement.run(request))
    assert(Number(left) > 0, `the counter ends in ${left} ms`)
    await scheduler.run(70)
  }
})

test('each request gets its answer in time, although others wait for the same slot', async () => {
  const { scheduler, cluster } = open(3)
  const [one, ...others] = cluster.members
  for (const other of others) other.isCutOff = true
  const times: number[] = []
  const waiting: Promise<void>[] = []
  for (let count = 0; count < 20; count++) {
    const sentMs = scheduler.now
    const reply = run(present(one, 'a member').agreement, ['SET', 'lock', 'ada', 'NX'])
    waiting.push(reply.then(() => void times.push(scheduler.now - sentMs)))
    await scheduler.run(500)
  }
  await scheduler.complete(Promise.all(waiting))
  assert(Math.max(...times) < 7_000, `${Math.max(...times)} ms`)
})

/** A member that only answers. */
function openAnswering(scheduler: Scheduler, copy: Pick<OwnCopy, 'answerProposer' | 'durable'>): Agreement {
  const clock = new MachineClock(scheduler, { monotonicStartMs: 0, wallStartMs: 0 })
  const process = new SimulatedProcess(scheduler)
  return new Agreement({
    copy: {
      ...copy,
      data: new SharedData(),
      acceptors: new SlotAcceptors(),
      textSizeMax: 1_000,
      send: () => undefined,
      adopt: () => undefined,
      complete: () => undefined,
      identity: newDisk,
    },
    members: {
      self: 1n,
      cluster: () => clusterOf([1n, 2n, 3n]),
      hasData: () => true,
      ask: () => assert.fail('it asks nobody'),
    },
    time: createSimulatedTime({ clock, process, random: new SeededRandom(1) }),
    logger: silentLogger,
    random: () => 0.5,
    clockErrorMsMax: 500,
    timeoutMs: 5_000,
  })
}

function acceptQuestion(text: string): Uint8Array {
  const place = { seen: [{ actor: 0, through: 1 }], values: [{ actor: 0, stamp: 1, value: text }] }
  const proposal = {
    ballot: { counter: 1, proposer: 1 },
    earlier: [],
    value: [{ key: 'a', part: 'text', field: '', place } as const],
  }
  const request = { kind: 'accept', slot: 1, proposal } as const
  return encodeQuestion({ request, keys: [], epoch: 0, wallMs: 0 })
}

test('a member whose disk is full refuses questions before they fill its memory', async () => {
  const text = 'x'.repeat(1024 * 1024)
  let heldBytes = 0
  const agreement = openAnswering(new Scheduler(), {
    answerProposer: () => {
      heldBytes += text.length
      return { kind: 'accepted' }
    },
    durable: () => new Promise(() => undefined),
  })
  const question = acceptQuestion(text)
  for (let count = 0; count < 70; count++) void agreement.answer(question).catch(() => undefined)
  await assert.rejects(agreement.answer(question), { code: 'overloaded' })
  assert(heldBytes < 70 * text.length, `${heldBytes} bytes`)
})

test('a question that fails unexpectedly does not end the member that answers it', async () => {
  const agreement = openAnswering(new Scheduler(), {
    answerProposer: () => assert.fail('a bug'),
    durable: async () => undefined,
  })
  await assert.rejects(agreement.answer(acceptQuestion('x')), { code: 'outcome-unknown' })
})

test('a request that fails unexpectedly ends alone, and others that were decided with it are done', async () => {
  const { scheduler, cluster } = open(3)
  const { agreement } = present(cluster.members[0], 'a member')
  const faulty = { ...requestOf([]), run: () => assert.fail('a bug') }
  const replies = await scheduler.complete(
    Promise.all([
      run(agreement, ['SET', 'lock', 'ada', 'NX']),
      run(agreement, ['INCR', '{lock}count'], ['{lock}count']),
      agreement.run(faulty),
      agreement.run({ ...faulty, isRead: true }),
      run(agreement, ['INCR', '{lock}count'], ['{lock}count']),
    ]),
  )
  const failed = {
    error: 'ERR The request has failed, and changed nothing. The log of the member has the cause.',
  }
  assert.deepEqual(replies, [{ status: 'OK' }, 1n, failed, failed, 2n])
  assert.equal(cluster.failures.length, 2)
  assert.match(`${cluster.failures[0]}`, /a bug/)
})

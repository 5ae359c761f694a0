import assert from 'node:assert/strict'
import test from 'node:test'
import { PaxosCluster } from '../../../test/support/paxos-members.ts'
import { isThorough } from '../../../test/support/slow.ts'
import { SeededRandom } from '../../base/util/index.ts'
import type { Reply } from '../../redis/codec/index.ts'
import { execute, type Keyspace } from '../../redis/commands/index.ts'
import {
  isLinearizable,
  Scheduler,
  type SequentialModel,
  type TimedCall,
} from '../../testing/simulator/index.ts'
import type { CasRequest } from './index.ts'

/** Both are in one slot. */
const [lock, counter] = ['{a}lock', '{a}counter']

interface Input {
  readonly kind: 'take' | 'release' | 'read' | 'count'
  /** The client that takes or releases the lock. */
  readonly name: string
}

/** The owner of the lock, or how often was counted. */
const model: SequentialModel<string | null, Input, Reply> = {
  initial: null,
  step: (state, input, output) => {
    const [next, reply] = runModel(state, input)
    return output === undefined || JSON.stringify(output) === JSON.stringify(reply) ? next : undefined
  },
  key: (state) => `${state}`,
  isRead: ({ kind }) => kind === 'read',
}

function runModel(state: string | null, input: Input): [string | null, Reply] {
  if (input.kind === 'read') return [state, state]
  if (input.kind === 'count') return [`${Number(state) + 1}`, Number(state) + 1]
  if (input.kind === 'take') return state === null ? [input.name, { status: 'OK' }] : [state, null]
  return state === input.name ? [null, 1] : [state, 0]
}

function requestOf(input: Input, key: string): CasRequest {
  const run = (keyspace: Keyspace): Reply => {
    if (input.kind === 'read') return execute(keyspace, ['GET', key])
    if (input.kind === 'count') return Number(execute(keyspace, ['INCR', key]))
    if (input.kind === 'take') return execute(keyspace, ['SET', key, input.name, 'NX'])
    return execute(keyspace, ['GET', key]) === input.name ? execute(keyspace, ['DEL', key]) : 0
  }
  return { keys: [key], isRead: input.kind === 'read', size: 100, run }
}

interface History {
  readonly calls: TimedCall<Input, Reply>[]
  /** Requests that were refused without an effect. */
  refusedCount: number
  unknownCount: number
}

/** Clients that take and release a lock and count, each one request after the other, until `endMs`. */
async function runClient(
  cluster: PaxosCluster,
  histories: Record<string, History>,
  { name, endMs }: { name: string; endMs: number },
): Promise<void> {
  const { scheduler, random } = cluster
  for (let number = 1; scheduler.now < endMs; number++) {
    const [key, kinds] = random.chance(0.5)
      ? ([lock, ['take', 'take', 'release', 'read']] as const)
      : ([counter, ['count', 'read']] as const)
    const kind = random.pick(kinds)
    const isRelease = kind === 'release'
    const input = {
      kind,
      name: isRelease ? lastTaken(histories[lock]?.calls ?? [], name) : `${name}.${number}`,
    }
    const calledAt = scheduler.now
    const { paxos } = random.pick(cluster.members)
    const reply = await Promise.race([paxos.run(requestOf(input, key)), scheduler.wait(8_000)])
    const history = histories[key] as History
    const problem = typeof reply === 'object' && reply !== null && 'error' in reply ? reply.error : undefined
    if (problem?.startsWith('NOQUORUM') || problem?.startsWith('CONTENTION')) history.refusedCount++
    else if (reply === undefined || problem?.startsWith('OUTCOMEUNKNOWN')) {
      history.unknownCount++
      history.calls.push({ input, calledAt, answer: undefined })
    } else {
      assert.equal(problem, undefined)
      history.calls.push({ input, calledAt, answer: { output: reply, returnedAt: scheduler.now } })
    }
    await scheduler.wait(random.between(1, 100))
  }
}

function lastTaken(calls: readonly TimedCall<Input, Reply>[], client: string): string {
  const taken = calls.findLast(({ input }) => input.kind === 'take' && input.name.startsWith(`${client}.`))
  return taken?.input.name ?? ''
}

/** Cuts members off, takes their power, loses and repeats messages. */
async function injectFaults(cluster: PaxosCluster, endMs: number): Promise<void> {
  const { scheduler, random, members, faults } = cluster
  while (scheduler.now < endMs) {
    await scheduler.wait(random.between(50, 800))
    const member = random.pick(members)
    const kind = random.between(0, 5)
    if (kind === 0) cluster.heal()
    else if (kind === 1) member.isCutOff = true
    else if (kind === 2 && member.process.isAlive) {
      // The moment that matters: it has responded, or is about to.
      for (let tries = 0; tries < 200 && !member.isWriting; tries++) await scheduler.wait(0.5)
      await scheduler.wait(random.unit())
      member.crash()
      if (random.chance(0.7)) member.restart()
    } else if (kind === 3) faults.lossRate = random.pick([0, 0.02, 0.2])
    else faults.repeatRate = random.pick([0, 0.1, 0.5])
  }
  cluster.heal()
}

test('requests on agreed keys happen one after the other, whatever fails', async () => {
  const counts = { responded: 0, refused: 0, unknown: 0 }
  for (let seed = 1; seed <= (isThorough ? 60 : 1); seed++) {
    const random = new SeededRandom(seed)
    const scheduler = new Scheduler()
    const cluster = new PaxosCluster(scheduler, random, random.pick([3, 3, 5]))
    const newHistory = (): History => ({ calls: [], refusedCount: 0, unknownCount: 0 })
    const histories = { [lock]: newHistory(), [counter]: newHistory() }
    const clients = ['ada', 'bob', 'eve'].map((name) => runClient(cluster, histories, { name, endMs: 6_000 }))
    await scheduler.complete(Promise.all([injectFaults(cluster, 6_000), ...clients]))
    for (const [key, { calls, refusedCount, unknownCount }] of Object.entries(histories)) {
      assert(isLinearizable(model, calls), `seed ${seed}: the answers about ${key} have no order`)
      counts.responded += calls.length - unknownCount
      counts.refused += refusedCount
      counts.unknown += unknownCount
    }
  }
  assert(counts.responded > 50, JSON.stringify(counts))
  if (isThorough) assert(counts.unknown > 20, JSON.stringify(counts))
})

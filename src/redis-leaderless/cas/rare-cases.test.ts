import assert from 'node:assert/strict'
import test from 'node:test'
import { clusterOf, newDisk, PaxosCluster } from '../../../test/support/paxos-members.ts'
import { silentLogger } from '../../base/io/index.ts'
import { present, SeededRandom } from '../../base/util/index.ts'
import type { Reply } from '../../redis/codec/index.ts'
import { execute, type Keyspace } from '../../redis/commands/index.ts'
import { CrdtMap, slotOf } from '../../redis/crdt/index.ts'
import {
  createSimulatedTime,
  MachineClock,
  Scheduler,
  SimulatedProcess,
} from '../../testing/simulator/index.ts'
import { SlotAcceptors } from '../paxos/index.ts'
import { type CasRequest, type LocalReplica, PaxosNode } from './index.ts'
import { decodeResponse, encodeRpc } from './rpc-codec.ts'

function requestOf(args: readonly string[], keys = ['lock']): CasRequest {
  return { keys, isRead: false, size: 100, run: (keyspace) => execute(keyspace, args) }
}

function run(paxos: PaxosNode, args: readonly string[], keys?: string[]): Promise<Reply> {
  return paxos.run(requestOf(args, keys))
}

function open(count: number, seed = 1): { scheduler: Scheduler; cluster: PaxosCluster } {
  const scheduler = new Scheduler()
  return { scheduler, cluster: new PaxosCluster(scheduler, new SeededRandom(seed), count) }
}

test('a removed member that does not know of its removal gives nobody a lock', async () => {
  const { scheduler, cluster } = open(4)
  const [removed, second, third, added] = cluster.members
  assert(removed !== undefined && second !== undefined && third !== undefined && added !== undefined)
  removed.known = clusterOf([1n, 2n, 3n], 1)
  for (const one of [second, third, added]) one.known = clusterOf([2n, 3n, 4n], 2)
  second.isCutOff = true
  const refused = scheduler.complete(run(removed.paxos, ['SET', 'lock', 'ada', 'NX']))
  assert.match(JSON.stringify(await refused), /NOQUORUM/)
  second.isCutOff = false
  third.isCutOff = true
  assert.deepEqual(await scheduler.complete(run(added.paxos, ['SET', 'lock', 'bob', 'NX'])), {
    status: 'OK',
  })
})

test('a change whose proposer is gone reaches the others without a further request', async () => {
  let count = 0
  for (let seed = 1; seed <= 20; seed++) {
    const { scheduler, cluster } = open(3, seed)
    const [proposer, ...others] = cluster.members
    void proposer?.paxos.run(requestOf(['SET', 'lock', 'ada', 'NX']))
    await scheduler.run(seed / 2)
    proposer?.crash()
    await scheduler.run(10_000)
    const rpc = { request: { kind: 'read', slot: slotOf('lock') }, keys: ['lock'], epoch: 0 } as const
    const responses = others.map(async ({ paxos, clock }) => {
      const response = await paxos.handle(encodeRpc({ ...rpc, wallMs: clock.wallMs }))
      const { found, reply } = decodeResponse(response)
      assert(reply.kind === 'promised' && (reply.last === undefined || reply.isCommitted), `seed ${seed}`)
      return found.length
    })
    const [one, other] = await scheduler.complete(Promise.all(responses))
    assert.equal(one, other, `seed ${seed}`)
    count += Number(one)
  }
  assert(count > 0 && count < 20, `${count} times`)
})

test('a request that changes more than fits into an entry of the log is refused, and others go on', async () => {
  const { scheduler, cluster } = open(3)
  const { paxos } = present(cluster.members[0], 'a member')
  const text = 'x'.repeat(3 * 1024 * 1024)
  const large = ['MSETNX', ...['{lock}1', '{lock}2', '{lock}3'].flatMap((key) => [key, text])]
  const keys = ['{lock}1', '{lock}2', '{lock}3']
  assert.match(JSON.stringify(await scheduler.complete(run(paxos, large, keys))), /TOOLARGE/)
  assert.deepEqual(await scheduler.complete(run(paxos, ['SET', 'lock', 'ada', 'NX'])), { status: 'OK' })
})

test('a counter never loses its TTL, while clients of several nodes create it anew', async () => {
  const { scheduler, cluster } = open(3)
  const request = {
    keys: ['limit'],
    isRead: false,
    waitsForExpiry: true,
    size: 100,
    run: (keyspace: Keyspace): Reply => {
      execute(keyspace, ['SET', 'limit', '0', 'PX', '1000', 'NX'])
      execute(keyspace, ['INCR', 'limit'])
      return execute(keyspace, ['PTTL', 'limit'])
    },
  }
  for (let count = 0; count < 60; count++) {
    const { paxos } = present(cluster.members[count % 3], 'a member')
    const left = await scheduler.complete(paxos.run(request))
    assert(Number(left) > 0, `the counter ends in ${left} ms`)
    await scheduler.run(70)
  }
})

test('each request gets its reply in time, although others wait for the same slot', async () => {
  const { scheduler, cluster } = open(3)
  const [one, ...others] = cluster.members
  for (const other of others) other.isCutOff = true
  const times: number[] = []
  const waiting: Promise<void>[] = []
  for (let count = 0; count < 20; count++) {
    const sentMs = scheduler.now
    const reply = run(present(one, 'a member').paxos, ['SET', 'lock', 'ada', 'NX'])
    waiting.push(reply.then(() => void times.push(scheduler.now - sentMs)))
    await scheduler.run(500)
  }
  await scheduler.complete(Promise.all(waiting))
  assert(Math.max(...times) < 7_000, `${Math.max(...times)} ms`)
})

/** A node that is only an acceptor. */
function openAnswering(
  scheduler: Scheduler,
  local: Pick<LocalReplica, 'handleProposer' | 'durable'>,
): PaxosNode {
  const clock = new MachineClock(scheduler, { monotonicStartMs: 0, wallStartMs: 0 })
  const process = new SimulatedProcess(scheduler)
  return new PaxosNode({
    local: {
      ...local,
      data: new CrdtMap(),
      acceptors: new SlotAcceptors(),
      stringSizeMax: 1_000,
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

function acceptRpc(text: string): Uint8Array {
  const register = { seen: [{ actor: 0, through: 1 }], values: [{ actor: 0, timestamp: 1, value: text }] }
  const proposal = {
    ballot: { counter: 1, proposer: 1 },
    earlier: [],
    value: [{ key: 'a', part: 'string', field: '', register } as const],
  }
  const request = { kind: 'accept', slot: 1, proposal } as const
  return encodeRpc({ request, keys: [], epoch: 0, wallMs: 0 })
}

test('a member whose disk is full refuses RPCs before they fill its memory', async () => {
  const text = 'x'.repeat(1024 * 1024)
  let heldBytes = 0
  const paxos = openAnswering(new Scheduler(), {
    handleProposer: () => {
      heldBytes += text.length
      return { kind: 'accepted' }
    },
    durable: () => new Promise(() => undefined),
  })
  const rpc = acceptRpc(text)
  for (let count = 0; count < 70; count++) void paxos.handle(rpc).catch(() => undefined)
  await assert.rejects(paxos.handle(rpc), { code: 'overloaded' })
  assert(heldBytes < 70 * text.length, `${heldBytes} bytes`)
})

test('an RPC that throws does not stop the node that handles it', async () => {
  const paxos = openAnswering(new Scheduler(), {
    handleProposer: () => assert.fail('a bug'),
    durable: async () => undefined,
  })
  await assert.rejects(paxos.handle(acceptRpc('x')), { code: 'outcome-unknown' })
})

test('a request that throws fails alone, and the rest of its batch is done', async () => {
  const { scheduler, cluster } = open(3)
  const { paxos } = present(cluster.members[0], 'a member')
  const faulty = { ...requestOf([]), run: () => assert.fail('a bug') }
  const replies = await scheduler.complete(
    Promise.all([
      run(paxos, ['SET', 'lock', 'ada', 'NX']),
      run(paxos, ['INCR', '{lock}count'], ['{lock}count']),
      paxos.run(faulty),
      paxos.run({ ...faulty, isRead: true }),
      run(paxos, ['INCR', '{lock}count'], ['{lock}count']),
    ]),
  )
  const failed = {
    error: 'ERR The request has failed, and changed nothing. The log of the member has the cause.',
  }
  assert.deepEqual(replies, [{ status: 'OK' }, 1n, failed, failed, 2n])
  assert.equal(cluster.failures.length, 2)
  assert.match(`${cluster.failures[0]}`, /a bug/)
})

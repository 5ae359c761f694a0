// Real processes that keep parts of the data of Redis clients, and real processes with a rule for splits.
import assert from 'node:assert/strict'
import { join } from 'node:path'
import test from 'node:test'
import { freePorts } from '../support/ports.ts'
import { connectLines } from '../support/redis-lines.ts'
import { isLeftOut } from '../support/slow.ts'
import { eventually, ProcessNode, Program, planCluster } from './harness.ts'

const settleMs = 90_000
const commandMs = 60_000
const keys = Array.from({ length: 300 }, (_, index) => `key:${index}`)

type Run = (node: ProcessNode, ...lines: string[]) => Promise<string>

/** Gives each node these flags and a port for Redis clients. Returns a function that runs requests there. */
async function listenForRedis(nodes: readonly ProcessNode[], ...flags: readonly string[]): Promise<Run> {
  const ports = await freePorts(nodes.length)
  for (const [i, node] of nodes.entries()) {
    node.flags = [...node.flags, ...flags, '--listen-redis-urls', `redis://127.0.0.1:${ports[i]}`]
  }
  return async (node, ...lines) => {
    const client = await connectLines(ports[nodes.indexOf(node)] ?? 0)
    return client.run(...lines).finally(() => client.close())
  }
}

test('members keep two copies of each key, also after members have joined, died and left', async (t) => {
  if (isLeftOut(t)) return
  const cluster = await planCluster(t, 3)
  const ports = await freePorts(6)
  const added = ['d1', 'd2'].map(
    (name, i) => new ProcessNode(name, join(cluster.directory, name), ports.slice(3 * i, 3 * i + 3)),
  )
  const [lost, leaving] = added as [ProcessNode, ProcessNode]
  const voters = [...cluster.nodes]
  for (const node of added) node.flags = [...node.flags, '--join', cluster.node(1).peerUrl]
  cluster.nodes.push(...added)
  const run = await listenForRedis(cluster.nodes, '--redis-copies', '2')
  const quorate = (...words: string[]): Promise<boolean> =>
    eventually(
      words.join(' '),
      async () => {
        const command = new Program([...words, '--endpoints', cluster.node(0).endpoint, '--timeout', '30'])
        assert.equal((await command.ended(commandMs)).code, 0, command.stderr)
        return true
      },
      settleMs,
    )
  const expected = `*${keys.length} ${keys.map((key) => `$${key.length} ${key}`).join(' ')}`
  const isSpreadOver = (nodes: readonly ProcessNode[]): Promise<boolean> =>
    eventually(
      `two copies on ${nodes.length} members`,
      async () => {
        const counts = await Promise.all(nodes.map(async (node) => (await node.status()).redis?.keys ?? 0))
        assert.equal(
          counts.reduce((sum, count) => sum + count),
          2 * keys.length,
        )
        assert(
          counts.every((count) => count > keys.length / nodes.length),
          `${counts}`,
        )
        for (const node of nodes) assert.equal(await run(node, `MGET ${keys.join(' ')}`), expected)
        return true
      },
      settleMs,
    )

  await Promise.all(voters.map((node) => node.startReady()))
  await eventually('the keys', async () => {
    return (
      (await run(cluster.node(0), `MSET ${keys.map((key) => `${key} ${key}`).join(' ')}`)) === '+OK' ||
      undefined
    )
  })
  await isSpreadOver(voters)
  for (const node of added) {
    await quorate('members', 'add', node.peerUrl)
    await node.startReady()
  }
  await isSpreadOver(cluster.nodes)

  // The other copy answers at once, and a third member gets one when the lost one is removed.
  const [lostId, leavingId] = [(await lost.status()).memberId, (await leaving.status()).memberId]
  await lost.end('SIGKILL')
  await eventually(
    'all keys',
    async () => (await run(leaving, `MGET ${keys.join(' ')}`)) === expected || undefined,
  )
  await quorate('members', 'remove', lostId)
  await isSpreadOver([...voters, leaving])

  // A member that runs is removed while its client writes.
  let answered = 0
  const writing = (async () => {
    while (true) {
      const reply = await Promise.race([
        run(leaving, `SADD {${answered}}set it`),
        leaving.ended(settleMs),
      ]).catch(String)
      if (reply === ':1' || reply === ':0') answered++
      else if (typeof reply !== 'string' || !reply.startsWith('-')) return
    }
  })()
  await eventually('some writes', async () => answered > 20 || undefined)
  await quorate('members', 'remove', leavingId)
  await writing
  const sets = Array.from({ length: answered }, (_, index) => `{${index}}set`)
  await eventually('the writes', async () => {
    assert.equal(await run(cluster.node(2), `EXISTS ${sets.join(' ')}`), `:${answered}`)
    return true
  })

  // Nothing but the disks knows the placement now.
  for (const node of voters) await node.end('SIGKILL')
  await Promise.all(voters.map((node) => node.startReady()))
  await eventually(
    'all keys',
    async () => (await run(cluster.node(1), `MGET ${keys.join(' ')}`)) === expected || undefined,
  )
})

test('with keep-majority, the smaller side refuses Redis clients until the others are back', async (t) => {
  if (isLeftOut(t)) return
  const cluster = await planCluster(t, 3)
  const run = await listenForRedis(cluster.nodes, '--redis-split-rule', 'keep-majority')
  await cluster.start()
  const [alone, ...others] = cluster.nodes as [ProcessNode, ...ProcessNode[]]
  await eventually('that all know each other', async () => {
    const { members } = (await alone.status()).members
    return members.filter(({ state }) => state === 'alive').length === 3 || undefined
  })
  assert.equal(await run(alone, 'SET a 1'), '+OK')
  for (const node of others) await node.end('SIGKILL')
  const answers = (start: string): Promise<boolean> =>
    eventually(start, async () => (await run(alone, 'GET a')).startsWith(start) || undefined, settleMs)
  await answers('-CLUSTERDOWN')
  assert.match(await run(alone, 'SET a 2'), /^-CLUSTERDOWN/)
  assert.equal(await run(alone, 'PING'), '+PONG')
  await Promise.all(others.map((node) => node.startReady()))
  await answers('$1 1')
})

// Real processes watch each other by gossip.
import assert from 'node:assert/strict'
import test from 'node:test'
import { freePorts } from '../support/ports.ts'
import { isLeftOut } from '../support/slow.ts'
import { eventually, type ProcessNode, planCluster, startProgram } from './harness.ts'
import { linkByProxies } from './links.ts'

interface SeenMember {
  readonly id: string
  readonly state: string
  readonly startedMs: number
  readonly suspicionHundredths: number
}

const noticeMs = 120_000

async function view(node: ProcessNode): Promise<{ coordinator: string; members: readonly SeenMember[] }> {
  return JSON.parse((await node.http('/status')).text).members
}

test('members notice who is killed, paused or stopped, and who is back', async (t) => {
  if (isLeftOut(t)) return
  const cluster = await planCluster(t, 3)
  await cluster.start()
  const [first, second, third] = cluster.nodes
  assert.ok(first !== undefined && second !== undefined && third !== undefined)
  const id = (await third.status()).memberId
  const seen = async (by: ProcessNode): Promise<SeenMember> => {
    const member = (await view(by)).members.find((other) => other.id === id)
    assert.ok(member !== undefined, `${by.name} has not seen it yet`)
    return member
  }
  const becomes = (state: string): Promise<boolean> =>
    eventually(
      `${third.name} is ${state} for both others`,
      async () => {
        for (const node of [first, second]) assert.equal((await seen(node)).state, state)
        return true
      },
      noticeMs,
    )
  await becomes('alive')
  const { startedMs } = await seen(first)
  const agree = async (): Promise<true | undefined> => {
    const coordinators = await Promise.all(cluster.nodes.map(async (node) => (await view(node)).coordinator))
    return new Set(coordinators).size === 1 || undefined
  }
  await eventually('one coordinator for all members', agree, noticeMs)

  third.program.send('SIGSTOP')
  await becomes('suspected')
  third.program.send('SIGCONT')
  await becomes('alive')
  assert.equal((await seen(first)).startedMs, startedMs, 'it is still the same process')

  await third.end('SIGKILL')
  await becomes('failed')
  assert.ok((await seen(first)).suspicionHundredths > 300)
  const table = startProgram(['members', '--endpoints', first.endpoint])
  await table.ended()
  assert.match(
    table.stdout,
    /^ID +NAME +VOTES +CLIENT URLS +PEER URLS +STATE +SUSPICION +ZONE +VERSION +COMMIT\n/,
  )
  assert.match(table.stdout, /n3 .* failed \d+ s ago /)

  await third.startReady()
  await becomes('alive')
  assert.ok((await seen(first)).startedMs > startedMs)
  await third.end('SIGTERM')
  await becomes('left')
})

test('members keep one view through a bad link, the loss of the oldest, a split, and a restart at another port', async (t) => {
  if (isLeftOut(t)) return
  const cluster = await planCluster(t, 4)
  const [first, second, third, oldest] = cluster.nodes as [ProcessNode, ProcessNode, ProcessNode, ProcessNode]
  const younger = [first, second, third]
  const links = await linkByProxies(t, younger)
  await cluster.start()
  const ids = new Map<ProcessNode, string>()
  for (const node of cluster.nodes) ids.set(node, (await node.status()).memberId)
  const seen = async (by: ProcessNode, node: ProcessNode): Promise<SeenMember> => {
    const member = (await view(by)).members.find(({ id }) => id === ids.get(node))
    assert.ok(member !== undefined, `${by.name} has not seen ${node.name} yet`)
    return member
  }
  const until = (what: string, check: () => Promise<void>): Promise<boolean> =>
    eventually(what, () => check().then(() => true), noticeMs)
  /** Resolves with the starts of these members, when they know that of each other and name the oldest as the coordinator. */
  const oneView = async (nodes: readonly ProcessNode[]): Promise<readonly SeenMember[]> => {
    let starts: SeenMember[] = []
    await until(`one view of ${nodes.length} members`, async () => {
      starts = await Promise.all(nodes.map((node) => seen(node, node)))
      starts.sort((one, other) => one.startedMs - other.startedMs || (one.id < other.id ? -1 : 1))
      for (const by of nodes) {
        const { coordinator, members } = await view(by)
        const alive = members.filter(({ state }) => state === 'alive')
        assert.deepEqual(alive.map(startOf).sort(), starts.map(startOf).sort(), by.name)
        assert.equal(coordinator, starts[0]?.id, by.name)
      }
    })
    return starts
  }
  await oneView(cluster.nodes)
  // Who restarts is the youngest.
  await Promise.all(younger.map((node) => node.end('SIGKILL')))
  await Promise.all(younger.map((node) => node.startReady()))
  assert.equal((await oneView(cluster.nodes))[0]?.id, ids.get(oldest))

  links.cut(first, second)
  await until('a long silence on the bad link', async () => {
    assert.ok((await seen(first, second)).suspicionHundredths > 800)
  })
  await oneView(cluster.nodes)
  for (const node of younger) assert.doesNotMatch(node.program.stderr, /member-failed/)
  links.heal()

  await oldest.end('SIGKILL')
  const before = await oneView(younger)

  links.cut(first, second)
  links.cut(first, third)
  await until('two sides that miss each other', async () => {
    for (const node of [second, third]) assert.equal((await seen(node, first)).state, 'failed')
    assert.ok((await view(first)).members.filter(({ state }) => state === 'alive').length < 3)
  })
  links.heal()
  assert.deepEqual((await oneView(younger)).map(startOf), before.map(startOf))

  oldest.peerPort = (await freePorts(1))[0] ?? 0
  await first.must('memberUpdate', { ID: BigInt(`0x${ids.get(oldest)}`), peerURLs: [oldest.peerUrl] })
  const urls = cluster.nodes.map(({ name, peerUrl }) => `${name}=${peerUrl}`)
  oldest.flags = ['--initial-cluster', urls.join(), '--initial-cluster-state', 'existing']
  await oldest.startReady()
  assert.equal((await oneView(cluster.nodes)).at(-1)?.id, ids.get(oldest))
  assert.match(second.program.stderr, /member-failed/, 'the log tells of failures')
})

function startOf({ id, startedMs }: SeenMember): string {
  return `${id} ${startedMs}`
}

// What the operator sees of a cluster that grows and loses nodes: in the console, in `quorate members`, /status and /metrics.
//   npm run build && TEST_PROGRAM=dist/quorate.cjs node --test --test-force-exit test/browser/replicas.ts
// With PICTURES=DIRECTORY, it saves a picture of each state there.
import assert from 'node:assert/strict'
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import test, { after } from 'node:test'
import { GrowingCluster } from '../grow/growing-cluster.ts'
import { fillTopic } from '../processes/filled-topic.ts'
import { eventually, runToEnd } from '../processes/harness.ts'
import { BrowserTab, chromium } from './browser.ts'

if (chromium === undefined) test('the replicas in Chromium', (t) => t.skip('there is no Chromium'))
else await testReplicas(await BrowserTab.open(chromium))

async function testReplicas(tab: BrowserTab): Promise<void> {
  const cluster = new GrowingCluster()
  const { processes } = cluster
  after(async () => {
    await tab.close()
    await processes.stop()
  })
  await cluster.start([])
  const first = processes.node(0)
  fillTopic(`127.0.0.1:${cluster.kafkaAddresses[0]?.port}`, 8, 2_400)
  const command = async (...args: string[]): Promise<string> => {
    const { code, stdout, stderr } = await runToEnd([...args, `--endpoints=${first.endpoint}`])
    assert.equal(code, 0, stderr)
    return stdout
  }
  const metric = async (name: string, node = first): Promise<number> =>
    Number(new RegExp(`^quorate_${name} (.*)$`, 'm').exec((await node.http('/metrics')).text)?.[1])
  const shows = (title: string, pattern: RegExp): Promise<unknown> =>
    eventually(`${pattern} in the console`, async () => {
      const text = await tab.read<string>(`document.querySelector('${title}')?.innerText ?? ''`)
      assert.match(text, pattern)
      return true
    })
  const picture = async (name: string): Promise<void> => {
    const directory = process.env.PICTURES
    if (directory !== undefined) writeFileSync(join(directory, `${name}.png`), await tab.picture(true))
  }
  const [nodes, moves] = ['[aria-label=Nodes]', '[aria-label=Moves]']

  test('without placement, every member holds every group', async () => {
    await tab.show({ width: 1100, height: 700 })
    await tab.go(`http://${first.endpoint}/#replicas`)
    await shows('.summary', /All groups have their replicas\s+Every member holds every group/)
    const groups = await metric('groups')
    await shows(
      nodes,
      new RegExp(`n3\\s+Up\\s+etcd, kafka, redis\\s+–\\s+n3\\s+${groups}\\s+\\d\\s+24\\.\\d MB`),
    )
    assert.deepEqual([await metric('node_replicas'), await metric('groups_under_replicated')], [groups, 0])
    assert.doesNotMatch(await command('members'), /REPLICAS/)
  })

  test('the moves to a new node show their progress, and why they wait', async () => {
    await command('placement', 'settings', '--move-rate=1MiB')
    await cluster.growTo(4)
    await shows(moves, /n4\s+balance\s+[\d.]+ MB\s+[1-9]\d? %/)
    await shows(moves, /Waits: /)
    await picture('moves')
    const table = await command('members')
    assert.match(table, /\nn4 +kafka,redis +- +n4 +up +\d+ +\d+ +\d+\n/)
    assert.match(table, /\n *GROUP +FROM +TO +REASON +MIB +PROGRESS\n *\d+ +n\d +n4 +balance +\d+ +\d+ %/)
    const rows = (await command('members', '--json'))
      .trim()
      .split('\n')
      .map((line) => JSON.parse(line))
    assert.deepEqual(
      rows
        .map(({ name, roles }) => `${name} ${roles}`)
        .sort()
        .slice(2),
      ['n3 etcd,kafka,redis', 'n4 kafka,redis'],
    )
    const { placement } = JSON.parse((await processes.node(3).http('/status')).text)
    assert.deepEqual([placement.isMeasured, placement.nodes.length], [true, 4])
    assert.ok((await metric('moves{state="running"}')) > 0)
    const moved = await Promise.all(processes.nodes.map((node) => metric('moved_bytes_total', node)))
    assert.ok(moved.some((bytes) => bytes > 0))
  })

  test('a node that is down is named, and so are the groups that lack it', async () => {
    await processes.node(2).end('SIGKILL')
    await shows('.summary', /groups are under-replicated\s+n3 does not answer/)
    await shows(nodes, /n3\s+No answer/)
    await picture('node-down')
    await tab.read("location.hash = 'cluster'")
    await shows(
      '[aria-label=Versions]',
      /n3\s+voter\s+[\d.]+ when last seen\s+[0-9a-f]{8}\S*\s+n4\s+data\s+[\d.]+\s+[0-9a-f]{8}/,
    )
    await tab.read("location.hash = 'replicas'")
    assert.match(await command('members'), /\nn3 .* silent .*Under-replicated groups: \d+ of \d+/s)
    // The metric has the view of this node, which may notice later than the leader does.
    await eventually(
      'under-replicated groups',
      async () => (await metric('groups_under_replicated')) || undefined,
    )
    await tab.show({ width: 360, height: 700, isDark: true })
    assert.ok((await tab.read<number>('document.documentElement.scrollWidth')) <= 360)
    await picture('phone')
    await tab.show({ width: 1100, height: 700 })
    await tab.read("location.hash = '#cluster'")
    await shows('.findings', /Replicas are missing in \d+ groups/)
    await tab.read("location.hash = '#replicas'")
  })

  test('without a majority of the voters, it shows what this node knows', async () => {
    await processes.node(1).end('SIGKILL')
    await shows('main', /no leader\s+n2 and n3 do not answer.*sizes and waiting moves are unknown/s)
    await picture('core-down')
    assert.match(await command('members'), /Groups without a leader: \d+.*are unknown/s)
    assert.ok((await metric('groups_leaderless')) > 0)
    assert.deepEqual(tab.complaints, [])
  })
}

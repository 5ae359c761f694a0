// Starts without data, with the flags that never change: `--initial-cluster-state auto` and the first three members.
import assert from 'node:assert/strict'
import test from 'node:test'
import {
  configOf,
  initialCluster,
  peerUrlOf,
  type StoryNode,
  WiredCluster,
} from '../../../test/support/wired-cluster.ts'
import { formatId, isQuorateError, present } from '../../base/util/index.ts'
import { isFounder, wasSecondCluster } from './founder.ts'

const auto = '--initial-cluster-state=auto'
const firstThree = initialCluster(['n1', 'n2', 'n3'])
const options = { timeoutMs: 10_000 }

class Story extends WiredCluster {
  /** By name, of the last start: `waits`, `serves`, or its error. */
  readonly outcomes = new Map<string, string>()
  readonly waits = new Map<string, unknown>()

  constructor() {
    super(3, [auto, '--redis-mode=consistent'])
    this.failed = ({ name }, error) => this.#end(name, error)
    this.logged = ({ name }, event, fields) =>
      void (event === 'waiting-for-members' && this.waits.set(name, fields?.cause))
  }

  get group() {
    return present(this.nodes.findLast(({ name }) => name === 'n1')?.wired, 'n1 runs').node.group
  }

  /** Starts the nodes, and tells where they stand after a while. */
  async launch(...nodes: readonly StoryNode[]): Promise<string[]> {
    for (const node of nodes) {
      this.outcomes.set(node.name, 'waits')
      this.start(node).then(
        () => this.outcomes.set(node.name, 'serves'),
        (error: unknown) => this.#end(node.name, error),
      )
    }
    const outcomes = (): string[] => nodes.map(({ name }) => String(this.outcomes.get(name)))
    await this.scheduler.runUntil(() => !outcomes().includes('waits'), this.scheduler.now + 15_000)
    return outcomes()
  }

  /** Returns the same member on a machine with an empty disk. */
  wipe(node: StoryNode): StoryNode {
    this.crash(node)
    return this.plan(node.name, node.memberFlags, node.flags)
  }

  async add(name: string): Promise<void> {
    await this.scheduler.complete(this.group.addMember([peerUrlOf(name)], false, options))
  }

  #end(name: string, error: unknown): void {
    assert.ok(isQuorateError(error), String(error))
    if (error.code !== 'stopped') this.outcomes.set(name, `${error.code}: ${error.message}`)
  }
}

async function running(): Promise<Story> {
  const story = new Story()
  assert.deepEqual(await story.launch(...story.nodes), ['serves', 'serves', 'serves'])
  await story.run(story.node(0), 'SET color blue')
  return story
}

test('the first start waits for all initial members, and names the missing one', async () => {
  const story = new Story()
  assert.deepEqual(await story.launch(story.node(0), story.node(1)), ['waits', 'waits'])
  assert.match(String(story.waits.get('n1')), /all initial members \(n3: [^;]*\)$/)
  assert.deepEqual(await story.launch(story.node(2)), ['serves'])
  assert.deepEqual(await story.run(story.node(2), 'SET color blue'), [{ status: 'OK' }])
})

test('a member that comes after the others have founded the cluster is one of its first voters', async () => {
  const story = new Story()
  for (const node of story.nodes.slice(0, 2)) node.flags = ['--redis-mode=consistent']
  await story.launch(story.node(0))
  // n1 has an identity and no leader, and n2 is absent.
  assert.deepEqual(await story.launch(story.node(2)), ['waits'])
  assert.match(String(story.waits.get('n3')), /\(n2: [^;]*\)$/)
  await story.launch(story.node(1))
  await story.until(() => story.outcomes.get('n3') === 'serves', 'n3 serves')
  assert.equal(story.node(2).wired?.node.hasJoined, false)
})

test('members with different lists write nothing, so that a corrected start works', async () => {
  const story = new Story()
  const third = story.node(2)
  const { flags } = third
  third.flags = [...flags, '--initial-cluster-token=other']
  assert.deepEqual(await story.launch(...story.nodes), ['waits', 'waits', 'waits'])
  assert.match(String(story.waits.get('n1')), /n3: it has another --initial-cluster/)
  story.crash(third)
  third.flags = flags
  assert.deepEqual(await story.launch(third), ['serves'])
})

test('two members that have lost their disks found no second cluster while the third is away', async () => {
  const story = await running()
  story.crash(story.node(2))
  const wiped = [story.wipe(story.node(0)), story.wipe(story.node(1))]
  assert.deepEqual(await story.launch(...wiped), ['waits', 'waits'])
  await story.launch(story.node(2))
  await story.scheduler.run(10_000)
  assert.deepEqual([story.outcomes.get('n1'), story.outcomes.get('n2')], ['waits', 'waits'])
})

test('a member that has lost its disk is refused, and joins with the same flags and directory once it is added', async () => {
  const story = await running()
  const id = present(story.node(2).wired, 'n3 runs').node.group.nodeId
  const empty = story.wipe(story.node(2))
  assert.match(String(await story.launch(empty)), new RegExp(`^data-wiped: .*members remove ${formatId(id)}`))
  story.crash(empty)
  await story.scheduler.complete(story.group.removeMember(id, options))
  assert.match(String(await story.launch(empty)), /^handshake-refused: .*no member was added/)
  story.crash(empty)
  await story.add('n3')
  assert.deepEqual(await story.launch(empty), ['serves'])
  assert.deepEqual(await story.run(empty, 'GET color'), ['blue'])
})

test('a later member needs no entry in the list, and stops the first three if they all lose their disks', async () => {
  const story = await running()
  await story.add('n4')
  const fourth = story.plan('n4', [firstThree, auto])
  assert.deepEqual(await story.launch(fourth), ['serves'])
  assert.deepEqual(await story.run(fourth, 'GET color'), ['blue'])
  const wiped = story.nodes.slice(0, 3).map((node) => story.wipe(node))
  await story.scheduler.run(10_000)
  const outcomes = await story.launch(...wiped)
  assert.match(outcomes.join(), /data-wiped/)
  assert.deepEqual(
    wiped.map(({ wired }) => wired),
    [undefined, undefined, undefined],
    'none has begun to take part in an election',
  )
})

test('a member that was added with the other scheme is told how to correct that', async () => {
  const story = await running()
  await story.scheduler.complete(story.group.addMember(['https://n4:2380'], false, options))
  const fourth = story.plan('n4', [firstThree, auto])
  const [, id, url = ''] = /members update (\w+) (\S+)$/.exec(String(await story.launch(fourth))) ?? []
  story.crash(fourth)
  await story.scheduler.complete(story.group.updateMember(BigInt(`0x${id}`), [url], options))
  assert.deepEqual(await story.launch(fourth), ['serves'])
})

test('a name that is not in the list needs a peer URL of its own, and makes no founder', () => {
  const config = (...flags: string[]) => configOf({ name: 'n4', memberFlags: [auto], flags })
  assert.throws(
    () => config(firstThree, `--listen-peer-urls=${peerUrlOf('n1')}`),
    /does not contain this member/,
  )
  assert.deepEqual([isFounder(config()), isFounder(config(initialCluster(['n1'])))], [true, false])
})

test('a refused member was in a second cluster if that has only the initial members', () => {
  const config = (name: string) => configOf({ name, memberFlags: [auto], flags: [firstThree] })
  const verdicts = [
    wasSecondCluster(config('n1'), 3),
    wasSecondCluster(config('n1'), 5),
    wasSecondCluster(config('n4'), 3),
  ]
  assert.deepEqual(verdicts, [true, false, false])
})

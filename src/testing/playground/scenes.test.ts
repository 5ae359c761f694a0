// Plays each scene and checks that what it promises happens. `npm test` plays only a few.
import assert from 'node:assert/strict'
import test from 'node:test'
import { isLeftOut, isThorough } from '../../../test/support/slow.ts'
import { SeededRandom } from '../../base/util/index.ts'
import { parseAction, verbs } from './action.ts'
import { castOf, type Scene, withNames } from './scene.ts'
import { SceneRun } from './scene-run.ts'
import { scenes } from './scenes.ts'

const partMs = 20
const sceneMsMax = 30_000
const wildRuns = 8
const seeds = isThorough ? [1, 2, 3] : [1]
const played = isThorough ? scenes : scenes.filter(({ name }) => name === 'generation-clock')

/** Everything that a viewer could have seen, and the run at its end. */
interface Watched {
  readonly run: SceneRun
  readonly text: string
  /** Texts of all messages with entries. */
  readonly sent: ReadonlySet<string>
  /** The most messages with entries that were on the way from one node to another. */
  readonly together: number
  /** Every value that any node has shown for x, in this order. */
  readonly values: readonly string[]
}

/** The checks at the end of each scene. */
const promises: Readonly<Record<string, (watched: Watched) => void>> = {
  'write-ahead-log': ({ run, text }) => {
    assert.match(text, /(n\d loses its power\.\n){3}(.*\n)*n\d answers its client: x = 1$/)
    assertEqualStates(run, 'x', '1')
  },
  'low-water-mark': ({ run, text }) => {
    const { cast, playground } = run
    const [leader, follower] = [cast.get('leader') ?? '', cast.get('follower1') ?? '']
    assert.match(text, new RegExp(`${leader} deletes its log up to entry 8`))
    assert.match(text, new RegExp(`${follower} needs entries that ${leader} has deleted`))
    assert.ok(playground.show(follower, 10).lowWaterMark > 8)
    assertEqualStates(run, 'x', '9')
  },
  'leader-and-followers': ({ run, text }) => {
    assert.match(text, /n\d got [345] of 5 votes and leads term 2\./)
    assert.notEqual(run.playground.leader, run.cast.get('leader'))
    assertEqualStates(run, 'x', '2')
  },
  heartbeat: ({ run, text }) => {
    const leader = run.cast.get('leader')
    assert.match(
      text,
      new RegExp(`^${leader} is frozen.*\n${leader} is back.\n${leader} is frozen.*\nn. has not heard`),
    )
    assert.notEqual(run.playground.leader, leader)
  },
  'majority-quorum': ({ run, text }) => {
    assert.match(
      text,
      /x = 1 is written\.\n(.*\n)*.*is cut off(.*\n)*.*links.*work again(.*\n)*.*x = 2 is written/,
    )
    assert.equal(run.playground.leader, run.cast.get('leader'))
  },
  'generation-clock': ({ run: { cast }, text }) => {
    const old = `rejects what ${cast.get('leader')} sent as the leader of term 1, because it is term 2 now`
    assert.match(text, new RegExp(old))
  },
  'high-water-mark': ({ run, text, values }) => {
    assert.deepEqual(values, ['1', '3'])
    assert.match(text, new RegExp(`${run.cast.get('leader')} drops its entries after`))
    assertEqualStates(run, 'x', '3')
  },
  'replicated-log': ({ run }) => {
    const logs = run.playground.names.map((name) => run.playground.show(name, 20).entries)
    assert.ok((logs[0]?.length ?? 0) >= 7)
    for (const log of logs) assert.deepEqual(log, logs[0])
    assertEqualStates(run, 'x', '2')
  },
  'follower-reads': ({ run, text }) => {
    const follower = run.cast.get('follower1')
    const answers = [...text.matchAll(new RegExp(`(?:${follower} answers its client: |"x\\?": )(.*)`, 'g'))]
    assert.deepEqual(
      answers.map(([, answer]) => answer),
      ['x = 1', 'no majority confirms in time who leads.', 'x = 2'],
    )
  },
  lease: ({ run, text }) => {
    assert.match(text, /the lease of job has 1 s again\.\n(.*\n)*.*lease ends/)
    assertEqualStates(run, 'job', 'bob')
  },
  'state-watch': ({ text }) => {
    const told = [...text.matchAll(/tells its client: x = (\d)/g)].map(([, value]) => value)
    assert.deepEqual(told, ['1', '2', '3'])
  },
  'idempotent-receiver': ({ run, text, values }) => {
    assert.deepEqual(values, ['1', '2', '3'])
    assert.equal(text.match(/adds entry \d+ to its log and sends it to the others: x=2\./g)?.length, 2)
    assert.match(text, /request 2 \(x = 2\) is done\.$/)
    assert.equal(run.playground.valueOn(run.playground.leader ?? '', 'x'), '3')
  },
  'request-pipeline': ({ together }) => assert.ok(together >= 4, `${together} messages at once`),
  'request-batch': ({ sent }) => assert.deepEqual([...sent], ['5 entries']),
}

function assertEqualStates({ playground }: SceneRun, key: string, value: string): void {
  for (const name of playground.names) assert.equal(playground.valueOn(name, key), value, name)
}

async function watch(scene: Scene, seed: number): Promise<Watched> {
  const run = await SceneRun.begin(scene, seed)
  const { playground } = run
  const sent = new Set<string>()
  const values: string[] = []
  let together = 0
  while (!run.isOver) {
    await run.run(partMs)
    assert.ok(run.nowMs < sceneMsMax, `the scene waits at "${run.saying}"`)
    const counts = new Map<string, number>()
    for (const { kind, from, to, text } of playground.links.messages) {
      if (kind !== 'entries') continue
      if (text !== '') sent.add(text)
      const count = 1 + (counts.get(`${from} ${to}`) ?? 0)
      counts.set(`${from} ${to}`, count)
      together = Math.max(together, count)
    }
    for (const name of playground.names) {
      const value = playground.valueOn(name, 'x')
      if (value !== undefined && !values.includes(value)) values.push(value)
    }
  }
  const text = playground.sentences.map((sentence) => sentence.text).join('\n')
  return { run, text, sent, together, values }
}

test('each scene has a promise that is checked, and names only actions that exist', () => {
  assert.deepEqual(
    scenes.map(({ name }) => name),
    Object.keys(promises),
  )
  for (const { name, nodes, steps } of scenes) {
    const names = Array.from({ length: nodes }, (_, i) => `n${i + 1}`)
    for (const action of steps.flatMap(({ actions = [] }) => actions)) {
      assert.ok(parseAction(withNames(action, castOf(names, 'n1'), 'n2'), names), `${name}: ${action}`)
    }
  }
})

for (const scene of played) {
  for (const seed of seeds) {
    test(`${scene.name} shows what it promises, with seed ${seed}`, async () => {
      promises[scene.name]?.(await watch(scene, seed))
    })
  }
}

test('the same seed and actions give the same run, however it is watched', async () => {
  const scene = scenes[0]
  assert.ok(scene !== undefined)
  const watched = await SceneRun.begin(scene, 7)
  for (const part of [3, 40, 157]) await watched.run(part)
  assert.equal(await watched.act('cut n1 n2'), true)
  assert.equal(await watched.act('cut n1 n9'), false)
  for (const part of [1, 99, 7, 293]) await watched.run(part)
  await watched.act('write n3 x 5')
  await watched.run(400)
  assert.deepEqual(watched.actions, [
    { atMs: 200, action: 'cut n1 n2' },
    { atMs: 600, action: 'write n3 x 5' },
  ])
  const again = await SceneRun.begin(scene, 7, watched.actions)
  await again.run(1_000)
  assert.equal(again.playground.digest, watched.playground.digest)
  assert.deepEqual(again.playground.sentences, watched.playground.sentences)
  const other = await SceneRun.begin(scene, 8, watched.actions)
  await other.run(1_000)
  assert.notEqual(other.playground.digest, watched.playground.digest)
})

test('whatever a viewer does, the cluster works again after the repair', async (t) => {
  if (isLeftOut(t)) return
  for (let seed = 1; seed <= wildRuns; seed++) {
    const random = new SeededRandom(seed)
    const scene: Scene = {
      name: 'empty',
      title: '',
      watchFor: '',
      steps: [],
      restMs: 0,
      nodes: random.pick([3, 5]),
      snapshotEntries: 4,
    }
    const run = await SceneRun.begin(scene, seed)
    const { names } = run.playground
    for (let i = 0; i < 40; i++) {
      const [one, other] = [random.pick(names), random.pick(names)]
      const verb = random.pick(verbs)
      const words = { write: 'x 1', read: 'x', watch: 'x', lease: 'y ann 1', renew: 'y', once: 'x 2 7' }
      const text = [verb, one, verb in words ? words[verb as keyof typeof words] : other].join(' ')
      const isDone = await run.act(text)
      if (!isDone) await run.act(`${verb} ${one}`)
      await run.run(random.between(1, 300))
      for (const name of names) run.playground.show(name, 10)
    }
    for (const name of names) for (const verb of ['start', 'rejoin']) await run.act(`${verb} ${name}`)
    await run.run(6_000)
    await run.act(`write ${random.pick(names)} z 9`)
    await run.run(1_000)
    assertEqualStates(run, 'z', '9')
  }
})

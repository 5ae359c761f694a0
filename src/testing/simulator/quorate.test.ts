// Runs the real node in the simulator: first the seeds that once failed, then others with one node, with three nodes, and with
// changing members. The others run twice, and SIMULATION_SEED sets the first of them.
// To repeat one seed: npm run simulate -- --from SEED --seeds 1
import assert from 'node:assert/strict'
import { readFileSync } from 'node:fs'
import test, { type TestContext } from 'node:test'
import { isLeftOut, isThorough } from '../../../test/support/slow.ts'
import {
  drawOptions,
  drawPlacedOptions,
  type SimulationOptions,
  withDegradedNodes,
  withImpatientClients,
  withTopic,
} from './cluster/options.ts'
import { startQuorate } from './quorate/quorate-server.ts'
import { describeRun, type SimulationResult } from './run-result.ts'
import { simulate, simulateTwice } from './simulation.ts'

const firstSeed = Number(process.env.SIMULATION_SEED ?? 1_000)

async function passes(
  t: TestContext,
  seed: number,
  options: SimulationOptions,
  run = simulateTwice,
): Promise<SimulationResult> {
  const result = await run(seed, startQuorate, options)
  t.diagnostic(describeRun(result))
  assert.deepEqual(result.violations, [], `${describeRun(result)}\n${JSON.stringify(options)}`)
  return result
}

/** Draws options with a short run, so that a test can try many seeds. */
function shortened(seed: number, change: Partial<SimulationOptions>): SimulationOptions {
  const drawn = drawOptions(seed)
  const faultEveryMs = Math.min(drawn.faultEveryMs, 700)
  return {
    ...drawn,
    faultEveryMs,
    chaosMs: 4_000,
    thinkMs: Math.max(drawn.thinkMs, 30),
    members: false,
    ...change,
  }
}

function drawnFor(seed: number, changed: Partial<SimulationOptions>): SimulationOptions {
  const { dataNodes, redisClients, consistentRedis, degradedNodes, impatient } = changed
  if (degradedNodes) return withDegradedNodes(seed)
  const drawn = dataNodes
    ? drawPlacedOptions(seed, dataNodes)
    : drawOptions(seed, redisClients, consistentRedis)
  return impatient ? withImpatientClients(drawn, seed) : drawn
}

for (const line of readFileSync(new URL('./seeds.txt', import.meta.url), 'utf8').split('\n')) {
  const [, seed, change, finding] = /^(\d+) (\{.*\}) \S+ (.*)$/.exec(line) ?? []
  if (seed === undefined || change === undefined) continue
  test(`seed ${seed} keeps every promise; it once found: ${finding}`, async (t) => {
    if (isLeftOut(t)) return
    const changed = JSON.parse(change) as Partial<SimulationOptions>
    await passes(t, Number(seed), { ...drawnFor(Number(seed), changed), ...changed }, simulate)
  })
}

for (const { nodes, seeds } of [
  { nodes: 1, seeds: isThorough ? 10 : 1 },
  { nodes: 3, seeds: isThorough ? 14 : 2 },
]) {
  for (let seed = firstSeed; seed < firstSeed + seeds; seed++) {
    test(`nodes: ${nodes}, seed ${seed}: every promise is kept, and the run repeats`, async (t) => {
      const rot = nodes > 1 && drawOptions(seed).rot
      const { calls } = await passes(t, seed, shortened(seed, { nodes, rot }))
      assert.ok(calls.answered > 10, 'the cluster served')
    })
  }
}

for (let seed = firstSeed; seed < firstSeed + 3; seed++) {
  test(`a topic, seed ${seed}: every promise is kept, and the run repeats`, async (t) => {
    if (isLeftOut(t)) return
    const { history } = await passes(t, seed, withTopic(shortened(seed, { nodes: 3 }), 3))
    const transactions = history.topics?.transactions ?? []
    assert.ok(transactions.some(({ outcome }) => outcome === 'committed'))
  })
}

for (let seed = firstSeed; seed < firstSeed + 3; seed++) {
  test(`Redis clients, seed ${seed}: every promise is kept, and the run repeats`, async (t) => {
    if (isLeftOut(t)) return
    const options = {
      ...drawOptions(seed, 4),
      nodes: 3,
      members: false,
      healsMajority: false,
      chaosMs: 3_000,
    }
    const { history } = await passes(t, seed, options)
    assert.ok(history.shared?.final !== undefined)
  })
}

test('a consistent Redis database: every promise is kept while its leaders fail, and the run repeats', async (t) => {
  if (isLeftOut(t)) return
  const faults = { faults: ['ambush', 'kill', 'partition'], faultEveryMs: 500 } as const
  const options = { ...drawOptions(firstSeed, 4, true), ...faults, nodes: 3, rot: false }
  const { history } = await passes(t, firstSeed, options)
  const answered = history.consistent?.calls.filter(({ outcome }) => outcome.kind === 'answered') ?? []
  assert.ok(answered.length > 20 && answered.some(({ isFinal }) => isFinal))
})

test('gossip, data members and users: every promise is kept, and the run repeats', async (t) => {
  if (isLeftOut(t)) return
  const cluster = {
    nodes: 3,
    members: false,
    healsMajority: false,
    dataMembers: 2,
    users: true,
    checksGossip: true,
  }
  const { marks } = await passes(t, firstSeed, { ...drawOptions(firstSeed, 2), ...cluster, chaosMs: 2_000 })
  const wanted = ['gossip converged', 'data member joined', 'guest allowed', 'refused: permission-denied']
  assert.deepEqual(
    wanted.filter((mark) => !marks.has(mark)),
    [],
  )
})

test('dismissed users write nothing at nodes that are cut off, with a topic and an always-writable database', async (t) => {
  if (isLeftOut(t)) return
  const seed = 52
  const options = { ...withTopic(drawOptions(seed, 2), 1), users: true, nodes: 3, chaosMs: 12_000 }
  const calm = {
    faults: ['partition'],
    faultEveryMs: 20_000,
    thinkMs: 300,
    members: false,
    healsMajority: false,
  } as const
  const result = await passes(t, seed, { ...options, ...calm })
  for (const mark of ['cut off before a dismissal', 'guest wrote in redis', 'guest wrote in kafka'])
    assert.ok(result.marks.has(mark), mark)
})

let changesOfMembers = 0
for (let seed = firstSeed; seed < firstSeed + (isThorough ? 6 : 1); seed++) {
  test(`members change, seed ${seed}: every promise is kept, and the run repeats`, async (t) => {
    const { calls, changes } = await passes(t, seed, shortened(seed, { nodes: 3, rot: false, members: true }))
    assert.ok(calls.answered > 10, 'the cluster served')
    changesOfMembers += changes.size
  })
}

test('the seeds above cover every change of members', () => {
  assert.ok(changesOfMembers > 0)
})

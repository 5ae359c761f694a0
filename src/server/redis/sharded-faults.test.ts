// The simulator's clients of a consistent database, on shards that split and move while nodes lose their power.
import assert from 'node:assert/strict'
import test from 'node:test'
import { portFlag, ShardCluster } from '../../../test/support/redis-shards.ts'
import { isLeftOut } from '../../../test/support/slow.ts'
import { isQuorateError, SeededRandom } from '../../base/util/index.ts'
import { isError } from '../../redis/server/index.ts'
import { slotOf } from '../../redis/structures/index.ts'
import { checkConsistent } from '../../testing/simulator/checkers/check-consistent.ts'
import { ConsistentClient, readsOf } from '../../testing/simulator/clients/consistent-client.ts'
import { ConsistentSession } from '../../testing/simulator/clients/consistent-session.ts'
import type { AtomicCall } from '../../testing/simulator/index.ts'

/** The hash tags of the clients. Their slots are in one of the first shards, so each split parts some of them. */
const tags = Array.from({ length: 200 }, (_, at) => `{${at}}`)
  .filter((tag) => slotOf(tag) < 1_600)
  .slice(0, 4)
const roundCallsMax = 20
const faultCount = 8

class Story {
  readonly calls: AtomicCall[] = []
  readonly counts = { splits: 0, reseeds: 0, moves: 0, unconfirmed: 0 }
  readonly #cluster: ShardCluster
  readonly #random: SeededRandom
  readonly #rounds = new Map<string, number>()

  constructor(cluster: ShardCluster, seed: number) {
    this.#cluster = cluster
    this.#random = new SeededRandom(seed)
    cluster.logged = (_, event) => {
      if (event === 'group-split') this.counts.splits++
      if (event === 'group-reseeded') this.counts.reseeds++
    }
  }

  clientOf(name: string, tag: string): ConsistentClient {
    return new ConsistentClient({
      name,
      scheduler: this.#cluster.scheduler,
      random: this.#random.fork(),
      thinkMs: 60,
      connect: () => this.connect(name, tag),
      roundOf: (kind) => this.#roundOf(kind + tag),
      noteLeft: () => undefined,
    })
  }

  /** At the primary of the tag, as any node sees it. The session ends soon after a redirection. */
  async connect(name: string, tag: string): Promise<ConsistentSession | undefined> {
    const cluster = this.#cluster
    const { scheduler } = cluster
    const asked = this.#random.pick(cluster.running.filter(({ name }) => name !== 'd2'))
    const host = cluster.shardsOf(asked).map.redirectOf(slotOf(tag))?.split(':')[0] ?? asked.name
    const connection = await cluster.connect({ name: host }).catch(ignoreRefusal)
    if (connection === undefined) return undefined
    const call = connection.call.bind(connection)
    connection.call = async (args, timeoutMs) => {
      const isScript = args[0] === 'EVAL' && args[2] === '0'
      const reply = await call(isScript ? [...args.slice(0, 2), '1', tag, ...args.slice(3)] : args, timeoutMs)
      if (isError(reply) && /^(OUTCOMEUNKNOWN|CLUSTERDOWN)/.test(reply.error)) this.counts.unconfirmed++
      if (isError(reply) && reply.error.startsWith('MOVED'))
        scheduler.after(20, () => connection.close('moved'))
      return reply
    }
    return new ConsistentSession({
      name: `${name} at ${host}`,
      host,
      scheduler,
      connection,
      patienceMs: 15_000,
      calls: this.calls,
    })
  }

  /** Orders a split or a move, and may cut the power of one of its nodes at some step of that. */
  async fault(mayCrash: boolean): Promise<void> {
    const [cluster, random] = [this.#cluster, this.#random]
    const { scheduler } = cluster
    const { group } = cluster.shardOf(random.pick(tags))
    const ids = cluster.nodes.map((node) => cluster.idOf(node))
    const { leader, voters } = cluster.wired.cluster.directory.locate(group)
    const isSplit =
      tags.filter((tag) => cluster.shardOf(tag).group === group).length > 1 && random.chance(0.6)
    // The child then runs for a while without a snapshot.
    for (const { machine } of isSplit ? cluster.nodes : [])
      for (let left = random.between(0, 12); left > 0; left--)
        machine.disk.failNext({ operation: 'open', path: '.saving', code: 'disk-full' })
    const ordered = cluster.order(group, ({ voters: former, epoch }) => {
      if (isSplit) return { split: { child: group } }
      const added = random.pick(ids.filter((id) => !former.includes(id)))
      this.counts.moves++
      return {
        voters: [added, ...former.filter((id) => id !== leader).slice(0, 2)],
        former,
        epoch: epoch + 1,
        leader: added,
      }
    })
    await scheduler.complete(ordered.catch(ignoreRefusal))
    await scheduler.complete(scheduler.wait(random.between(30, random.pick([90, 150, 800]))))
    const victims = !mayCrash
      ? []
      : random.pick([[leader], [leader], voters.slice(0, 1), voters.slice(0, 2), voters, []])
    for (const node of cluster.nodes.filter((one) => victims.includes(cluster.idOf(one)))) cluster.crash(node)
    await scheduler.complete(scheduler.wait(random.between(100, 2_500)))
    for (const { machine } of cluster.nodes) machine.disk.clearFaults()
    await cluster.startAll()
    await scheduler.complete(scheduler.wait(random.between(100, 1_500)))
  }

  async readFinally(): Promise<void> {
    for (const round of new Set(
      this.calls.map(({ round }) => round).filter((round) => round.startsWith('data')),
    )) {
      const session = await this.connect('last', round)
      const outcome = await session?.perform(
        { round, commands: readsOf(round), isFinal: true },
        'transaction',
      )
      assert.equal(outcome?.kind, 'answered', `${round}: ${JSON.stringify(outcome)}`)
      session?.connection.close('the client ends')
    }
  }

  /** The search through the orders of a round is exponential in its calls without a reply. */
  #roundOf(prefix: string): string {
    const number = this.#rounds.get(prefix) ?? 0
    const calls = this.calls.slice(-500).filter(({ round }) => round === prefix + number)
    const isOver =
      calls.length >= roundCallsMax || calls.filter(({ outcome }) => outcome.kind === 'unknown').length >= 5
    this.#rounds.set(prefix, number + Number(isOver))
    return prefix + this.#rounds.get(prefix)
  }
}

function ignoreRefusal(error: unknown): undefined {
  if (!isQuorateError(error)) throw error
  return undefined
}

for (const seed of (process.env.SEEDS ?? '1,2').split(',').map(Number)) {
  const mayCrash = seed % 2 === 1
  test(`calls stay strictly serializable through splits, moves and ${mayCrash ? '' : 'no '}crashes (seed ${seed})`, async (t) => {
    if (isLeftOut(t)) return
    const cluster = await ShardCluster.started(3, [], seed)
    const { scheduler } = cluster
    // The others forward to the second one.
    await cluster.addDataNodes(['d1'], [portFlag('d1')])
    await cluster.addDataNodes(['d2'])
    const story = new Story(cluster, seed)
    const clients = [...tags, ...tags].map((tag, at) => story.clientOf(`c${at}`, tag))
    const running = Promise.all(clients.map((client) => client.run()))
    for (let count = 0; count < faultCount; count++) await story.fault(mayCrash)
    for (const client of clients) client.stop()
    await scheduler.complete(running)
    await cluster.settled()
    await scheduler.complete(story.readFinally())
    const { calls, counts } = story
    assert.deepEqual(checkConsistent({ calls, heard: [], clockErrorMs: 210 }), [])
    const errors = calls.flatMap(({ outcome }) => (outcome.kind === 'failed' ? outcome.error : []))
    assert.deepEqual(
      errors.filter((error) => !/^(MOVED|ABORTED|EXECABORT|CLUSTERDOWN|BUSYGROUP|NOGROUP)/.test(error)),
      [],
    )
    const slowestMs = Math.max(
      ...calls.map(({ calledAt, outcome }) =>
        outcome.kind === 'answered' ? outcome.returnedAt - calledAt : 0,
      ),
    )
    const answered = calls.filter(({ outcome }) => outcome.kind === 'answered').length
    t.diagnostic(
      `${answered} of ${calls.length} calls answered within ${Math.ceil(slowestMs)} ms, ${JSON.stringify(counts)}`,
    )
    if (!mayCrash) assert.equal(counts.unconfirmed, 0)
    assert.ok(answered > 0.7 * calls.length && counts.splits >= 2 && counts.moves >= 2)
  })
}

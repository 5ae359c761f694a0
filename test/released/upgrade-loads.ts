// Clients that keep working through a rolling upgrade. Each records what was acknowledged, and checks it at the end.
import assert from 'node:assert/strict'
import type { TestContext } from 'node:test'
import { setTimeout as sleep } from 'node:timers/promises'
import { messageOf, present } from '../../src/base/util/index.ts'
import type { Client, JobWorker } from '../../src/index.ts'
import type { Reply } from '../../src/redis/codec/index.ts'
import type { StreamWorker } from '../../src/streams.ts'
import { eventually } from '../processes/harness.ts'
import { withRedis } from '../support/redis-client.ts'
import type { Library } from './library.ts'
import type { Server } from './sample.ts'
import { askRegistry, type Registered } from './schema-sample.ts'
import { callShard } from './shard-client.ts'

const deadlineMs = 120_000
/** Between two writes of one load, so that five nodes fit on one core. Beyond that, each step and its checks grow together. */
export const paceMs = 200

/** Makes the writes 0, 1, 2 and so on, one at a time, each at the next running node. None is retried. */
export class Load {
  readonly name: string
  /** In the order of their acknowledgements. */
  readonly acknowledged: number[] = []
  readonly #running: Promise<void>
  #lastError: unknown
  #isStopped = false

  constructor(
    t: Pick<TestContext, 'after'>,
    name: string,
    servers: readonly Server[],
    write: (server: Server, number: number) => Promise<unknown>,
  ) {
    this.name = name
    this.#running = this.#run(servers, write)
    t.after(() => this.stop())
  }

  async more(count: number, when: string): Promise<void> {
    const wanted = this.acknowledged.length + count
    const probe = (): true => {
      assert.ok(this.acknowledged.length >= wanted, `the last error is ${this.#lastError}`)
      return true
    }
    await eventually(`progress of ${this.name} ${when}`, probe, deadlineMs)
  }

  stop(): Promise<void> {
    this.#isStopped = true
    return this.#running
  }

  /** Each acknowledged write is stored once and in order. One with an unknown outcome is stored at most once. */
  assertStored(stored: readonly number[], isMeant: (number: number) => boolean = () => true): void {
    assert.equal(new Set(stored).size, stored.length, `${this.name}: a write ran twice`)
    const acknowledged = new Set(this.acknowledged.filter(isMeant))
    assert.deepEqual(
      stored.filter((number) => acknowledged.has(number)),
      [...acknowledged],
      this.name,
    )
  }

  async #run(
    servers: readonly Server[],
    write: (server: Server, number: number) => Promise<unknown>,
  ): Promise<void> {
    for (let number = 0; !this.#isStopped; number++) {
      const running = servers.filter(({ node }) => node.isRunning)
      try {
        await write(present(running[number % running.length], 'a node runs'), number)
        this.acknowledged.push(number)
      } catch (error) {
        this.#lastError = error
      }
      await sleep(paceMs)
    }
  }
}

export interface CheckedLoad {
  readonly load: Load
  /** The load has stopped, and the cluster is whole. */
  check(): Promise<void>
}

type Context = Pick<TestContext, 'after'>

const numbersOf = (reply: Reply): number[] => (reply as string[]).map(Number)

export function consistentLoad(t: Context, servers: readonly Server[]): CheckedLoad {
  const run = (server: Server, command: string): Promise<Reply> =>
    withRedis(server, async (client) => {
      await client.must('SELECT 2')
      return await client.must(command)
    })
  const load = new Load(t, 'consistent Redis', servers, (server, i) => run(server, `RPUSH load ${i}`))
  return {
    load,
    async check() {
      for (const server of servers) load.assertStored(numbersOf(await run(server, 'LRANGE load 0 -1')))
    },
  }
}

/** The list is large enough for the effect `rename`. */
export function renameLoad(t: Context, servers: readonly Server[]): CheckedLoad {
  const run = (server: Server, ...commands: readonly string[]): Promise<Reply> =>
    withRedis(server, async (client) => {
      let reply: Reply = null
      for (const command of ['SELECT 3', ...commands]) reply = await client.must(command)
      return reply
    })
  const load = new Load(t, 'renames', servers, (server, i) =>
    run(
      server,
      'MULTI',
      `RPUSH list ${`${i}`.padStart(1_000, '0')}`,
      'RENAME list away',
      'RENAME away list',
      'EXEC',
    ),
  )
  return {
    load,
    async check() {
      for (const server of servers) load.assertStored(numbersOf(await run(server, 'LRANGE list 0 -1')))
    },
  }
}

export function shardedLoad(t: Context, servers: readonly Server[]): CheckedLoad {
  const listCount = 7
  const push = (server: Server, i: number) => callShard(server, `RPUSH load:${i % listCount} ${i}`)
  const load = new Load(t, 'sharded Redis', servers, push)
  return {
    load,
    async check() {
      for (let list = 0; list < listCount; list++) {
        const server = present(servers[list % servers.length], 'there are servers')
        const stored = numbersOf(await callShard(server, `LRANGE load:${list} 0 -1`))
        load.assertStored(stored, (i) => i % listCount === list)
      }
    },
  }
}

export function schemaLoad(t: Context, servers: readonly Server[]): CheckedLoad {
  const registered = new Map<number, Registered>()
  const schemaOf = (i: number) => ({ name: `Load${i}`, type: 'fixed', size: 1 })
  const load = new Load(t, 'schemas', servers, async (server, i) => {
    const schema = JSON.stringify(schemaOf(i))
    registered.set(i, await askRegistry(server, 'POST', `subjects/load-${i}/versions`, { schema }))
  })
  return {
    load,
    async check() {
      for (const [i, { id, guid }] of registered) {
        const server = present(servers[i % servers.length], 'there are servers')
        for (const path of [`schemas/ids/${id}`, `schemas/guids/${guid}`]) {
          const { schema } = await askRegistry<Registered>(server, 'GET', path)
          assert.deepEqual(JSON.parse(schema), schemaOf(i), path)
        }
      }
    },
  }
}

/** A service that publishes events, counts them in a stream, and runs jobs. Instances of two builds can share the stream. */
export class Service {
  readonly client: Client
  /** What its job worker has reported. */
  readonly reported: string[] = []
  readonly #library: Library
  readonly #finishedJobs: Set<string>
  #stream: StreamWorker | undefined
  #jobs: JobWorker | undefined

  /** `finishedJobs` gets the id and the data of each job that this instance has run. */
  constructor(library: Library, endpoints: readonly string[], finishedJobs: Set<string>) {
    this.client = library.connect(endpoints)
    this.#library = library
    this.#finishedJobs = finishedJobs
  }

  async start(): Promise<void> {
    await this.startStream()
    await this.startJobs()
  }

  async startStream(): Promise<void> {
    const tally = this.#library.program('tally')
    tally
      .stream<number>('events')
      .groupBy(() => 'all')
      .count({ name: 'events' })
    await this.client.topic('events').create({ partitions: 1 })
    this.#stream = await this.#library.startWorker(this.client, tally, { stateDirectory: false })
  }

  /** A worker of the present build gets jobs only when all nodes are upgraded, and one of the release only until then. */
  async startJobs(): Promise<void> {
    this.#jobs = await this.client
      .jobs<number>('chores')
      .work(({ id, data }) => this.#finishedJobs.add(`${id} ${data}`), {
        onError: (error) => void this.reported.push(messageOf(error)),
      })
  }

  countedEvents(): Promise<unknown> {
    return present(this.#stream, 'the service runs').get('events', 'all')
  }

  async stop(): Promise<void> {
    await Promise.all([this.#stream?.stop(), this.#jobs?.stop()])
    this.#stream = undefined
    this.#jobs = undefined
    await this.client.close()
  }
}

/** `current` returns the instance of the service that takes the next request. */
export function eventLoad(t: Context, servers: readonly Server[], current: () => Service): CheckedLoad {
  const topic = () => current().client.topic<number>('events')
  const load = new Load(t, 'events', servers, (_, i) => topic().publish(i))
  return {
    load,
    async check() {
      const last = -1
      await topic().publish(last)
      const stored: number[] = []
      for await (const { value } of topic().consume({ from: 'start' })) {
        if (value === last) break
        stored.push(value as number)
      }
      load.assertStored(stored)
      const isCounted = async (): Promise<true> => {
        assert.equal(await current().countedEvents(), stored.length + 1)
        return true
      }
      await eventually('exact count of the events', isCounted, deadlineMs)
    },
  }
}

/** Every third job has an id of the caller. */
export function jobLoad(
  t: Context,
  servers: readonly Server[],
  current: () => Service,
  finishedJobs: ReadonlySet<string>,
): CheckedLoad {
  const queue = () => current().client.jobs<number>('chores')
  const idOf = (i: number): string | undefined => (i % 3 === 0 ? `chore-${i}` : undefined)
  const added: string[] = []
  const load = new Load(t, 'jobs', servers, async (_, i) => {
    const { id } = await queue().add(i, { id: idOf(i), delayMs: i % 2 === 0 ? 0 : 500 })
    added.push(`${id} ${i}`)
  })
  const areFinished = (): true => {
    assert.deepEqual(
      added.filter((job) => !finishedJobs.has(job)),
      [],
    )
    return true
  }
  return {
    load,
    async check() {
      await eventually('run of each job', areFinished, deadlineMs)
      for (const id of load.acknowledged.flatMap((i) => idOf(i) ?? [])) {
        const isFinished = async () => (await queue().get(id))?.state === 'finished' || undefined
        await eventually(`status of ${id}`, isFinished, deadlineMs)
        assert.equal((await queue().add(-1, { id })).isNew, false, id)
      }
    },
  }
}

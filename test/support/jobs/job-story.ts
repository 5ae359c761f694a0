// The steps of a story about a job queue, on whole nodes and in virtual time.
import assert from 'node:assert/strict'
import test from 'node:test'
import type { DeadLetter, JobCounts, JobState, JobWorker } from '../../../src/sdk/jobs/index.ts'
import { WiredBrokers } from '../kafka/wired-brokers.ts'
import { isLeftOut } from '../slow.ts'
import { JobProgram, type PlainJobs } from './job-programs.ts'

/** Ticks would take most of the time. */
const slowTicks = ['--heartbeat-interval=500', '--election-timeout=2500']

export const none: JobCounts = { pending: 0, delayed: 0, dead: 0 }
export const forever: Promise<never> = new Promise(() => undefined)
export const quiet = { onError: (): void => undefined }

/** A test on one node. */
export function story(name: string, tell: (story: Story<string>) => Promise<void>): void {
  test(name, async () => await tell(await Story.start<string>(1)))
}

/** A test that only `npm test -- --all` runs. */
export function slowStory(name: string, nodes: number, tell: (story: Story<string>) => Promise<void>): void {
  test(name, async (t) => {
    if (!isLeftOut(t)) await tell(await Story.start<string>(nodes))
  })
}

export function names(prefix: string, count: number): string[] {
  return Array.from({ length: count }, (_, at) => prefix + at)
}

export class Story<Data> {
  readonly cluster: WiredBrokers
  readonly adder: JobProgram<Data>

  static async start<Data>(nodes: number, flags: readonly string[] = []): Promise<Story<Data>> {
    return new Story(await WiredBrokers.start(nodes, 0, () => [...slowTicks, ...flags]))
  }

  constructor(cluster: WiredBrokers) {
    this.cluster = cluster
    this.adder = this.program('adder')
  }

  get nowMs(): number {
    return this.cluster.scheduler.now
  }

  program(name: string): JobProgram<Data> {
    return new JobProgram(this.cluster, name)
  }

  complete<T>(work: Promise<T>): Promise<T> {
    return this.cluster.scheduler.complete(work)
  }

  add(items: readonly Data[], delayMs = 0): Promise<{ readonly id: string }[]> {
    return this.complete(Promise.all(items.map((item) => this.adder.jobs.add(item, { delayMs }))))
  }

  async worker(
    name: string,
    ...given: Parameters<PlainJobs<Data>['work']>
  ): Promise<{ program: JobProgram<Data>; worker: JobWorker }> {
    const program = this.program(name)
    return { program, worker: await this.complete(program.jobs.work(...given)) }
  }

  async stateOf(id: string): Promise<JobState | undefined> {
    return (await this.complete(this.adder.jobs.get(id)))?.state
  }

  untilState(id: string, state: JobState | undefined, limitMs = 60_000): Promise<void> {
    return this.cluster.eventually(
      async () => (await this.stateOf(id)) === state,
      `job ${id} is ${state}`,
      limitMs,
    )
  }

  /** Sets all wall clocks of the nodes forward. A node looks at its clock at least once a minute. */
  async skip(ms: number): Promise<void> {
    for (const { machine } of this.cluster.nodes) machine.clock.jumpWall(ms)
    await this.cluster.pass(61_000)
  }

  async untilCounts(expected: JobCounts, limitMs = 60_000): Promise<void> {
    let counts: JobCounts | undefined
    for (const endMs = this.nowMs + limitMs; this.nowMs < endMs; await this.cluster.pass(500)) {
      counts = await this.complete(this.adder.jobs.counts())
      if (JSON.stringify(counts) === JSON.stringify(expected)) return
    }
    assert.deepEqual(counts, expected)
  }

  deadLetters(): Promise<DeadLetter<Data>[]> {
    const read = async (): Promise<DeadLetter<Data>[]> => {
      const letters: DeadLetter<Data>[] = []
      for await (const letter of this.adder.jobs.deadLetters()) letters.push(letter)
      return letters
    }
    return this.complete(read())
  }
}

// Random sequences of events check the rules in the header of the writer.
import assert from 'node:assert/strict'
import test from 'node:test'
import { silentLogger, type Time } from '../../../base/io/index.ts'
import { isQuorateError, SeededRandom } from '../../../base/util/index.ts'
import type { EntryId, RaftNode, SnapshotMetadata } from '../../raft/index.ts'
import type { SnapshotFile, SnapshotStore, WriteAheadLog } from '../../wal/index.ts'
import { defaultGroupLimits } from '../contract/options.ts'
import type { SnapshotSource, StateMachine } from '../contract/state-machine.ts'
import type { StatePhase } from '../log/state-condition.ts'
import type { AppliedMembers } from '../membership/applied-members.ts'
import { SnapshotWriter } from './snapshot-writer.ts'

const settled = (): Promise<void> => new Promise((resolve) => setImmediate(resolve))
const configuration = { voters: [1n], outgoing: [], learners: [], context: new Uint8Array(0) }
const endAt = (index: number): EntryId => ({ index, term: 1, chain: index })

/** A writer whose disk operations proceed one step at a time, in random order. The disk is checked after every change. */
class Environment {
  readonly random: SeededRandom
  readonly writer: SnapshotWriter<unknown>
  /** Snapshots refer to files. */
  readonly hasFiles: boolean
  readonly raft = { isSettledLeader: false, applyLag: 0 }
  applied = 1
  appliedBytes = 0
  durable = 0
  losses = 0
  isReplacing = false
  isStopped = false
  openCuts = 0
  /** Calls that wait for a cut or read one. */
  readers = 0
  /** Cuts that were read. */
  read = 0
  released = 0
  files: SnapshotFile[] = []
  readonly failures: unknown[] = []
  /** Disk operations that wait for the test to continue them. */
  #steps: (() => void)[] = []

  constructor(seed: number, snapshotLogBytesMin = 0) {
    this.random = new SeededRandom(seed)
    this.hasFiles = seed % 2 === 0
    const time = { monotonicMs: () => 0 } as unknown as Time
    this.writer = new SnapshotWriter({
      group: 0,
      time,
      logger: silentLogger,
      limits: { ...defaultGroupLimits, snapshotCount: 3, snapshotLogBytesMin, snapshotLogShare: 0 },
      log: {
        damage: { endOf: () => 0 },
        gauges: { bytes: 0 },
        bytesAfter: () => 0,
        release: (_group: number, end: EntryId) => this.#release(end),
      } as unknown as WriteAheadLog,
      snapshots: {
        list: () => this.files,
        save: (mark: SnapshotMetadata, next: () => Uint8Array | undefined) => this.#save(mark, next),
        forget: (file: SnapshotFile) => {
          this.files = this.files.filter((other) => other !== file)
        },
        prune: (count: number) => this.#prune(count),
      } as unknown as SnapshotStore,
      machine: { openSnapshot: () => this.#open() } as unknown as StateMachine<unknown>,
      members: { index: 0, configuration } as unknown as AppliedMembers,
      restore: { base: endAt(0) },
      raft: this.raft as RaftNode,
      host: { appliedBytes: 0 },
      applier: this.#applier(),
      flusher: this.#flusher(),
      files: this.hasFiles ? {} : undefined,
      condition: this.#condition(),
      storage: { awaits: () => false },
      needsLog: () => false,
      event: () => undefined,
      isStopped: () => this.isStopped,
      failed: (error) => this.failures.push(error),
    })
  }

  #applier() {
    const environment = this
    return {
      pausedCommand: () => undefined,
      get appliedEnd() {
        return endAt(environment.applied)
      },
      get appliedBytes() {
        return environment.appliedBytes
      },
    }
  }

  #flusher() {
    const environment = this
    return {
      get durableIndex() {
        return environment.durable
      },
      flush: () => undefined,
      reach: async (index: number) => {
        while (environment.durable < index) {
          await environment.#wait()
          environment.flush()
        }
      },
    }
  }

  #condition() {
    const environment = this
    return {
      get phase(): StatePhase {
        return environment.isReplacing ? 'replacing' : 'serving'
      },
      get lossCount() {
        return environment.losses
      },
    }
  }

  apply(count: number): void {
    if (!this.isReplacing) this.applied += count
  }

  flush(): void {
    this.durable = this.random.between(this.durable, this.applied + 1)
  }

  /** Starts or ends the replacement of the state, or loses it, with a low probability. */
  maybeReplace(): void {
    if (this.random.chance(0.1)) this.isReplacing = !this.isReplacing
    if (this.random.chance(0.02)) this.losses++
  }

  /** Continues one of the waiting disk operations. Returns false if there is none. */
  async step(): Promise<boolean> {
    const [next] = this.#steps.splice(this.random.between(0, Math.max(1, this.#steps.length)), 1)
    next?.()
    await settled()
    return next !== undefined
  }

  #wait(): Promise<void> {
    return new Promise((resolve) => this.#steps.push(resolve))
  }

  #open(): SnapshotSource {
    assert.equal(this.openCuts, 0, 'one cut is open at a time')
    this.openCuts++
    let left = this.random.between(0, 4)
    return {
      appliedIndex: this.applied,
      appliedTerm: 1,
      next: () => (left-- > 0 ? new Uint8Array(1) : undefined),
      givesChunks: this.applied % 2 === 0,
      done: () => {
        this.openCuts--
      },
    }
  }

  async #save(mark: SnapshotMetadata, next: () => Uint8Array | undefined): Promise<SnapshotFile> {
    if (this.hasFiles) assert.ok(mark.end.index <= this.durable, 'a saved snapshot refers to durable files')
    for (let chunk = next(); chunk !== undefined;) {
      await this.#wait()
      assert.equal(chunk.length, 1, 'a chunk lasts until the next is read')
      const written: Uint8Array = chunk
      chunk = next()
      assert.equal(written.length, mark.end.index % 2, 'only a given chunk is freed')
    }
    const file = { mark, path: `${mark.end.index}`, sizeBytes: 1 }
    const others = this.files.filter(({ path }) => path !== file.path)
    this.files = [file, ...others].sort((left, right) => right.mark.end.index - left.mark.end.index)
    return file
  }

  async #release(end: EntryId): Promise<void> {
    await this.#wait()
    assert.ok(end.index <= this.durable, `${end.index} is released, the store has ${this.durable}`)
    this.released = Math.max(this.released, end.index)
    this.#checkDisk()
    await this.#wait()
  }

  async #prune(count: number): Promise<void> {
    this.files = this.files.slice(0, count)
    this.#checkDisk()
    await this.#wait()
  }

  /** If any one snapshot is damaged, another one still connects to the log. */
  #checkDisk(): void {
    const ends = this.files.map(({ mark }) => mark.end.index)
    const facts = `the log begins after ${this.released}, the snapshots end at ${ends.join(', ')}`
    if (this.released === 0 || this.losses > 0) return
    assert.ok(ends.includes(this.released), `${facts}: the members at the start of the log are unknown`)
    assert.ok(ends.filter((index) => index >= this.released).length >= 2, facts)
  }
}

/** Reads a cut, completely or in part. */
async function readCut(environment: Environment): Promise<void> {
  environment.readers++
  try {
    const { source, mark } = await environment.writer.openCut()
    assert.deepEqual([source.appliedIndex, mark.end.index], [environment.applied, environment.applied])
    try {
      for (let left = environment.random.between(0, 4); left > 0 && source.next() !== undefined; left--)
        await environment.step()
    } finally {
      source.done()
    }
    environment.read++
  } catch (error) {
    if (!isQuorateError(error, 'no-leader', 'stopped')) environment.failures.push(error)
  } finally {
    environment.readers--
  }
}

test('one cut is open at a time, and the log is released only up to a kept snapshot that the store has reached', async () => {
  let read = 0
  let releases = 0
  for (let seed = 1; seed <= 150; seed++) {
    const environment = new Environment(seed)
    const { random, writer } = environment
    const acts: (() => unknown)[] = [
      () => environment.apply(random.between(1, 4)),
      () => environment.flush(),
      () => writer.poll(),
      () => writer.poll(),
      () => readCut(environment),
      () => environment.step(),
      () => environment.step(),
      () => environment.maybeReplace(),
    ]
    for (let i = 0; i < 150; i++) {
      random.pick(acts)()
      environment.appliedBytes++
      await settled()
    }
    if (random.chance(0.5)) environment.isStopped = true
    // All waiting calls end, whatever happened to the calls before them.
    for (let idle = 0; idle < 5;) idle = (await environment.step()) ? 0 : idle + 1
    assert.deepEqual(
      [environment.failures, environment.readers, environment.openCuts],
      [[], 0, 0],
      `seed ${seed}`,
    )
    read += environment.read
    releases += environment.released > 0 ? 1 : 0
  }
  assert.ok(read > 100 && releases > 50, `${read} cuts were read, ${releases} logs released`)
})

test('a replica that catches up writes no snapshot until its log is four times as long as usual', async () => {
  const starts = async (applyLag: number, appliedBytes: number): Promise<boolean> => {
    const environment = new Environment(2, 100)
    environment.apply(10)
    environment.appliedBytes = appliedBytes
    environment.raft.applyLag = applyLag
    environment.writer.poll()
    await settled()
    return environment.openCuts > 0
  }
  assert.deepEqual(
    [await starts(1_000, 101), await starts(1_001, 400), await starts(1_001, 401)],
    [true, false, true],
  )
})

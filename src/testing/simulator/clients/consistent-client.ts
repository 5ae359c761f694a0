import type { SeededRandom } from '../../../base/util/index.ts'
import type { AtomicCommand, AtomicValue } from '../checkers/index.ts'
import type { ClientTime } from '../environment/index.ts'
import type { ConsistentSession, Form } from './consistent-session.ts'

export interface ConsistentClientSetup {
  readonly name: string
  readonly scheduler: ClientTime
  readonly random: SeededRandom
  readonly thinkMs: number
  /** If true, the client takes no locks, because keys with a TTL may be evicted. */
  readonly avoidsLocks?: boolean
  /** Connects to any server. Undefined if that fails. */
  readonly connect: () => Promise<ConsistentSession | undefined>
  /** The round for the next calls. */
  readonly roundOf: (kind: 'data' | 'lock') => string
  /** Notes that the client left this server while it waited for an element of this list. */
  readonly noteLeft: (host: string, key: string) => void
}

export const channel = 'appended'
const retryAfterMs = 100
const switchChance = 0.05
const largeKeys = ['large1', 'large2', 'large3', 'large4']

/** Reads all keys of a round. */
export function readsOf(round: string): AtomicCommand[] {
  return [
    ...['log', 'jobs', 'active'].map((list) => ['LRANGE', `${round}:${list}`, '0', '-1']),
    ...['count', ...largeKeys].map((key) => ['GET', `${round}:${key}`]),
    ['XRANGE', `${round}:stream`, '-', '+'],
  ]
}

/** A client that uses a consistent database as job queues, counters and locks do, at any server and at any time. */
export class ConsistentClient {
  readonly #setup: ConsistentClientSetup
  readonly #actions: readonly ((session: ConsistentSession, round: string) => Promise<unknown>)[]
  #count = 0
  #isStopped = false

  constructor(setup: ConsistentClientSetup) {
    this.#setup = setup
    const all = [
      ...[this.#single, this.#single, this.#atomic, this.#atomic, this.#pipeline, this.#pop, this.#watch],
      ...[this.#read, this.#readStale, this.#large, this.#lock, this.#lock, this.#consume, this.#leave],
    ]
    // Each client gets a random subset of the actions, and so does those more often.
    const some = all.filter(
      (action) => setup.random.chance(0.7) && !(setup.avoidsLocks && action === this.#lock),
    )
    this.#actions = [this.#single, ...some].map((action) => action.bind(this))
  }

  stop(): void {
    this.#isStopped = true
  }

  /** Resolves when the client was stopped and its last call has ended. */
  async run(): Promise<void> {
    const { scheduler, random, thinkMs, connect, roundOf } = this.#setup
    while (!this.#isStopped) {
      const session = await connect()
      while (session?.connection.isClosed === false && !this.#isStopped && !random.chance(switchChance)) {
        await random.pick(this.#actions)(session, roundOf('data'))
        await scheduler.wait(2 * thinkMs * random.unit())
      }
      session?.connection.close('the client ends')
      if (session === undefined) await scheduler.wait(retryAfterMs)
    }
  }

  #single(session: ConsistentSession, round: string): Promise<unknown> {
    return session.perform({ round, commands: [this.#drawCommand(round)] }, 'command')
  }

  /** A transaction or script that also appends to the log, and may publish what it appended. */
  #atomic(session: ConsistentSession, round: string): Promise<unknown> {
    const { random } = this.#setup
    const name = this.#newName()
    const commands = [
      ...Array.from({ length: random.between(0, 4) }, () => this.#drawCommand(round)),
      ['RPUSH', `${round}:log`, name],
      ...(random.chance(0.5) ? [['PUBLISH', channel, name]] : []),
    ]
    return session.perform({ round, commands }, this.#drawForm())
  }

  #large(session: ConsistentSession, round: string): Promise<unknown> {
    const name = this.#newName()
    const commands = [
      ['RPUSH', `${round}:log`, name],
      ...largeKeys.map((key) => ['SET', `${round}:${key}`, name]),
    ]
    return session.perform({ round, commands }, this.#drawForm())
  }

  #pipeline(session: ConsistentSession, round: string): Promise<unknown> {
    const { random } = this.#setup
    const name = this.#newName()
    const send = (position: number): Promise<unknown> => {
      const command = random.chance(0.1) ? this.#drawBlocking(round) : this.#drawCommand(round)
      const form = random.chance(0.2) ? 'transaction' : 'command'
      return session.perform({ round, commands: [command], pipeline: { name, position } }, form)
    }
    return Promise.all([0, 1, 2].map(send))
  }

  #pop(session: ConsistentSession, round: string): Promise<unknown> {
    return session.perform({ round, commands: [this.#drawBlocking(round)] }, 'command')
  }

  /** Adds one to a counter by reading and writing it. The counter only grows, so an equal value means that nobody wrote. */
  async #watch(session: ConsistentSession, round: string): Promise<void> {
    const { scheduler, random, thinkMs } = this.#setup
    const key = `${round}:count`
    if (!(await session.prepare(['WATCH', key]))) return
    const value = await this.#ask(session, round, ['GET', key])
    if (value === undefined) return session.connection.close('the client gives its WATCH up')
    await scheduler.wait(random.pick([0, thinkMs, 10 * thinkMs]))
    const commands = [
      ['SET', key, `${Number(value) + 1}`],
      ['RPUSH', `${round}:log`, this.#newName()],
    ]
    await session.perform({ round, commands, watched: { key, value } }, 'transaction')
  }

  #read(session: ConsistentSession, round: string): Promise<unknown> {
    return session.perform({ round, commands: readsOf(round) }, this.#drawForm())
  }

  async #readStale(session: ConsistentSession, round: string): Promise<void> {
    const { random } = this.#setup
    if (!(await session.prepare(['READONLY']))) return
    const [form, all] = [random.pick(['command', 'transaction'] as const), readsOf(round)]
    const commands = form === 'command' ? [random.pick([...all.slice(0, 1), ...all])] : all
    await session.perform({ round, commands, mayBeStale: true }, form)
    await session.prepare(['READWRITE'])
  }

  /** Takes a lock, and releases it or lets it expire. */
  async #lock(session: ConsistentSession): Promise<void> {
    const { scheduler, random, roundOf } = this.#setup
    const round = roundOf('lock')
    const [key, owner, ttlMs] = [`${round}:owner`, this.#newName(), random.pick([20, 300, 1_500])]
    if (random.chance(0.3)) return void (await this.#ask(session, round, ['GET', key]))
    const commands = [
      ['SET', key, owner, 'NX', 'GET', 'PX', `${ttlMs}`],
      ['PEXPIRETIME', key],
      // The first id of a stream has the time of the database. TIME has that of the node.
      ['XADD', `${round}:clock`, '*', 'owner', owner],
      ['DEL', `${round}:clock`],
    ]
    const taken = await session.perform({ round, commands }, this.#drawForm())
    if (taken.kind !== 'answered' || taken.replies[0] !== null || random.chance(0.4)) return
    await scheduler.wait(100 * random.unit())
    await this.#ask(session, round, ['RELEASE', key, owner])
  }

  /** Takes an entry as a member of a consumer group, and mostly acknowledges it. */
  async #consume(session: ConsistentSession, round: string): Promise<void> {
    const { random, name } = this.#setup
    const stream = `${round}:stream`
    await this.#ask(session, round, ['XGROUP', 'CREATE', stream, 'workers', '0', 'MKSTREAM'])
    const waits = random.chance(0.5) ? ['BLOCK', '200'] : []
    const read = ['XREADGROUP', 'GROUP', 'workers', name, 'COUNT', '1', ...waits, 'STREAMS', stream, '>']
    if (typeof (await this.#ask(session, round, read)) !== 'string') return
    if (random.chance(0.7)) await this.#ask(session, round, ['XACK', stream, 'workers', session.deliveredId])
    await this.#ask(session, round, ['XPENDING', stream, 'workers'])
  }

  /** Waits for an element without a timeout, and goes away. */
  async #leave(session: ConsistentSession): Promise<void> {
    const { scheduler, random, noteLeft } = this.#setup
    const key = `left:${this.#newName()}`
    const waiting = session.prepare(['BLPOP', key, '0'])
    await scheduler.wait(random.pick([0, 10, 200]) * random.unit())
    session.connection.close('the client goes away')
    await waiting
    noteLeft(session.host, key)
  }

  /** Returns the reply to one command, or undefined unless it succeeds. */
  async #ask(
    session: ConsistentSession,
    round: string,
    command: AtomicCommand,
  ): Promise<AtomicValue | undefined> {
    const outcome = await session.perform({ round, commands: [command] }, 'command')
    return outcome.kind === 'answered' ? outcome.replies[0] : undefined
  }

  #drawCommand(round: string): AtomicCommand {
    const name = this.#newName()
    return this.#setup.random.pick([
      ['RPUSH', `${round}:log`, name],
      ['RPUSH', `${round}:jobs`, name],
      ['RPUSH', `${round}:jobs`, name],
      ['LMOVE', `${round}:jobs`, `${round}:active`, 'LEFT', 'RIGHT'],
      ['LPOP', `${round}:active`],
      ['INCR', `${round}:count`],
      ['XADD', `${round}:stream`, '*', 'name', name],
      ['LRANGE', `${round}:log`, '0', '-1'],
    ])
  }

  #drawBlocking(round: string): AtomicCommand {
    const { random } = this.#setup
    const seconds = random.pick(['0.05', '0.3'])
    return random.pick([
      ['BLPOP', `${round}:jobs`, seconds],
      ['BLMOVE', `${round}:jobs`, `${round}:active`, 'LEFT', 'RIGHT', seconds],
    ])
  }

  #drawForm(): Form {
    return this.#setup.random.pick(['transaction', 'script'])
  }

  #newName(): string {
    return `${this.#setup.name}.${++this.#count}`
  }
}

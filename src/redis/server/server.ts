import {
  type Address,
  type Connection,
  type Listener,
  type Logger,
  type Network,
  type NodeBudget,
  silentLogger,
  type Time,
  unlimitedBudget,
} from '../../base/io/index.ts'
import { bytesFromLatin1, present, SeededRandom, type Steps, stepsOf } from '../../base/util/index.ts'
import { ClientListener } from '../../net/listener/index.ts'
import { type Reply, writeReply } from '../codec/index.ts'
import { Scripts } from '../scripting/index.ts'
import { Blocking } from './blocking.ts'
import { Channels } from './channels.ts'
import { ClientConnection } from './connection.ts'
import { isReady, type ServedStore, startOn } from './contract.ts'
import { createCounts, KeyCount, type RedisCounts } from './counts.ts'
import type { ServerFacts } from './information.ts'
import { Login, type RedisAccess } from './login.ts'
import { type ForwardedRequests, runForwarded } from './routing.ts'
import { Session, type SessionOptions } from './session.ts'
import { Turns } from './turns.ts'

export interface RedisServerOptions {
  readonly network: Network
  readonly time: Time
  readonly logger?: Logger
  /** Default: it comes later, with `open`. */
  readonly store?: ServedStore
  /** Default: there are no users, and everybody may do everything. */
  readonly access?: RedisAccess
  /** Bytes of memory that the process can still use: a script that takes half of them is ended. */
  readonly freeBytes?: () => number
  /** The CPU time of the process. It ends a script whose work no step counts. */
  readonly cpuMs?: () => number
  /** The election timeout of the cluster: a script is ended before it. */
  readonly electionMs?: number
  /** Of the whole process, for INFO. */
  readonly memory?: ServerFacts['memory']
  /** Default: there is no limit on the data. */
  readonly budget?: NodeBudget
  /** For the buffers of all clients together. The budget can lower it. */
  readonly heldBytesMax?: number
}

/** Fewer than the network accepts, so that further clients learn the reason. */
const connectionCountMax = 4_000
const heldBytesMaxDefault = 256 * 1024 * 1024
/** A longer count of the keys ends in later turns. */
const stepsAtOnceMax = 1_000
const nothing = (): void => undefined
const noMemory = { usedBytes: 0, residentBytes: 0 }

/** Accepts the connections of clients. */
export class RedisServer {
  readonly counts: RedisCounts = createCounts()
  readonly #options: RedisServerOptions
  readonly #channels = new Channels()
  readonly scripts: Scripts
  readonly #sessions = new Set<Session>()
  readonly #listener: ClientListener<ClientConnection>
  /** What all sessions have in common. Undefined until the data is open. */
  #data: Omit<SessionOptions, 'id' | 'remote' | 'push' | 'login' | 'close' | 'measure'> | undefined
  readonly #facts: ServerFacts
  readonly #budget: NodeBudget
  readonly #turns: Turns
  readonly #keys: KeyCount
  #lastId = 0

  constructor(options: RedisServerOptions) {
    this.#options = options
    const { time, store, memory = () => noMemory, freeBytes = () => Number.POSITIVE_INFINITY } = options
    this.#budget = options.budget ?? unlimitedBudget
    this.#listener = new ClientListener(time, this.#budget, {
      connectionCountMax,
      bufferedBytesMax: options.heldBytesMax ?? heldBytesMaxDefault,
      stopGraceMs: 0,
      bufferedBytes: (client) => client.measure(),
      evict: (client) => {
        this.counts.connectionsOverfull++
        client.close()
      },
      close: (client) => client.close(),
    })
    this.#turns = new Turns(time, () => this.#data?.store.hold?.() ?? nothing)
    this.#keys = new KeyCount(
      () => this.#countKeys(),
      () => time.monotonicMs(),
    )
    this.#facts = { startedMs: time.wallMs(), counts: this.counts, memory, keyCount: () => this.#keys.read() }
    const random = new SeededRandom(Math.floor(time.wallMs()))
    this.scripts = new Scripts({
      random: () => random.unit(),
      monotonicMs: () => time.monotonicMs(),
      freeBytes,
      budget: this.#budget,
      cpuMs: options.cpuMs ?? (() => 0),
      electionMs: options.electionMs,
      log: () => undefined,
    })
    if (store !== undefined) this.open(store)
  }

  /** May be some seconds old if there are very many. */
  keyCount(): number {
    const steps = this.#keys.read()
    for (let left = stepsAtOnceMax; left > 0; left--) if (steps.next().done === true) return this.#keys.latest
    void this.#turns.run(() => steps)
    return this.#keys.latest
  }

  *#countKeys(): Steps<number> {
    const answers = this.#data === undefined ? [] : yield* stepsOf(startOn(this.#data.store, ['DBSIZE']))
    const [count] = isReady(answers) ? answers : []
    return typeof count === 'number' ? count : 0
  }

  /** Serves this data from now on. */
  open(store: ServedStore, routingFor?: SessionOptions['routingFor']): void {
    const { time } = this.#options
    store.followStalls?.(() => {
      for (const client of this.#listener.clients()) client.giveUpWaiting()
    })
    this.#data = {
      store,
      routingFor,
      turns: this.#turns,
      budget: this.#budget,
      blocking: new Blocking(time, store, this.#turns),
      facts: this.#facts,
      channels: this.#channels,
      scripts: this.scripts,
      sessions: this.#sessions,
      nowMs: () => time.wallMs(),
    }
  }

  /** Runs requests on the data of this member, for a client of any member. The reply may leave when it is durable. */
  runForwarded(requests: ForwardedRequests): Promise<Reply> {
    const session = new Session({
      ...present(this.#data, 'the data is open'),
      ...{ id: 0, remote: '', push: nothing, close: nothing, measure: () => true, routingFor: undefined },
      login: new Login(this.#options.access, requests.user),
    })
    return runForwarded(session, this.#turns, requests)
  }

  /** Tells the clients here about a message of another member. */
  deliver(channel: string, text: string): void {
    void this.#turns.run(() => this.#channels.publish({ channel, text }))
  }

  /** `network` is for this address alone. Errors: `address-in-use`, `address-invalid`. */
  listen(address: Address, network: Network = this.#options.network): Promise<Listener> {
    return this.#listener.listen<Connection>({
      bind: (accept) =>
        network.listen(address, (connection) => {
          if (this.#data === undefined)
            this.#refuse(connection, 'LOADING Redis is loading the dataset in memory')
          else accept(connection)
        }),
      open: (connection, onClosed) => this.#accept(connection, onClosed),
      refuse: (connection) => this.#refuse(connection, 'ERR max number of clients reached'),
    })
  }

  stop(): Promise<void> {
    return this.#listener.stop()
  }

  #accept(connection: Connection, onClosed: () => void): ClientConnection {
    const { access, logger = silentLogger } = this.#options
    const client: ClientConnection = new ClientConnection({
      ...present(this.#data, 'the data is open'),
      connection,
      access,
      logger,
      counts: this.counts,
      grown: () => {
        this.#listener.noteBuffered(client)
        if (this.counts.heldBytes > this.#listener.bufferedBytesMax) this.#listener.enforceBudget()
      },
      id: ++this.#lastId,
      closed: () => {
        this.counts.connections--
        this.#sessions.delete(client.session)
        onClosed()
      },
    })
    this.counts.connections++
    this.counts.connectionsAccepted++
    this.#sessions.add(client.session)
    return client
  }

  #refuse(connection: Connection, error: string): void {
    this.counts.connectionsRefused++
    connection.setHandlers({ onData: nothing, onDrain: nothing, onClose: nothing })
    connection.write(bytesFromLatin1(writeReply({ error }, 2)))
    connection.end()
  }
}

import type { SeededRandom } from '../../../base/util/index.ts'
import type { RecordedWatch, Violation, WatchMessage } from '../checkers/index.ts'
import type {
  ClientPaths,
  ServerLife,
  ServerWatchMessage,
  ServerWatchRequest,
  ServerWatchStream,
  SimulatedCluster,
} from '../cluster/index.ts'

/** Longest pause between two actions. */
const pauseMsMax = 300
const watchesMax = 6
/** Longest distance between the start revision of a watch and the newest revision, in both directions. */
const distanceMax = 100
/** Delay between client and server. It is the same for all messages, which keeps them in order. */
const delayMs = 0.2

interface OpenWatch {
  readonly name: string
  readonly request: ServerWatchRequest
  readonly messages: WatchMessage[]
  createdRevision: number | undefined
  isCancelled: boolean
}

interface Connection {
  readonly life: ServerLife
  readonly number: number
  stream: ServerWatchStream | undefined
  /** By watch id. The client uses an id again only after its watch has ended. */
  readonly watches: Map<number, OpenWatch>
  isOver: boolean
  readonly onOver: () => void
}

/**
 * A client that creates and cancels watches all the time, many on one stream. They start in the past, now or in the future, with
 * all options. The client also requests progress, pauses reading for a while, and changes servers. The checker gets a record of
 * each watch.
 */
export class WatchBrowser {
  readonly recorded: RecordedWatch[] = []
  readonly violations: Violation[] = []
  readonly #name: string
  readonly #cluster: SimulatedCluster
  readonly #paths: ClientPaths
  readonly #random: SeededRandom
  readonly #recordedRevision: () => number
  #connection: Connection | undefined
  #connections = 0
  #watches = 0
  #isIdle = false

  constructor(setup: {
    name: string
    cluster: SimulatedCluster
    paths: ClientPaths
    random: SeededRandom
    /** Returns a revision up to which all have been recorded. */
    recordedRevision: () => number
  }) {
    this.#name = setup.name
    this.#cluster = setup.cluster
    this.#paths = setup.paths
    this.#random = setup.random
    this.#recordedRevision = setup.recordedRevision
  }

  async run(): Promise<void> {
    while (!this.#isIdle) {
      await this.#cluster.scheduler.wait(pauseMsMax * this.#random.unit())
      if (this.#isIdle) return
      this.#connection ??= this.#connect()
      if (this.#connection !== undefined) this.#act(this.#connection)
    }
  }

  /** Stops all actions. From now on the client only reads. */
  rest(): void {
    this.#isIdle = true
    const connection = this.#connection
    if (connection !== undefined) this.#send(connection, (stream) => stream.setReading(true))
  }

  /** Ends all watches. By now they must have received all events up to `completeThrough`. */
  stop(completeThrough: number): void {
    if (this.#connection !== undefined) this.#close(this.#connection, completeThrough)
  }

  #act(connection: Connection): void {
    const choice = this.#random.unit()
    const open = [...connection.watches].filter(([, watch]) => !watch.isCancelled)
    if (choice < 0.45) {
      if (connection.watches.size < watchesMax) this.#createWatch(connection)
    } else if (choice < 0.6) {
      if (open.length > 0) this.#cancelWatch(connection, this.#random.pick(open))
    } else if (choice < 0.8) this.#send(connection, (stream) => stream.requestProgress())
    else if (choice < 0.95) {
      const isReading = this.#random.chance(0.5)
      this.#send(connection, (stream) => stream.setReading(isReading))
    } else this.#close(connection, 0)
  }

  #createWatch(connection: Connection): void {
    const random = this.#random
    const from = this.#recordedRevision() + random.between(-distanceMax, distanceMax + 1)
    const request = {
      key: random.pick(['\0', 'a', 'k0', 'k1']),
      end: random.pick(['', 'k3', '\0', '\0']),
      startRevision: random.chance(0.2) ? 0 : Math.max(1, from),
      previous: random.chance(0.5),
      noPut: random.chance(0.2),
      noDelete: random.chance(0.2),
      fragment: random.chance(0.3),
      progressNotify: random.chance(0.5),
    }
    // The server rejects an empty span; case files cover that.
    if (request.end !== '' && request.end !== '\0' && request.key >= request.end) return
    let watchId = 1
    while (connection.watches.has(watchId)) watchId++
    const at = `${connection.life.node.name}.${connection.life.number}`
    const name = `${this.#name}.${connection.number}.${++this.#watches} at ${at} from ${request.startRevision}`
    const watch = { name, request, messages: [], createdRevision: undefined, isCancelled: false }
    connection.watches.set(watchId, watch)
    this.#send(connection, (stream) => stream.create(watchId, request))
  }

  #cancelWatch(connection: Connection, [watchId, watch]: [number, OpenWatch]): void {
    watch.isCancelled = true
    this.#send(connection, (stream) => stream.cancel(watchId))
  }

  #receive(connection: Connection, watchId: number, message: ServerWatchMessage): void {
    if (watchId === -1) {
      this.#cluster.mark('watch-progress-of-all')
      if (message.kind !== 'progress') this.#report('a message to all watches reports progress', message.kind)
      else for (const watch of connection.watches.values()) this.#record(watch, message)
      return
    }
    const watch = connection.watches.get(watchId)
    if (watch === undefined) {
      this.#report('a watch that has ended gets no message', `${watchId}: ${message.kind}`)
      return
    }
    switch (message.kind) {
      case 'created':
        if (watch.createdRevision !== undefined) this.#report('a watch is created once', watch.name)
        watch.createdRevision = message.revision
        break
      case 'ended':
        this.#finish(connection, watchId, watch, 0)
        break
      case 'compacted':
        this.#record(watch, message)
        this.#finish(connection, watchId, watch, 0)
        break
      default:
        if (watch.createdRevision === undefined)
          this.#report('the first message of a watch is `created`', watch.name)
        this.#record(watch, message)
    }
  }

  #record(watch: OpenWatch, message: WatchMessage): void {
    const { createdRevision, request } = watch
    if (createdRevision === undefined) return
    if (message.kind !== 'events') this.#cluster.mark(`watch-${message.kind}`)
    else if (message.fragment) this.#cluster.mark('watch-fragment')
    else if (request.startRevision > createdRevision) this.#cluster.mark('watch-from-the-future')
    else if (request.startRevision > 0) this.#cluster.mark('watch-from-the-past')
    watch.messages.push(message)
    if (message.kind !== 'compacted') this.#cluster.scheduler.note(message.revision)
  }

  #finish(connection: Connection, watchId: number, watch: OpenWatch, completeThrough: number): void {
    connection.watches.delete(watchId)
    const { name, request, messages, createdRevision } = watch
    if (createdRevision !== undefined) {
      this.recorded.push({ name, request, createdRevision, messages, completeThrough })
    }
  }

  #connect(): Connection | undefined {
    const life = this.#paths.pickAnyServer()
    if (life === undefined) return undefined
    const { scheduler } = this.#cluster
    const onOver = (): void => this.#close(connection, 0)
    const number = ++this.#connections
    const connection: Connection = {
      life,
      number,
      stream: undefined,
      watches: new Map(),
      isOver: false,
      onOver,
    }
    life.onOver.add(onOver)
    const arrive = (callback: () => void): void => {
      scheduler.after(delayMs, () => {
        if (!connection.isOver) callback()
      })
    }
    this.#deliver(connection, () => {
      connection.stream = life.server?.openWatches({
        onMessage: (watchId, message) => arrive(() => this.#receive(connection, watchId, message)),
        onEnd: () => arrive(onOver),
      })
    })
    return connection
  }

  #send(connection: Connection, action: (stream: ServerWatchStream) => void): void {
    this.#deliver(connection, () => {
      if (connection.stream !== undefined) action(connection.stream)
    })
  }

  #deliver(connection: Connection, callback: () => void): void {
    const { life } = connection
    this.#cluster.scheduler.after(delayMs, () => {
      if (!life.isOver) life.node.machine.process.deliver(callback)
    })
  }

  #close(connection: Connection, completeThrough: number): void {
    if (connection.isOver) return
    connection.isOver = true
    if (this.#connection === connection) this.#connection = undefined
    connection.life.onOver.delete(connection.onOver)
    this.#send(connection, (stream) => stream.close())
    for (const [watchId, watch] of connection.watches) {
      // A cancelled watch may have received less.
      this.#finish(connection, watchId, watch, watch.isCancelled ? 0 : completeThrough)
    }
  }

  #report(promise: string, facts: string): void {
    this.violations.push({ promise: `watch: ${promise}`, facts: `${this.#name}: ${facts}` })
  }
}

import type { Listener, NodeBudget, Time } from '../../base/io/index.ts'

/** The numbers and decisions of a protocol. `Client` is its object for one connection. */
export interface ListenerPolicy<Client> {
  /** The most connections, read anew for each connection. The node's budget lowers it if the process may open few files. */
  readonly connectionCountMax: number
  /**
   * The limit for the buffers of all clients together. The node's budget lowers it on a small node, and while memory is short.
   */
  readonly bufferedBytesMax: number
  /** Time for clients to finish after `drain`. With 0, `stop` closes them without draining. */
  readonly stopGraceMs: number
  /** At the connection limit: closes one of `clients` (oldest first) and returns it. Undefined refuses the new connection. */
  replace?(clients: Iterable<Client>): Client | undefined
  bufferedBytes(client: Client): number
  /** Closes a client because the buffers exceed `bytesMax`, and its own are the largest. */
  evict(client: Client, bytesMax: number): void
  /** Lets a client finish its requests and then closes it. */
  drain?(client: Client): void
  close(client: Client): void
}

export interface PortOptions<Socket, Client> {
  /** Opens the port, and passes each new connection to `accept`. */
  bind(accept: (socket: Socket) => void): Promise<Listener>
  /** Starts to serve a connection. The client calls `onClosed` when it has closed, but not during this call. */
  open(socket: Socket, onClosed: () => void): Client
  /** Turns a connection away at the connection limit. */
  refuse(socket: Socket): void
}

export interface Port<Client> extends Listener {
  readonly clients: ReadonlySet<Client>
  /** Closes the port and drains its clients. Those that remain after `stopGraceMs` are closed. */
  stop(): Promise<void>
}

interface PortState<Client> {
  readonly clients: Set<Client>
  onEmpty: (() => void) | undefined
}

export class ClientListener<Client> {
  readonly #time: Time
  readonly #budget: NodeBudget
  readonly #policy: ListenerPolicy<Client>
  readonly #ports: Port<Client>[] = []
  readonly #clients = new Map<Client, PortState<Client>>()
  /** The clients that may have buffered bytes. A count visits only these, because most connections have none. */
  readonly #holders = new Set<Client>()
  #isEnforcing = false

  constructor(time: Time, budget: NodeBudget, policy: ListenerPolicy<Client>) {
    this.#time = time
    this.#budget = budget
    this.#policy = policy
  }

  /** The clients of all ports, oldest first. */
  clients(): IterableIterator<Client> {
    return this.#clients.keys()
  }

  get clientCount(): number {
    return this.#clients.size
  }

  /** Opens a port whose connections count towards the shared limits. Errors: those of `bind`. */
  async listen<Socket>(options: PortOptions<Socket, Client>): Promise<Port<Client>> {
    const state: PortState<Client> = { clients: new Set(), onEmpty: undefined }
    const bound = await options.bind((socket) => {
      if (!this.#makeRoom()) {
        options.refuse(socket)
        return
      }
      const client = options.open(socket, () => this.#remove(client))
      this.#clients.set(client, state)
      state.clients.add(client)
    })
    const port = {
      address: bound.address,
      clients: state.clients,
      close: () => bound.close(),
      stop: () => this.#stop(bound, state),
    }
    this.#ports.push(port)
    return port
  }

  /** Stops all ports. */
  async stop(): Promise<void> {
    await Promise.all(this.#ports.map((port) => port.stop()))
  }

  /** The limit for the connections right now. */
  get connectionCountMax(): number {
    return Math.min(
      this.#policy.connectionCountMax,
      this.#budget.connectionCountMax ?? Number.POSITIVE_INFINITY,
    )
  }

  /** The limit for all buffers right now. */
  get bufferedBytesMax(): number {
    return this.#budget.bufferBytesMax(this.#policy.bufferedBytesMax)
  }

  /** Call it whenever the buffers of a client have grown. Only then does the account include the client. */
  noteBuffered(client: Client): void {
    if (this.#clients.has(client)) this.#holders.add(client)
  }

  /** Measures the buffers of all clients, and returns the sum. */
  countBufferedBytes(): number {
    return this.#measure().reduce((sum, { bytes }) => sum + bytes, 0)
  }

  /** Evicts the largest holders until the rest fits into `bytesMax`. Only clients that pass `isCandidate` count. */
  enforceBudget(bytesMax: number = this.bufferedBytesMax, isCandidate?: (client: Client) => boolean): void {
    // Measuring or evicting a client may call this method again.
    if (this.#isEnforcing) return
    this.#isEnforcing = true
    try {
      const holders = this.#measure().filter(({ client }) => isCandidate?.(client) ?? true)
      let totalBytes = holders.reduce((sum, { bytes }) => sum + bytes, 0)
      if (totalBytes <= bytesMax) return
      for (const { client, bytes } of holders.sort((one, other) => other.bytes - one.bytes)) {
        this.#policy.evict(client, bytesMax)
        totalBytes -= bytes
        if (totalBytes <= bytesMax) return
      }
    } finally {
      this.#isEnforcing = false
    }
  }

  #measure(): { readonly client: Client; readonly bytes: number }[] {
    const measured = []
    for (const client of this.#holders) {
      const bytes = this.#policy.bufferedBytes(client)
      if (bytes > 0) measured.push({ client, bytes })
      else this.#holders.delete(client)
    }
    return measured
  }

  #makeRoom(): boolean {
    if (this.#clients.size < this.connectionCountMax) return true
    const replaced = this.#policy.replace?.(this.clients())
    if (replaced === undefined) return false
    // Remove it at once: more connections may arrive before its socket reports the close.
    this.#remove(replaced)
    return true
  }

  #remove(client: Client): void {
    const port = this.#clients.get(client)
    if (port === undefined) return
    this.#clients.delete(client)
    this.#holders.delete(client)
    port.clients.delete(client)
    if (port.clients.size === 0) port.onEmpty?.()
  }

  async #stop(bound: Listener, port: PortState<Client>): Promise<void> {
    const policy = this.#policy
    await bound.close()
    for (const client of [...port.clients]) policy.drain?.(client)
    if (port.clients.size > 0 && policy.stopGraceMs > 0) {
      const { promise, resolve } = Promise.withResolvers<void>()
      const timer = this.#time.startTimer(policy.stopGraceMs, resolve)
      port.onEmpty = resolve
      await promise
      timer.cancel()
    }
    for (const client of [...port.clients]) {
      policy.close(client)
      this.#remove(client)
    }
  }
}

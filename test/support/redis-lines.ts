// Clients of Redis that type lines.
import { once } from 'node:events'
import { connect, type Socket } from 'node:net'
import type { TestContext } from 'node:test'
import type { NodeBudget, Time } from '../../src/base/io/index.ts'
import { createMemoryDisk } from '../../src/base/platform/index.ts'
import { finish } from '../../src/base/util/index.ts'
import type { Reply } from '../../src/redis/codec/index.ts'
import { type RedisAccess, RedisServer, type ServedStore } from '../../src/redis/server/index.ts'
import { network, openStore, startMember, time } from './local-store.ts'

type Execute = NonNullable<ServedStore['start']>
type Replies = readonly Reply[] | Promise<readonly Reply[]>

interface ServeOptions {
  /** Puts something between the server and its store. */
  readonly change?: (execute: Execute) => Execute
  readonly access?: RedisAccess
  readonly heldBytesMax?: number
  readonly budget?: NodeBudget
  readonly open?: typeof openStore
  /** That of the server. */
  readonly time?: Time
  /** Decides about each request, which `run` tries. */
  readonly decide?: (run: () => Replies) => Promise<readonly Reply[]>
}

/** Starts a server with empty data in memory. Returns a function that connects a client. */
export async function serveRedis(
  t: TestContext,
  { change = (execute) => execute, decide, open = openStore, ...options }: ServeOptions = {},
): Promise<() => Promise<LineClient>> {
  const node = await startMember(createMemoryDisk())
  const opened = await open(node)
  let isSpeculating = false
  const tryOut = (run: () => Replies): Replies => {
    isSpeculating = true
    const answers = run()
    isSpeculating = false
    return answers
  }
  const store: ServedStore = {
    get isSpeculating() {
      return isSpeculating
    },
    ...(decide && { withCopies: (_, run) => decide(() => tryOut(() => finish(run()))) }),
    get isDurable() {
      return opened.isDurable
    },
    get isDiskBehind() {
      return opened.isDiskBehind
    },
    whenDurable: (callback) => opened.whenDurable(callback),
    watch: () => opened.watch(),
    followKeys: (changed) => opened.followKeys(changed),
    atOnce: (run) => opened.atOnce(run),
    get isStalled() {
      return opened.isStalled
    },
    followStalls: (stalled) => opened.followStalls(stalled),
    hold: () => opened.hold(),
    execute: (args) => opened.execute(args),
    start: change((args) => opened.start(args)),
  }
  const server = new RedisServer({ network, time, store, ...options })
  const { address } = await server.listen({ host: '127.0.0.1', port: 0 })
  t.after(async () => {
    await server.stop()
    await node.stop()
  })
  return () => connectLines(address.port)
}

export async function connectLines(port: number): Promise<LineClient> {
  const socket = connect(port, '127.0.0.1')
  await once(socket, 'connect')
  return new LineClient(socket)
}

/** Sends typed lines, and reads what comes back. */
export class LineClient {
  readonly #socket: Socket
  #text = ''

  constructor(socket: Socket) {
    this.#socket = socket
    // The server may reset the connection.
    socket.on('error', () => undefined)
    socket.setEncoding('latin1').on('data', (text) => {
      this.#text += text
    })
  }

  /** The next answers up to `end`, in one line. */
  async read(end: string): Promise<string> {
    while (!this.#text.includes(end)) await once(this.#socket, 'data')
    const size = this.#text.indexOf(end) + end.length
    const found = this.#text.slice(0, size)
    this.#text = this.#text.slice(size)
    return found.trim().replaceAll('\r\n', ' ')
  }

  /** The answers to lines. An echo marks their end. */
  run(...lines: readonly string[]): Promise<string> {
    this.#socket.write(`${lines.join('\r\n')}\r\necho end\r\n`)
    return this.read('$3\r\nend\r\n').then((text) => text.slice(0, -'$3 end'.length).trim())
  }

  async closed(): Promise<string> {
    if (!this.#socket.closed) await new Promise((resolve) => this.#socket.once('close', resolve))
    return this.#text
  }

  /** Closes this side. */
  end(): void {
    this.#socket.end()
  }

  send(text: string): void {
    this.#socket.write(text)
  }

  close(): void {
    this.#socket.destroy()
  }
}

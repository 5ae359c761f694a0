// Clients of Redis that type lines.
import assert from 'node:assert/strict'
import { once } from 'node:events'
import { connect, type Socket } from 'node:net'
import type { TestContext } from 'node:test'
import type { NodeBudget, Time } from '../../src/base/io/index.ts'
import { createMemoryDisk } from '../../src/base/platform/index.ts'
import type { Steps } from '../../src/base/util/index.ts'
import type { Reply } from '../../src/redis/codec/index.ts'
import {
  type Batch,
  type Database,
  type Executor,
  type RedisAccess,
  RedisServer,
  type Replies,
  Request,
} from '../../src/redis/server/index.ts'
import { network, noPeers, openStore, startMember, time } from './local-store.ts'
import { sha1 } from './scripts.ts'

type Execute = (args: readonly string[]) => Reply | Steps<Reply>

interface ServeOptions {
  /** Intercepts the commands on their way to the database. */
  readonly change?: (execute: Execute) => Execute
  readonly access?: RedisAccess
  readonly heldBytesMax?: number
  readonly budget?: NodeBudget
  readonly open?: typeof openStore
  /** The clock of the server. */
  readonly time?: Time
  /** Plays a store between the session and its executor. */
  readonly execute?: (batch: Batch, executor: Executor) => Replies
}

/** Starts a server with empty data in memory. Returns a function that connects a client. */
export async function serveRedis(
  t: TestContext,
  { change = (run) => run, execute, open = openStore, ...options }: ServeOptions = {},
): Promise<() => Promise<LineClient>> {
  const node = await startMember(createMemoryDisk())
  const storage = await open(node)
  const start = change((args) => storage.start(new Request(args)))
  const database: Database = { start: ({ args }) => start(args), atOnce: (run) => storage.atOnce(run) }
  const server = new RedisServer({ network, time, sha1, ...options })
  server.admin.measure('alwaysWritable', storage.measured)
  server.open({ database, storage, peers: noPeers }, (executor) =>
    execute === undefined
      ? executor
      : {
          execute: (batch) => execute(batch, executor),
          watch: (keys) => executor.watch(keys),
          unwatch: () => executor.unwatch(),
          heldBytes: 0,
        },
  )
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
  /** They wait for more text, or for the end of the connection. */
  readonly #readers: (() => void)[] = []

  constructor(socket: Socket) {
    this.#socket = socket
    // The server may reset the connection.
    socket.on('error', () => undefined)
    const wake = (): void => {
      for (const resolve of this.#readers.splice(0)) resolve()
    }
    socket
      .setEncoding('latin1')
      .on('close', wake)
      .on('data', (text) => {
        this.#text += text
        wake()
      })
  }

  /** Returns the next replies up to `end`, in one line. Rejects if the connection ends first. */
  async read(end: string): Promise<string> {
    while (!this.#text.includes(end)) {
      assert.ok(
        !this.#socket.closed,
        `the connection has ended after ${JSON.stringify(this.#text.slice(-200))}`,
      )
      await new Promise<void>((resolve) => this.#readers.push(resolve))
    }
    const size = this.#text.indexOf(end) + end.length
    const found = this.#text.slice(0, size)
    this.#text = this.#text.slice(size)
    return found.trim().replaceAll('\r\n', ' ')
  }

  /** The replies to lines. An echo marks their end. */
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

  /** Reads nothing until the kernel has taken all of `text`, as blocking clients do. */
  async sendUnread(text: string): Promise<void> {
    this.#socket.pause()
    await new Promise((resolve) => this.#socket.write(text, resolve))
    this.#socket.resume()
  }

  close(): void {
    this.#socket.destroy()
  }
}

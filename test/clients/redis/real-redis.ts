import { type ChildProcess, spawn } from 'node:child_process'
import { once } from 'node:events'
import { mkdtempSync, rmSync } from 'node:fs'
import { connect, type Socket } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { writeReply } from '../../../src/redis/codec/index.ts'
import { splitReplies } from './replies.ts'

/** The program `redis-server`, with empty data. */
export class RealRedis {
  readonly #directory: string
  readonly #process: ChildProcess
  readonly #socket: Socket

  static async start(program = 'redis-server'): Promise<RealRedis> {
    const directory = mkdtempSync(join(tmpdir(), 'redis-'))
    const path = join(directory, 'socket')
    const options = ['--port', '0', '--unixsocket', path, '--save', '', '--dir', directory]
    const server = spawn(program, options)
    await new Promise<void>((resolve, reject) => {
      server.once('error', reject)
      server.once('exit', (code) => reject(new Error(`redis-server ended with code ${code}`)))
      server.stdout?.on('data', (text) => {
        if (/ready to accept connections/i.test(`${text}`)) resolve()
      })
    })
    const socket = connect(path)
    await once(socket, 'connect')
    return new RealRedis(directory, server, socket)
  }

  private constructor(directory: string, server: ChildProcess, socket: Socket) {
    this.#directory = directory
    this.#process = server
    this.#socket = socket
  }

  stop(): void {
    this.#socket.destroy()
    this.#process.kill()
    rmSync(this.#directory, { recursive: true, force: true })
  }

  /** Like `ask`. `messages` has the bytes that a subscriber of all channels gets meanwhile. */
  async askAndListen(
    requests: readonly (readonly string[])[],
  ): Promise<{ readonly replies: readonly string[]; readonly messages: string }> {
    const subscriber = connect(join(this.#directory, 'socket')).setEncoding('latin1')
    let messages = ''
    subscriber.on('data', (text) => {
      messages += text
    })
    subscriber.write('PSUBSCRIBE *\r\n')
    await once(subscriber, 'data')
    const replies = await this.ask(requests)
    subscriber.write('QUIT\r\n')
    await once(subscriber, 'close')
    return { replies, messages }
  }

  /** The answers in the order of the requests. */
  async ask(requests: readonly (readonly string[])[]): Promise<readonly string[]> {
    this.#socket.write(requests.map((args) => writeReply(args, 2)).join(''), 'latin1')
    let text = ''
    for (;;) {
      const [chunk] = (await once(this.#socket, 'data')) as [Buffer]
      text += chunk.toString('latin1')
      const replies = splitReplies(text)
      if (replies.length >= requests.length) return replies
    }
  }
}

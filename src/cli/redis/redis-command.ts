/** `quorate redis`: runs commands of Redis. None is repeated after a failure, because its outcome is unknown. */
import { createInterface } from 'node:readline'
import { printBytes, printMessage, shownText, whenPrinted } from '../../base/terminal/index.ts'
import { isQuorateError, QuorateError, utf8Decode } from '../../base/util/index.ts'
import { splitInline } from '../../redis/codec/index.ts'
import { exitCode } from '../exit-codes.ts'
import { ClientArguments, connectionFlags, type Flags } from '../shared/client-arguments.ts'
import { connectionHelp } from '../shared/connection-help.ts'
import { linesOf, readInput } from '../shared/input-text.ts'
import { onStop, printJson } from '../shared/output.ts'
import { findRedis } from '../shared/redis-address.ts'
import type { Answer } from '../shared/redis-answer.ts'
import { type Command, type RedisAddress, RedisConnection } from '../shared/redis-connection.ts'
import { bytesOf, errorText, isList, replyJson, replyLines } from './reply-text.ts'

export const redisHelp: string = `Runs commands of Redis.
Works with Quorate, and with --endpoints redis://HOST:PORT also with Redis and Redis Cluster.

Usage:
  quorate redis COMMAND [ARGUMENT]...     for example: quorate redis set greeting hello EX 60
  quorate redis                           one command a line from standard input, with the quotes of redis-cli

An error ends the commands, unless you type them, and gives exit code 1. Blank lines and lines that begin with # are skipped.
SUBSCRIBE and MONITOR print until Ctrl-C. Put -- before an argument that begins with two dashes.
In a pipe, a string is printed with its exact bytes and a line feed, and a missing value or an empty list prints nothing.

  -n N, --db N
        The database (default: 0)
  -x, --stdin
        Standard input is the last argument, with its exact bytes
  --json
        Prints each reply as JSON. Bytes that are not UTF-8 are {"base64": ...}, and integers beyond 2^53 are strings
${connectionHelp(30)}`

const flags: Flags = {
  ...connectionFlags,
  db: { type: 'string', short: 'n' },
  stdin: { type: 'boolean', short: 'x' },
  json: { type: 'boolean' },
}
const endless = /^(?:[ps]?subscribe|monitor) /
/** Commands that block for as long as their arguments say. */
const blocking = /^(?:b[lr]pop|brpoplpush|blm(?:ove|pop)|bz\w+|xread\w*|wait\w*) /
/** Commands that do not have exactly one reply. */
const unsupported = /^(?:[ps]?unsubscribe|p?sync|replconf|client reply) /
const redirectsMax = 5

export async function runRedis(values: readonly string[]): Promise<void> {
  const args = new ClientArguments(flagsFirst(values), flags, {})
  const command = args.names.map((word) => Buffer.from(word).toString('latin1'))
  if (args.has('stdin')) {
    if (command.length === 0) throw new QuorateError('flag-invalid', '--stdin needs a command')
    command.push((await readInput()).toString('latin1'))
  }
  const session = await Session.open(args)
  try {
    await (command.length > 0 ? session.run(command) : runLines(session))
    if (session.isInTransaction)
      throw new QuorateError('invalid-argument', 'MULTI has no EXEC, so its commands did not run')
  } finally {
    session.close()
  }
}

/** Moves the flags before a `--`. After the name of the command, an argument with one dash is data, such as -1 or -inf. */
function flagsFirst(values: readonly string[]): readonly string[] {
  const [own, words]: [string[], string[]] = [[], []]
  const rest = [...values]
  for (let value = rest.shift(); value !== undefined && value !== '--'; value = rest.shift()) {
    if (!value.startsWith(words.length === 0 ? '-' : '--')) words.push(value)
    else
      own.push(value, ...rest.splice(0, value === '-n' || flags[value.slice(2)]?.type === 'string' ? 1 : 0))
  }
  return [...own, '--', ...words, ...rest]
}

async function runLines(session: Session): Promise<void> {
  const isTyped = process.stdin.isTTY
  let number = 0
  for await (const line of isTyped ? typedLines() : linesOf(process.stdin)) {
    number++
    const text = line.toString('latin1')
    if (/^[ \t]*(?:#|$)/.test(text)) continue
    if (/^[ \t]*(?:quit|exit)[ \t]*$/i.test(text)) return
    try {
      const command = splitInline(text)
      if (command === undefined) throw new QuorateError('invalid-argument', 'the quotes do not match')
      if (command.length > 0) await session.run(command)
    } catch (error) {
      if (!isQuorateError(error)) throw error
      if (!isTyped) throw new QuorateError(error.code, `line ${number}: ${error.message}`)
      if (error.code !== 'invalid-argument') throw error
      printMessage(`(error) ${error.message}\n`)
    }
  }
}

async function* typedLines(): AsyncGenerator<Buffer, void, undefined> {
  const terminal = createInterface({ input: process.stdin, output: process.stderr, prompt: 'redis> ' })
  // The terminal is in raw mode, so Ctrl-C would not end a command that waits.
  terminal.on('SIGINT', () => process.exit())
  try {
    terminal.prompt()
    for await (const line of terminal) {
      yield Buffer.from(line)
      terminal.prompt()
    }
  } finally {
    terminal.close()
  }
}

class Session {
  isInTransaction = false
  readonly #args: ClientArguments
  #address: RedisAddress
  #connection: RedisConnection
  /** True after WATCH. It holds only on this connection, so no redirection is followed then. */
  #isWatching = false

  static async open(args: ClientArguments): Promise<Session> {
    const database = args.count('db', 0)
    const { address, connection } = await findRedis(args, 'the server')
    const session = new Session(args, address, connection)
    // RESP3 has maps. A server without it refuses, and goes on with RESP2.
    await connection.call('HELLO', '3')
    const selected = database === undefined ? undefined : await connection.call('SELECT', String(database))
    if (selected instanceof Error) throw new QuorateError('flag-invalid', `--db: ${errorText(selected)}`)
    return session
  }

  private constructor(args: ClientArguments, address: RedisAddress, connection: RedisConnection) {
    this.#args = args
    this.#address = address
    this.#connection = connection
  }

  /** Prints the reply. Errors: `invalid-argument` with the text of an error reply; `connection-lost`. */
  async run(command: Command): Promise<void> {
    const start = `${command.slice(0, 2).join(' ').slice(0, 32).toLowerCase()} `
    if (unsupported.test(start))
      throw new QuorateError('invalid-argument', `${command[0]} needs a Redis library`)
    const waits = blocking.test(start) && this.#args.text('timeout') === undefined
    const isEndless = endless.test(start) && !this.isInTransaction
    const answer = await this.#answerTo(
      command,
      waits ? Number.POSITIVE_INFINITY : this.#address.timeoutMs,
      isEndless,
    )
    if (/^(?:exec|discard|reset) /.test(start)) [this.isInTransaction, this.#isWatching] = [false, false]
    if (answer instanceof Error) throw new QuorateError('invalid-argument', errorText(answer))
    this.isInTransaction ||= start.startsWith('multi ')
    this.#isWatching ||= start.startsWith('watch ')
    await this.#print(answer)
    if (isEndless) await this.#printUntilStopped()
    if (!start.startsWith('exec ')) return
    if (answer === null)
      throw new QuorateError('invalid-argument', 'a watched key has changed, so nothing ran')
    if (isList(answer) && answer.some((item) => item instanceof Error))
      throw new QuorateError('invalid-argument', 'a command of the transaction failed; the others ran')
  }

  close(): void {
    this.#connection.close()
  }

  /** Follows the redirections of Redis Cluster, which say that the command did not run. */
  async #answerTo(command: Command, timeoutMs: number, takesPush: boolean): Promise<Answer> {
    for (let redirects = 0; ; redirects++) {
      this.#connection.send([command])
      let answer = await this.#connection.next(timeoutMs)
      while (
        !takesPush &&
        typeof answer === 'object' &&
        answer !== null &&
        !isList(answer) &&
        'push' in answer
      ) {
        await this.#print(answer)
        answer = await this.#connection.next(timeoutMs)
      }
      const [, kind, host, port] =
        (answer instanceof Error && /^(MOVED|ASK) \d+ (.*):(\d+)$/.exec(answer.message)) || []
      if (kind === undefined || redirects === redirectsMax || this.isInTransaction || this.#isWatching)
        return answer
      this.close()
      const place = { host: host || this.#address.host, port: Number(port) }
      this.#address = { ...this.#address, ...place, name: `the server ${place.host}:${port}` }
      this.#connection = await RedisConnection.open(this.#address)
      await this.#connection.call('HELLO', '3')
      if (kind === 'ASK') await this.#connection.call('ASKING')
    }
  }

  async #printUntilStopped(): Promise<never> {
    onStop(() => whenPrinted(() => process.exit(exitCode.ok)))
    for (;;) await this.#print(await this.#connection.next(Number.POSITIVE_INFINITY))
  }

  async #print(answer: Answer): Promise<void> {
    const { isTTY } = process.stdout
    if (this.#args.isJson) printJson(replyJson(answer))
    else if (typeof answer === 'string' && !isTTY) await printBytes(bytesOf(`${answer}\n`))
    else if (answer !== null || isTTY) {
      const lines = typeof answer === 'string' ? documentLines(answer) : replyLines(answer)
      const shown = lines.length === 0 && isTTY ? ['(empty)'] : lines
      await printBytes(Buffer.from(shown.map((line) => `${line}\n`).join('')))
    }
  }
}

/** Keeps the line breaks of a text, such as the reply of INFO. */
function documentLines(answer: string): readonly string[] {
  const lines = utf8Decode(bytesOf(answer)) === undefined ? [answer] : answer.split(/\r?\n/)
  return lines.map((line) => shownText(bytesOf(line)))
}

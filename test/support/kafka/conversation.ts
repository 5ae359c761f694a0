// Conversations between Kafka clients and the server, as case files. Each line is what one client sends:
//   consumer Fetch v12 {topics: [{topic: orders, partitions: [{partition: 0}]}]}
// The output has everything that any client received until nothing happened any more.
//   consumer login SCRAM-SHA-256 ann secret     authenticates. Only a failure is shown
//   access user ann secret root                 creates a user with roles; also "access on", "off", "password ann new"
import assert from 'node:assert/strict'
import type { Connection, Entropy, Logger } from '../../../src/base/io/index.ts'
import {
  bytesFromHex,
  concatBytes,
  type ErrorCode,
  printableBytes,
  QuorateError,
} from '../../../src/base/util/index.ts'
import { type ClientLogin, passwordLogin, tokenLogin } from '../../../src/kafka/client/index.ts'
import * as codec from '../../../src/kafka/codec/index.ts'
import { createKafkaServer, type KafkaServer } from '../../../src/kafka/server/index.ts'
import { scramLogin } from '../../../src/sdk/messaging/index.ts'
import type { CaseHandler } from '../testdata.ts'
import { ManualTime } from './manual-time.ts'
import { MemoryAccess } from './memory-access.ts'
import { MemoryBroker } from './memory-broker.ts'
import { MemoryNetwork } from './memory-network.ts'
import { messageFromText, textFromMessage } from './message-text.ts'

const address = { host: 'localhost', port: 9092 }

type WriteMessage = (writer: codec.KafkaWriter, message: unknown, version: number) => void
type ReadMessage = (reader: codec.KafkaReader, version: number) => object

/** The functions of the codec by name, such as `writeFetchRequest`. */
const functions = codec as unknown as Readonly<Record<string, WriteMessage & ReadMessage>>

interface Client {
  readonly connection: Connection
  readonly sent: codec.RequestHeader[]
  received: Uint8Array
  /** Gets the next response instead of the output. Undefined: the connection was lost before it. */
  onResponse: ((response: object | undefined) => void) | undefined
}

/** Creates the handler of one case file, with a server of its own. */
export function createConversation(): CaseHandler {
  const conversation = new Conversation()
  return ({ name, args }) => conversation.run(name, args)
}

class Conversation {
  readonly #network = new MemoryNetwork()
  readonly #time = new ManualTime()
  readonly #broker = new MemoryBroker({ id: 1, ...address }, this.#time)
  readonly #clients = new Map<string, Client>()
  readonly #output: string[] = []
  readonly #access = new MemoryAccess(this.#time)
  readonly #server: KafkaServer
  #listening: Promise<unknown> | undefined
  #release: () => void = () => undefined
  #correlationId = 0

  constructor() {
    const logger: Logger = {
      log: (_, event, fields) => {
        if (event === 'consumer-group-rebalanced') return
        // Without the stack of an error.
        const [text] = Object.values(fields ?? {})
          .join(', ')
          .split('\n')
        this.#output.push(`log ${event}: ${text}`)
      },
    }
    let count = 0
    const entropy: Entropy = { fill: (target) => target.fill(++count) }
    const [broker, network, time, access] = [this.#broker, this.#network, this.#time, this.#access]
    const parts = { broker, network, time, entropy, logger, access }
    this.#server = createKafkaServer(parts)
  }

  async run(name: string, args: readonly string[]): Promise<string> {
    this.#listening ??= this.#server.listen(address)
    await this.#listening
    if (name === 'time') this.#time.advance(Number(args[0]))
    else if (name === 'broker') this.#change(args)
    else if (name === 'counts') this.#count()
    else if (name === 'access') await this.#changeAccess(args)
    else if (args[0] === 'login') await this.#logIn(name, args.slice(1))
    else await this.#send(name, args)
    await settle()
    return this.#output.splice(0).join('\n')
  }

  /**
   * `leader 2`: broker 2 leads from now on. `append CODE`: the next append fails. `append bug`: in a way that nobody expects.
   * `down 2`: broker 2 is offline.
   * `hold`: results of appends wait until `release`. `transaction N`: the broker takes N for the transaction of the next append.
   */
  #change([what, value = '']: readonly string[]): void {
    const broker = this.#broker
    if (what === 'hold')
      broker.gate = new Promise((resolve) => {
        this.#release = resolve
      })
    else if (what === 'down') broker.offline.add(Number(value))
    else if (what === 'release') this.#release()
    else if (what === 'transaction') broker.lateTransaction = Number(value)
    else if (value === 'bug') broker.appendError = new TypeError('this is a bug')
    else if (what === 'append')
      broker.appendError = new QuorateError(value as ErrorCode, `the broker says ${value}`)
    else if (what === 'leader') {
      const id = Number(value)
      const isKnown = broker.brokers().some((each) => each.id === id)
      if (!isKnown) broker.others.push({ id, host: `host${id}`, port: 9092 })
      broker.leader = broker.brokers().find((each) => each.id === id)
      broker.epoch++
    } else assert.fail(`the broker has no ${what}`)
  }

  async #changeAccess([what, user = '', password = '', ...roles]: readonly string[]): Promise<void> {
    if (what === 'on') this.#access.request({ kind: 'enable' })
    else if (what === 'off') this.#access.request({ kind: 'disable' })
    else if (what === 'user') await this.#access.addUser(user, password, roles)
    else if (what === 'remove') this.#access.request({ kind: 'deleteUser', user })
    else if (what === 'password') {
      const credentials = await this.#access.authenticator.hashPassword(password)
      this.#access.request({ kind: 'changePassword', user, credentials })
    } else assert.fail(`access control has no ${what}`)
  }

  /** `args`: the mechanism, the user and the password. For OAUTHBEARER, the token is one of this user. */
  async #logIn(name: string, [mechanism = '', user = '', password = '']: readonly string[]): Promise<void> {
    const login = this.#loginWith(mechanism, user, password)
    const next = login.begin()
    await this.#ask(name, 'SaslHandshake', { mechanism })
    for (let message = await next(new Uint8Array(0)); message !== undefined;) {
      const response = await this.#ask(name, 'SaslAuthenticate', { authBytes: message })
      if (response?.errorCode !== 0) {
        this.#output.push(
          `${name} SaslAuthenticate ${textFromMessage('SaslAuthenticateResponse', response ?? {})}`,
        )
        return
      }
      message = await next(response.authBytes)
    }
  }

  #loginWith(mechanism: string, user: string, password: string): ClientLogin {
    const credentials = this.#access.users.user(user)?.credentials ?? {}
    if (mechanism === 'PLAIN') return passwordLogin(user, password)
    if (mechanism === 'OAUTHBEARER')
      return tokenLogin(async () => await this.#access.authenticator.issueToken(user, credentials))
    assert.ok(mechanism === 'SCRAM-SHA-256' || mechanism === 'SCRAM-SHA-512', mechanism)
    return scramLogin(mechanism, user, password)
  }

  async #ask(
    name: string,
    apiName: string,
    message: object,
  ): Promise<codec.SaslAuthenticateResponse | undefined> {
    const client = this.#clients.get(name) ?? (await this.#connect(name))
    const { promise, resolve } = Promise.withResolvers<object | undefined>()
    client.onResponse = resolve
    const api = [...codec.apis.values()].find((each) => each.name === apiName) ?? assert.fail(apiName)
    this.#write(name, client, api, api.versionMax, message)
    const response = await promise
    client.onResponse = undefined
    return response as codec.SaslAuthenticateResponse | undefined
  }

  #count(): void {
    const { requests, errors, connections } = this.#server.counts
    const errorNames = new Map<number, string>(
      Object.entries(codec.errorCodes).map(([name, code]) => [code, name]),
    )
    this.#output.push(`connections ${connections}`)
    for (const [name, count] of requests) this.#output.push(`requests ${name} ${count}`)
    for (const [code, count] of errors) this.#output.push(`errors ${errorNames.get(code)} ${count}`)
  }

  async #send(name: string, [apiName = '', ...args]: readonly string[]): Promise<void> {
    const client = this.#clients.get(name) ?? (await this.#connect(name))
    if (apiName === 'leaves') {
      client.connection.destroy()
      return
    }
    if (apiName === 'bytes') {
      client.connection.write(bytesFromHex(args.join('')))
      await settle()
      // They may be a password. It is checked before this one.
      await this.#access.authenticator.hashPassword('')
      return
    }
    const api =
      [...codec.apis.values()].find((each) => each.name === apiName) ?? assert.fail(`no API ${apiName}`)
    const version = /^v\d+$/.test(args[0] ?? '') ? Number(args.shift()?.slice(1)) : api.versionMax
    const message = messageFromText(`${apiName}Request`, args.join(' '), Math.floor(this.#time.wallMs()))
    this.#write(name, client, api, version, message)
  }

  #write(clientId: string, client: Client, api: codec.Api, apiVersion: number, message: unknown): void {
    const header = { apiKey: api.key, apiVersion, correlationId: ++this.#correlationId, clientId }
    const writer = new codec.KafkaWriter()
    writer.begin()
    codec.writeRequestHeader(writer, header)
    functions[`write${api.name}Request`]?.(writer, message, apiVersion)
    client.sent.push(header)
    client.connection.write(concatBytes(writer.finish().parts))
  }

  async #connect(name: string): Promise<Client> {
    const connection = await this.#network.connect(address)
    const client: Client = { connection, sent: [], received: new Uint8Array(0), onResponse: undefined }
    this.#clients.set(name, client)
    connection.setHandlers({
      onData: (bytes) => {
        client.received = concatBytes([client.received, bytes])
        this.#receive(name, client)
      },
      onDrain: () => undefined,
      onClose: () => {
        this.#clients.delete(name)
        client.onResponse?.(undefined)
        this.#output.push(`${name} lost its connection`)
      },
    })
    return client
  }

  /** Prints the complete responses. */
  #receive(name: string, client: Client): void {
    for (;;) {
      const { received, sent } = client
      if (received.length < 4) return
      const size = new DataView(received.buffer, received.byteOffset).getInt32(0)
      if (size > 1_000_000) {
        this.#output.push(`${name} received ${printableBytes(received)}`)
        client.received = new Uint8Array(0)
        return
      }
      if (received.length < 4 + size) return
      if (size === 0) {
        this.#output.push(`${name} received an empty answer`)
        client.received = received.slice(4)
        continue
      }
      client.received = received.slice(4 + size)
      const reader = new codec.KafkaReader(received, 4, 4 + size)
      const correlationId = new DataView(received.buffer, received.byteOffset).getInt32(4)
      const at = sent.findIndex((header) => header.correlationId === correlationId)
      const header = sent[at] ?? assert.fail(`${name} did not send request ${correlationId}`)
      // Only requests without a response may be missing before it.
      sent.splice(0, at + 1)
      codec.readResponseHeader(reader, header)
      const apiName = codec.apis.get(header.apiKey)?.name ?? ''
      const isUnknown = apiName === 'ApiVersions' && header.apiVersion > 4
      const response = functions[`read${apiName}Response`]?.(reader, isUnknown ? 0 : header.apiVersion)
      assert.equal(reader.remaining, 0, `the whole response to ${apiName} was read`)
      if (client.onResponse !== undefined) {
        client.onResponse(response)
        continue
      }
      this.#output.push(`${name} ${apiName} ${textFromMessage(`${apiName}Response`, response ?? {})}`)
    }
  }
}

/** Until everything that was sent has arrived and was handled. */
async function settle(): Promise<void> {
  for (let i = 0; i < 20; i++) await new Promise((resolve) => setImmediate(resolve))
}

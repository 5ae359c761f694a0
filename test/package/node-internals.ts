// Uses the private internals of Node that have a fallback. Prints nothing if this version of Node has them all.
import assert from 'node:assert/strict'
import { once } from 'node:events'
import { type AddressInfo, connect, createServer } from 'node:net'
import { createServer as createTlsServer } from 'node:tls'
import type { Logger } from '../../src/base/io/index.ts'
import { trustIntermediates } from '../../src/base/platform/certificate-trust.ts'
import { tuneCompiler } from '../../src/base/platform/compiler.ts'
import { descriptorOf, noDescriptor } from '../../src/base/platform/direct-writes.ts'
import { shareReads } from '../../src/base/platform/shared-reads.ts'
import { createMemoryGauge } from '../../src/server/gauges/memory-gauge.ts'

const logger: Logger = { log: (...line) => console.error(...line) }
trustIntermediates(createTlsServer(), logger)

const server = createServer({ pauseOnConnect: true }).listen(0, '127.0.0.1')
await once(server, 'listening')
connect((server.address() as AddressInfo).port, '127.0.0.1').end('ping')
const [socket] = await once(server, 'connection')
const received: string[] = []
shareReads(socket, (bytes) => received.push(new TextDecoder().decode(bytes)), logger)
assert.equal(descriptorOf(socket) === noDescriptor, process.platform === 'win32')
await once(socket.resume(), 'close')
assert.equal(received.join(''), 'ping')

// V8 reports an unknown flag on standard error.
tuneCompiler()
const gauge = createMemoryGauge(1, { ownsProcess: true })
gauge.measure()
await gauge.collect()
server.close()
